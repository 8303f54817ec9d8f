using System.Globalization;
using System.Reflection;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Milena.Schemas.Serdes;

/// <summary>Derives an Avro schema from a .NET type.</summary>
internal sealed class AvroTypeSchema
{
    private static readonly JsonSerializerOptions RelaxedEscaping = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private readonly Dictionary<string, Type> _definedTypes = [];

    /// <exception cref="NotSupportedException">A part of the type has no Avro equivalent.</exception>
    public static string Derive(ClrType type) => new AvroTypeSchema().WriteType(type)!.ToJsonString(RelaxedEscaping);

    /// <summary>The names of an enum's values in Avro, in their order in .NET.</summary>
    public static IReadOnlyList<(string Name, object Value)> GetEnumSymbols(Type type) =>
    [
        .. type.GetFields(BindingFlags.Public | BindingFlags.Static)
            .Select(
                field => (field.GetCustomAttribute<AvroNameAttribute>()?.Name ?? field.Name, field.GetValue(null)!)),
    ];

    private JsonNode WriteType(ClrType type) =>
        type.IsNullable ? new JsonArray("null", WriteNonNullType(type)) : WriteNonNullType(type);

    private JsonNode WriteNonNullType(ClrType type) => type.Kind switch
    {
        ClrKind.List => new JsonObject { ["type"] = "array", ["items"] = WriteType(type.Item!) },
        ClrKind.Map => new JsonObject { ["type"] = "map", ["values"] = WriteType(type.Item!) },
        ClrKind.Enum => DefineOrReferenceNamedType(
            ClrTypes.GetAvroName(type.Type), type.Type, [], name => new JsonObject
            {
                ["type"] = "enum",
                ["name"] = name,
                ["symbols"] = new JsonArray(
                    [.. GetEnumSymbols(type.Type).Select(symbol => JsonValue.Create(symbol.Name))]),
            }),
        ClrKind.Record => WriteRecord(ClrTypes.GetRecord(type.Type)),
        _ => WritePrimitive(type),
    };

    private static JsonNode WritePrimitive(ClrType type) => type.Type switch
    {
        var scalar when scalar == typeof(bool) => "boolean",
        var scalar when scalar == typeof(float) => "float",
        var scalar when scalar == typeof(double) => "double",
        var scalar when scalar == typeof(string) => "string",
        var scalar when scalar == typeof(byte[]) => "bytes",
        var scalar when scalar == typeof(uint) || scalar == typeof(long) || scalar.IsEnum => "long",
        var scalar when scalar == typeof(Guid) => WriteLogicalType("string", "uuid"),
        var scalar when scalar == typeof(DateTime) || scalar == typeof(DateTimeOffset) =>
            WriteLogicalType("long", "timestamp-micros"),
        var scalar when scalar == typeof(DateOnly) => WriteLogicalType("int", "date"),
        var scalar when scalar == typeof(TimeOnly) || scalar == typeof(TimeSpan) =>
            WriteLogicalType("long", "time-micros"),
        var scalar when scalar == typeof(decimal) =>
            new JsonObject
            {
                ["type"] = "bytes",
                ["logicalType"] = "decimal",
                ["precision"] = type.Precision,
                ["scale"] = type.Scale,
            },
        _ => "int",
    };

    private static JsonObject WriteLogicalType(string type, string logical) =>
        new() { ["type"] = type, ["logicalType"] = logical };

    private JsonNode WriteRecord(ClrRecord record) =>
        DefineOrReferenceNamedType(
            record.Name, record.Type, record.Aliases, name => WriteRecordDefinition(name, record));

    private JsonObject WriteRecordDefinition(string name, ClrRecord record)
    {
        var fields = new JsonArray();
        foreach (var member in record.Members)
        {
            // The default of a union must match its first branch.
            var putsNullLast = member is { HasDefault: true, Default: not null, Type.IsNullable: true };
            var fieldType = putsNullLast
                ? new JsonArray(WriteNonNullType(member.Type), "null")
                : WriteType(member.Type);
            fields.Add(WriteField(member, fieldType));
        }

        return new JsonObject { ["type"] = "record", ["name"] = name, ["fields"] = fields };
    }

    private static JsonObject WriteField(ClrMember member, JsonNode fieldType)
    {
        var field = new JsonObject { ["name"] = member.Name, ["type"] = fieldType };
        if (member.HasDefault)
        {
            field["default"] = WriteDefaultValue(member);
        }

        if (member.Aliases.Count > 0)
        {
            field["aliases"] = new JsonArray([.. member.Aliases.Select(alias => JsonValue.Create(alias))]);
        }

        return field;
    }

    private JsonNode DefineOrReferenceNamedType(
        string name, Type type, IReadOnlyList<string> aliases, Func<string, JsonObject> write)
    {
        if (_definedTypes.TryGetValue(name, out var definedType))
        {
            if (definedType != type)
            {
                throw new NotSupportedException(
                    $"{definedType} and {type} have the same name in Avro, {name}: give one of them another with [AvroName].");
            }

            return name;
        }

        _definedTypes[name] = type;
        var json = write(name);
        if (aliases.Count > 0)
        {
            json["aliases"] = new JsonArray([.. aliases.Select(alias => JsonValue.Create(alias))]);
        }

        return json;
    }

    private static JsonNode? WriteDefaultValue(ClrMember member) => member.Default switch
    {
        null => null,
        bool value => JsonValue.Create(value),
        string value => JsonValue.Create(value),
        double value => JsonValue.Create(value),
        float value => JsonValue.Create(value),
        var value when member.Type.Kind == ClrKind.Enum =>
            JsonValue.Create(GetEnumSymbols(member.Type.Type).First(symbol => symbol.Value.Equals(value)).Name),
        var value => JsonValue.Create(Convert.ToInt64(value, CultureInfo.InvariantCulture)),
    };
}
