using Milena.Connect.Api;

namespace Milena.Connectors.Tests.S3;

/// <summary>Nested records with awkward names and values. A field keeps its type in all records.</summary>
/// <param name="hasTimes">Whether fields may be times of day and timestamps.</param>
internal sealed class RandomRecords(int seed, bool hasSchemas, bool hasTimes)
{
    private static readonly string[] HarmlessNames =
    [
        "n", "Unit Price", "größe", "世界", "😀", "1st", "a-b", "q\"uote", "it's", "back`tick", "sl/ash", "back\\slash",
        "(x)", "x,y", "x:y", " ",
        "tab\t", "line\n", "nul\0", "select", "list", "key_value", "array", "_deleted", "$ref", "x.y.z", ".", "%41",
        "<b>", "[0]", new('w', 300),
    ];

    /// <summary>Field names that are invalid in any table, or that conflict with each other.</summary>
    private static readonly string[] RiskyNames =
    [
        "", "cut\ud83d", "$path", "$File_Modified_Time", "a", "a", "A", "b", "a.b", "A.B", "a.element", "a.key",
        "a.value", "element", "key", "value",
        "k", "\u212a", "\u0130", "i\u0307", "ΑΣ", "ας", "a.", ".b",
    ];

    private readonly Random _random = new(seed);
    private readonly Dictionary<string, Schema> _types = [];

    private readonly List<SampleValues> _samples = SampleValues.OfEachType(seed).FindAll(sample => hasSchemas
        ? hasTimes || sample.Schema.Name is not (LogicalTypes.Time or LogicalTypes.Timestamp)
        : sample.Schema is
        {
            Name: null, Type: SchemaType.Boolean or SchemaType.Int64 or SchemaType.Float64
            or SchemaType.String
        });

    private bool _isRisky;

    /// <returns>The record, and whether it has a name or value that a table may reject.</returns>
    public (SinkRecord Record, bool IsRisky) Next(int partition, long offset, long id)
    {
        _isRisky = false;
        var schema = Schema.OfStruct(
            null,
            [
                new Field("id", Schema.Int64),
                .. GenerateFields("", 0, _random.Next(2) == 0 ? HarmlessNames : RiskyNames),
            ]);
        var value = new Struct(schema) { ["id"] = id };
        Fill(value, 1);
        var origin = new RecordOrigin("orders", partition, offset);
        var recordSchema = hasSchemas ? schema : null;
        var recordValue = hasSchemas ? value : WithoutSchema(value);
        return (new SinkRecord(origin, null, null, recordSchema, recordValue, Records.Noon), _isRisky);
    }

    private static object? WithoutSchema(object? value) => value switch
    {
        Struct fields =>
            fields.Schema.Fields.ToDictionary(field => (object)field.Name, field => WithoutSchema(fields[field.Name])),
        List<object?> items => items.ConvertAll(WithoutSchema),
        _ => value,
    };

    private List<Field> GenerateFields(string path, int depth, string[] names)
    {
        var chosen = _random.GetItems(names, _random.Next(20) == 0 ? 0 : _random.Next(1, 4)).Distinct().ToList();
        _isRisky |= names == RiskyNames || (chosen.Count == 0 && depth > 0);
        return chosen.ConvertAll(name => new Field(name, GenerateSchema($"{path}\u0001{name}", depth + 1, names)));
    }

    private Schema GenerateSchema(string path, int depth, string[] names)
    {
        if (!_types.TryGetValue(path, out var type))
        {
            _types[path] = type = _random.Next(depth < 4 ? 0 : 4, 8) switch
            {
                0 or 1 => Schema.OfStruct(null),
                2 => Schema.OfArray(Schema.String),
                3 when hasSchemas => Schema.OfMap(Schema.String, Schema.String),
                _ => _samples[_random.Next(_samples.Count)].Schema,
            };
        }

        return (type.Type switch
        {
            SchemaType.Struct => Schema.OfStruct(null, GenerateFields(path, depth, names)),
            SchemaType.Array or SchemaType.Map =>
                type with { ValueSchema = GenerateSchema($"{path}\u0002", depth + 1, names) },
            _ => type,
        }).Optional();
    }

    private Struct Fill(Struct value, int firstField)
    {
        foreach (var field in value.Schema.Fields.Skip(firstField))
        {
            value[field.Name] = GenerateValue(field.Schema);
        }

        return value;
    }

    private object? GenerateValue(Schema schema)
    {
        if (_random.Next(8) == 0)
        {
            return null;
        }

        switch (schema.Type)
        {
            case SchemaType.Struct:
                return Fill(new Struct(schema), 0);
            case SchemaType.Array:
                return Enumerable.Range(0, _random.Next(4)).Select(_ => GenerateValue(schema.ValueSchema!)).ToList();
            case SchemaType.Map:
                return _random.GetItems(["", "k", "K", "a.b"], _random.Next(4)).Distinct()
                    .ToDictionary(key => (object)key, _ => GenerateValue(schema.ValueSchema!));
            default:
                var values = _samples.First(sample => sample.Schema.Equals(schema)).Values;
                var value = values[_random.Next(values.Count)];
                // A date or a time beyond .NET's range is a number.
                _isRisky |= schema.Name is not null && value is int or long;
                return value;
        }
    }
}
