using System.Globalization;
using Milena.Schemas;
using Milena.Sql.Types;

namespace Milena.Sql.Formats;

/// <summary>What a field holds.</summary>
internal enum ProtoContent
{
    /// <summary>A number, a boolean or a constant of an enum.</summary>
    Scalar,
    Text,
    Bytes,
    Row,

    /// <summary>A message around one value, which can be missing.</summary>
    Wrapper,
    Decimal,
    Date,
    TimeOfDay,
    Timestamp,
}

/// <summary>A field of a message, mapped to a field of a STRUCT.</summary>
/// <param name="Type">The type of a single value, even if the field is repeated.</param>
internal sealed record ProtoColumn(ProtoFieldShape Shape, ProtoContent Content, SqlType Type)
{
    /// <summary>The field's message type. For a map it is the entry with key and value; for a wrapper it is the wrapper message.</summary>
    public ProtoRow? Row { get; init; }

    public bool IsMap { get; init; }

    public bool IsList => Shape.IsRepeated && !IsMap;

    /// <summary>The position of the value in the STRUCT.</summary>
    public int Place { get; init; }

    /// <summary>For a member of a oneof, its position in the STRUCT that represents the oneof; otherwise -1.</summary>
    public int Member { get; init; } = -1;

    public SqlType FieldType => IsMap ? new MapType(Row!.Type.Fields[0].Type, Row.Type.Fields[1].Type) : IsList ? new ArrayType(Type) : Type;
}

/// <param name="Columns">In the order of their numbers.</param>
internal sealed record ProtoRow(StructType Type, IReadOnlyList<ProtoColumn> Columns)
{
    private readonly Dictionary<int, int> _positions = Columns.Select((column, i) => (column.Shape.Number, i)).ToDictionary();

    public int Find(int number) => _positions.GetValueOrDefault(number, -1);
}

/// <summary>Maps Protobuf messages to SQL types, using the annotations that Confluent's converters put in schemas.</summary>
internal sealed class ProtoRows(ProtobufSchema schema)
{
    public const string Decimal = "confluent.type.Decimal";
    public const string Date = "google.type.Date";
    public const string TimeOfDay = "google.type.TimeOfDay";
    public const string Timestamp = "google.protobuf.Timestamp";
    public const string FieldOption = "(confluent.field_meta)";

    /// <summary>
    /// The name suffix of messages that are map entries. They are used because Protobuf's own maps cannot hold lists or missing values.
    /// </summary>
    public const string Entry = "Entry";

    private const int DefaultPrecision = 64;

    private readonly SchemaParts<string, ProtoRow> _parts = new();

    /// <param name="name">The full name of a message.</param>
    /// <exception cref="FormatException">SQL has no such type.</exception>
    public ProtoRow Of(string name) => _parts.Find(name, name, () => Make(name));

    private static string? ParameterOf(ProtoField field, string parameter)
    {
        var given = field.Options.Where(option => option.Name == FieldOption)
            .SelectMany(option => option.Value.Members ?? [])
            .Where(member => member.Name == "params")
            .Select(member => member.Value)
            .Concat(field.Options.Where(option => option.Name == $"{FieldOption}.params").Select(option => option.Value));
        return given.SelectMany(value => value.Items ?? [value])
            .FirstOrDefault(one => one.Members?.FirstOrDefault(member => member.Name == "key").Value?.Text == parameter)
            ?.Members?.FirstOrDefault(member => member.Name == "value").Value?.Text;
    }

    private static int NumberOf(ProtoField field, string parameter, int otherwise) =>
        int.TryParse(ParameterOf(field, parameter), CultureInfo.InvariantCulture, out var number) ? number : otherwise;

    private ProtoRow Make(string name)
    {
        var type = Find(name, null);
        var shape = schema.Shapes.Find(name);
        if (type?.Message is not { } message || shape is null)
        {
            throw new FormatException($"Of the message {name} only the name is known.");
        }

        // A oneof becomes a STRUCT with one field per member, and comes before the other fields.
        var columns = new List<ProtoColumn>();
        var fields = new List<(string, SqlType)>();
        foreach (var (union, place) in message.OneOfs.Select((union, i) => (union, i)))
        {
            var members = union.Fields.Select((field, i) => OfField(type, field, shape) with { Place = place, Member = i }).ToList();
            columns.AddRange(members);
            fields.Add(
                (
                    $"{union.Name}_{place.ToString(CultureInfo.InvariantCulture)}",
                    new StructType([.. members.Select(member => (member.Shape.Name, member.FieldType))])));
        }

        foreach (var column in message.Fields.Select(field => OfField(type, field, shape)).OrderBy(column => column.Shape.Number))
        {
            columns.Add(column with { Place = fields.Count });
            fields.Add((column.Shape.Name, column.FieldType));
        }

        return new ProtoRow(new StructType(fields), [.. columns.OrderBy(column => column.Shape.Number)]);
    }

    /// <summary>Well-known types use each other without importing them.</summary>
    private ProtoType? Find(string name, string? scope) => schema.Types.Find(name, scope) ?? ProtoDescriptors.WellKnownTypes.Find(name, null);

    private ProtoColumn OfField(ProtoType owner, ProtoField field, ProtoShape message)
    {
        var shape = message.Find(field.Number)!;
        if (!shape.IsMap)
        {
            var column = OfValue(owner, field, shape);
            var isMap = shape.IsRepeated && shape.Message?.Name.EndsWith(Entry, StringComparison.Ordinal) == true
                && column.Row?.Type.Fields is [{ Name: "key" }, { Name: "value" }];
            return column with { IsMap = isMap };
        }

        // A key or value that is absent from an entry is empty, not null.
        var key = OfValue(owner, new ProtoField(null, field.KeyType!, "key", 1, []), shape.Message!.Find(1)! with { HasPresence = false });
        var value = OfValue(owner, new ProtoField(null, field.Type, "value", 2, []), shape.Message.Find(2)! with { HasPresence = false }) with
        {
            Place = 1
        };
        var entry = new ProtoRow(new StructType([("key", key.Type), ("value", value.Type)]), [key, value]);
        return new ProtoColumn(shape, ProtoContent.Row, entry.Type) { Row = entry, IsMap = true };
    }

    private ProtoColumn OfValue(ProtoType owner, ProtoField field, ProtoFieldShape shape)
    {
        switch (shape.Kind)
        {
            case ProtoKind.String:
                return new ProtoColumn(shape, ProtoContent.Text, SqlType.String);
            case ProtoKind.Bytes:
                return new ProtoColumn(shape, ProtoContent.Bytes, SqlType.Bytes);
            case <= ProtoKind.Enum:
                return new ProtoColumn(shape, ProtoContent.Scalar, shape.Kind switch
                {
                    ProtoKind.Double => SqlType.Double,
                    ProtoKind.Float => FloatType.Instance,
                    ProtoKind.Bool => SqlType.Boolean,
                    ProtoKind.Enum => SqlType.String,
                    ProtoKind.Int32 or ProtoKind.SInt32 or ProtoKind.SFixed32 => SqlType.Integer,
                    _ => SqlType.Bigint,
                });
        }

        var name = Find(field.Type, owner.FullName)?.FullName ?? field.Group?.Name ?? field.Type;
        switch (name)
        {
            case Decimal:
                return new ProtoColumn(
                    shape, ProtoContent.Decimal, new DecimalType(NumberOf(field, "precision", DefaultPrecision), NumberOf(field, "scale", 0)));
            case Date:
                return new ProtoColumn(shape, ProtoContent.Date, SqlType.Date);
            case TimeOfDay:
                return new ProtoColumn(shape, ProtoContent.TimeOfDay, SqlType.Time);
            case Timestamp:
                return new ProtoColumn(shape, ProtoContent.Timestamp, SqlType.Timestamp);
        }

        var row = Of(name);
        return row.Columns is [{ Shape.Name: "value", Content: <= ProtoContent.Bytes } value]
            && name.StartsWith("google.protobuf.", StringComparison.Ordinal)
            ? new ProtoColumn(shape, ProtoContent.Wrapper, value.Type) { Row = row }
            : new ProtoColumn(shape, ProtoContent.Row, row.Type) { Row = row };
    }
}
