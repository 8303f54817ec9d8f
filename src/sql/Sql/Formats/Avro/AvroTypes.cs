using Milena.Schemas;
using Milena.Sql.Types;

namespace Milena.Sql.Formats;

/// <summary>Maps Avro types to SQL types, using the annotations that Confluent's converters put in schemas.</summary>
internal sealed class AvroTypes
{
    public const string Space = "io.confluent.connect.avro";
    public const string MapEntry = "MapEntry";
    public const string Key = "key";
    public const string Value = "value";
    public const string InternalType = "connect.internal.type";

    private const int DefaultPrecision = 64;

    private readonly SchemaParts<AvroType, SqlType> _parts = new();

    /// <exception cref="FormatException">SQL has no such type.</exception>
    public SqlType Of(AvroType type) => type.Kind == AvroKind.Union && FindOnly(type) is var only and >= 0
        ? Of(type.Parts[only])
        : _parts.Find(type, type.BranchName, () => Make(type));

    /// <summary>The one branch of a union that is not null; -1 where there are several.</summary>
    public static int FindOnly(AvroType type)
    {
        var only = -1;
        for (var i = 0; i < type.Parts.Count; i++)
        {
            if (type.Parts[i].Kind != AvroKind.Null)
            {
                if (only >= 0)
                {
                    return -1;
                }

                only = i;
            }
        }

        return only;
    }

    /// <summary>Whether the type is a map entry. An array of such records represents a map, because Avro's own maps cannot have null keys.</summary>
    public static bool IsMapEntry(AvroType type) =>
        type.Kind == AvroKind.Record && type.Fields.Count == 2 && type.FindField(Key) >= 0 && type.FindField(Value) >= 0
            && ((type.Name!.Name == MapEntry && type.Name.Space == Space) || TextOf(type, InternalType) == MapEntry);

    private static string? TextOf(AvroType type, string property) =>
        type.Properties.GetValueOrDefault(property) is { Kind: JsonKind.Text } value ? value.Text : null;

    private static int? NumberOf(AvroType type, string property) =>
        type.Properties.GetValueOrDefault(property) is { Kind: JsonKind.Number } value && int.TryParse(value.Text, out var number) ? number : null;

    private SqlType Make(AvroType type)
    {
        var logical = TextOf(type, "logicalType");
        return type.Kind switch
        {
            AvroKind.Boolean => SqlType.Boolean,
            AvroKind.Int => logical == "date" ? SqlType.Date : logical == "time-millis" ? SqlType.Time : SqlType.Integer,
            AvroKind.Long => logical == "timestamp-millis" ? SqlType.Timestamp : SqlType.Bigint,
            AvroKind.Float => FloatType.Instance,
            AvroKind.Double => SqlType.Double,
            AvroKind.String or AvroKind.Enum => SqlType.String,
            AvroKind.Bytes or AvroKind.Fixed =>
                logical == "decimal" ? new DecimalType(NumberOf(type, "precision") ?? DefaultPrecision, NumberOf(type, "scale") ?? 0) : SqlType.Bytes,
            AvroKind.Array when IsMapEntry(type.Parts[0]) =>
                new MapType(Of(type.Parts[0].FieldsByName[Key].Type), Of(type.Parts[0].FieldsByName[Value].Type)),
            AvroKind.Array => new ArrayType(Of(type.Parts[0])),
            AvroKind.Map => new MapType(SqlType.String, Of(type.Parts[0])),
            AvroKind.Record => new StructType([.. type.Fields.Select(field => (field.Name, Of(field.Type)))]),
            AvroKind.Union when type.Parts.Count > 1 => new StructType(
                [.. type.Parts.Where(part => part.Kind != AvroKind.Null).Select(part => (part.Name?.Name ?? part.BranchName, Of(part)))]),
            _ => throw new FormatException("SQL has no type for Avro's null alone."),
        };
    }
}
