using System.Globalization;
using System.Text.Json;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>
/// Generates records from an Avro schema, whose <c>arg.properties</c> describe the values: options, range, iteration,
/// regex, length, odds, prefix, suffix, keys.
/// </summary>
internal sealed class AvroSamples
{
    private const string ArgumentsProperty = "arg.properties";
    private const int MaxDepth = 32;

    private static readonly JsonDocumentOptions Lenient = new()
    {
        CommentHandling = JsonCommentHandling.Skip,
        AllowTrailingCommas = true,
    };

    private readonly Dictionary<string, Part> _namedTypes = [];
    private readonly SampleText _texts = new();
    private int _depth;

    /// <summary>Generates a value for the record with the given sequence number.</summary>
    private delegate object? Maker(long number, Random random);

    /// <exception cref="ConfigException">
    /// The text is not the schema of a record, or uses an unsupported feature.
    /// </exception>
    public static SampleKind Read(string setting, string text)
    {
        try
        {
            using var json = JsonDocument.Parse(text, Lenient);
            var samples = new AvroSamples();
            var part = samples.ParseType(json.RootElement, default);
            if (part.Schema.Type != SchemaType.Struct)
            {
                throw new FormatException("It must be the schema of a record");
            }

            return new SampleKind(part.Schema, null, (number, random) => GenerateFieldValues(part, number, random));
        }
        catch (Exception e)
            when (e is JsonException or FormatException or InvalidOperationException or KeyNotFoundException
                or DataException
                or OverflowException)
        {
            throw new ConfigException($"The value of {setting} is not valid: {e.Message}", e);
        }
    }

    private static object?[] GenerateFieldValues(Part part, long number, Random random)
    {
        if (part.Make(number, random) is not Struct record)
        {
            return [];
        }

        return [.. part.Schema.Fields.Select(field => record.WithoutDefault(field.Name))];
    }

    private static JsonElement? FindProperty(JsonElement json, string name) =>
        json.TryGetProperty(name, out var value) ? value : null;

    private Part ParseType(JsonElement type, JsonElement arguments)
    {
        _depth++;
        if (_depth > MaxDepth)
        {
            throw new FormatException("The types are nested too deeply, or within themselves");
        }

        var part = type.ValueKind switch
        {
            JsonValueKind.String => ParseTypeByName(type.GetString()!, type, arguments),
            JsonValueKind.Array => ParseUnion(type, arguments),
            JsonValueKind.Object => ParseTypeObject(type, FindProperty(type, ArgumentsProperty) ?? arguments),
            _ => throw new FormatException($"{type} is no type"),
        };
        _depth--;
        return part;
    }

    private Part ParseTypeObject(JsonElement type, JsonElement arguments)
    {
        var inner = type.GetProperty("type");
        if (inner.ValueKind == JsonValueKind.String)
        {
            return ParseTypeByName(inner.GetString()!, type, arguments);
        }

        return ParseType(inner, arguments);
    }

    private Part ParseUnion(JsonElement types, JsonElement arguments)
    {
        var nonNullTypes = types.EnumerateArray()
            .Where(type => type.ValueKind != JsonValueKind.String || type.GetString() != "null")
            .ToList();
        if (nonNullTypes.Count != 1)
        {
            throw new FormatException("A union may have null and one other type");
        }

        var part = ParseType(nonNullTypes[0], arguments);
        if (nonNullTypes.Count == types.GetArrayLength())
        {
            return part;
        }

        return new Part(part.Schema.Optional(), GenerateValueOrNull);

        object? GenerateValueOrNull(long number, Random random) =>
            random.Next(2) == 0 ? null : part.Make(number, random);
    }

    private Part ParseTypeByName(string name, JsonElement type, JsonElement arguments)
    {
        var logical = type.ValueKind == JsonValueKind.Object ? FindProperty(type, "logicalType")?.GetString() : null;
        var hints = new SampleArguments(arguments);
        return (name, logical) switch
        {
            ("record", _) => ParseRecord(type, hints),
            ("enum", _) => ParseEnum(type, hints),
            ("array", _) => ParseArray(type, hints),
            ("map", _) => ParseMap(type, hints),
            ("fixed", _) => ParseFixed(type),
            ("int", "date") =>
                CreateScalar(
                    LogicalTypes.DateSchema,
                    hints.CreateIntegerGenerator(0, 20_000),
                    value => DateOnly.FromDateTime(DateTime.UnixEpoch).AddDays((int)value)),
            ("int", "time-millis") =>
                CreateScalar(
                    LogicalTypes.TimeSchema,
                    hints.CreateIntegerGenerator(0, 86_400_000),
                    value => new TimeOnly(value * TimeSpan.TicksPerMillisecond)),
            ("long", "timestamp-millis") =>
                CreateScalar(
                    LogicalTypes.TimestampSchema,
                    hints.CreateIntegerGenerator(0, 2_000_000_000_000),
                    value => DateTime.UnixEpoch.AddMilliseconds(value)),
            ("bytes", "decimal") => CreateDecimal(FindProperty(type, "scale")?.GetInt32() ?? 0, hints),
            ("int", _) => CreateScalar(
                Schema.Int32, hints.CreateIntegerGenerator(int.MinValue, int.MaxValue), value => checked((int)value)),
            ("long", _) =>
                CreateScalar(Schema.Int64, hints.CreateIntegerGenerator(long.MinValue, long.MaxValue), value => value),
            ("float", _) => CreateScalar(Schema.Float32, hints.CreateDoubleGenerator(0, 1), value => (float)value),
            ("double", _) => CreateScalar(Schema.Float64, hints.CreateDoubleGenerator(0, 1), value => value),
            ("boolean", _) => CreateScalar(Schema.Boolean, hints.CreateBooleanGenerator(), value => value),
            ("string", _) =>
                new Part(Schema.String, FindOptionsGenerator(Schema.String, hints) ?? CreateTextGenerator(hints)),
            ("bytes", _) => new Part(
                Schema.Bytes, CreateBytesGenerator(hints.GetLengthRange().Least, hints.GetLengthRange().Greatest)),
            _ => _namedTypes.GetValueOrDefault(name.Split('.')[^1])
                ?? throw new FormatException($"'{name}' is no type"),
        };

        Part CreateScalar<T>(Schema schema, Func<long, Random, T> make, Func<T, object?> convert) =>
            new(schema, FindOptionsGenerator(schema, hints) ?? ((number, random) => convert(make(number, random))));
    }

    private Part ParseEnum(JsonElement type, SampleArguments hints)
    {
        var generate = FindOptionsGenerator(Schema.String, hints);
        if (generate is null)
        {
            var symbols = type.GetProperty("symbols").EnumerateArray().Select(symbol => symbol.GetString());
            generate = CreateChoiceGenerator([.. symbols]);
        }

        return RegisterNamedType(type, new Part(Schema.String, generate));
    }

    private Part ParseFixed(JsonElement type)
    {
        var size = type.GetProperty("size").GetInt32();
        return RegisterNamedType(type, new Part(Schema.Bytes, CreateBytesGenerator(size, size)));
    }

    private (string Name, Part Part) ParseField(JsonElement field)
    {
        var name = field.GetProperty("name").GetString()!;
        return (name, ParseType(field.GetProperty("type"), FindProperty(field, ArgumentsProperty) ?? default));
    }

    private Part ParseRecord(JsonElement type, SampleArguments hints)
    {
        var fields = type.GetProperty("fields").EnumerateArray().Select(ParseField).ToList();
        var name = type.GetProperty("name").GetString()!;
        var fullName = type.TryGetProperty("namespace", out var space) ? $"{space.GetString()}.{name}" : name;
        var schema = Schema.OfStruct(fullName, [.. fields.Select(field => new Field(field.Name, field.Part.Schema))]);
        return RegisterNamedType(type, new Part(schema, FindOptionsGenerator(schema, hints) ?? GenerateRecord));

        Struct GenerateRecord(long number, Random random)
        {
            var record = new Struct(schema);
            foreach (var (field, part) in fields)
            {
                record[field] = part.Make(number, random);
            }

            return record;
        }
    }

    private Part ParseArray(JsonElement type, SampleArguments hints)
    {
        var item = ParseType(type.GetProperty("items"), default);
        var schema = Schema.OfArray(item.Schema);
        var (minLength, maxLength) = hints.GetLengthRange();
        return new Part(schema, FindOptionsGenerator(schema, hints) ?? GenerateArray);

        List<object?> GenerateArray(long number, Random random)
        {
            var count = random.Next(minLength, maxLength);
            return Enumerable.Range(0, count).Select(_ => item.Make(number, random)).ToList();
        }
    }

    private Part ParseMap(JsonElement type, SampleArguments hints)
    {
        var item = ParseType(type.GetProperty("values"), default);
        var schema = Schema.OfMap(Schema.String, item.Schema);
        var (minLength, maxLength) = hints.GetLengthRange();
        var generateKey = _texts.CreateGenerator(new SampleArguments(hints.Find("keys") ?? default));
        return new Part(schema, FindOptionsGenerator(schema, hints) ?? GenerateMap);

        Dictionary<object, object?> GenerateMap(long number, Random random)
        {
            var map = new Dictionary<object, object?>();
            for (var left = random.Next(minLength, maxLength); left > 0; left--)
            {
                map[generateKey(number, random)] = item.Make(number, random);
            }

            return map;
        }
    }

    private static Part CreateDecimal(int scale, SampleArguments hints)
    {
        var schema = LogicalTypes.DecimalSchema(scale);
        var generateNumber = hints.CreateDoubleGenerator(0, 100);
        return new Part(schema, FindOptionsGenerator(schema, hints) ?? GenerateDecimal);

        object GenerateDecimal(long index, Random random)
        {
            // A cast would keep the double's binary error, and turn 19.99 into 19.989999999999998437.
            var digits = generateNumber(index, random).ToString("G15", CultureInfo.InvariantCulture);
            var rounded = Math.Round(decimal.Parse(digits, NumberStyles.Float, CultureInfo.InvariantCulture), scale);
            return ((BigDecimal)rounded).WithScale(scale);
        }
    }

    private Maker CreateTextGenerator(SampleArguments hints)
    {
        var make = _texts.CreateGenerator(hints);
        return (number, random) => make(number, random);
    }

    private Part RegisterNamedType(JsonElement type, Part part)
    {
        _namedTypes[type.GetProperty("name").GetString()!] = part;
        return part;
    }

    private static Maker CreateBytesGenerator(int minLength, int maxLength) => (_, random) =>
    {
        var length = minLength == maxLength ? minLength : random.Next(minLength, maxLength);
        var bytes = new byte[length];
        random.NextBytes(bytes);
        return bytes;
    };

    private static Maker? FindOptionsGenerator(Schema schema, SampleArguments hints)
    {
        if (hints.Find("options") is not { } options)
        {
            return null;
        }

        if (options.ValueKind != JsonValueKind.Array || options.GetArrayLength() == 0)
        {
            throw new FormatException("The options must be a list of values");
        }

        var data = new JsonData(new DateNotations([], "UTC"));
        return CreateChoiceGenerator(
            [.. options.EnumerateArray().Select(option => data.Read(schema, option, "An option"))]);
    }

    private static Maker CreateChoiceGenerator(object?[] values) => (_, random) => values[random.Next(values.Length)];

    /// <summary>A type of the schema, with the generator of its values.</summary>
    private sealed record Part(Schema Schema, Maker Make);
}
