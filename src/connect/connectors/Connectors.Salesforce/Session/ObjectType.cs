using System.Globalization;
using System.Text.Json;

namespace Milena.Connectors.Salesforce;

/// <param name="Type">As Salesforce names it: <c>string</c>, <c>double</c>, <c>datetime</c>, <c>reference</c>.</param>
internal sealed record ObjectField(string Name, string Type, bool IsCreatable, bool IsUpdatable)
{
    /// <summary>False for compound fields and files, which queries for many records do not return.</summary>
    public bool IsQueryable => Type is not ("address" or "location" or "base64" or "complexvalue");
}

/// <summary>A Salesforce object type and its fields, as returned by the describe API.</summary>
internal sealed class ObjectType
{
    public const string ObjectTypeField = "_ObjectType";
    public const string EventTypeField = "_EventType";

    private readonly Dictionary<string, ObjectField> _fields;

    private ObjectType(string name, IEnumerable<ObjectField> fields)
    {
        Name = name;
        _fields = fields.ToDictionary(field => field.Name, StringComparer.OrdinalIgnoreCase);
    }

    public string Name { get; }

    public IReadOnlyCollection<ObjectField> Fields => _fields.Values;

    /// <exception cref="ConnectException">There is no such type, or the user may not see it.</exception>
    public static async Task<ObjectType> DescribeAsync(
        SalesforceClient client, string name, CancellationToken cancellation)
    {
        try
        {
            using var json = await client.CallAsync(
                HttpMethod.Get, $"sobjects/{Uri.EscapeDataString(name)}/describe", null, cancellation);
            return new ObjectType(
                json.RootElement.GetProperty("name").GetString()!,
                json.RootElement.GetProperty("fields").EnumerateArray().Select(ParseField));
        }
        catch (SalesforceException e) when (e.Status == 404)
        {
            throw new ConnectException($"There is no object '{name}' at Salesforce, or the user may not see it.", e);
        }
    }

    public ObjectField? Find(string field) => _fields.GetValueOrDefault(field);

    /// <summary>The schema of records with these fields, plus the object type and the event type.</summary>
    public Schema ToSchema(IEnumerable<ObjectField> fields) => Schema.OfStruct(
        $"io.confluent.salesforce.{Name}",
        [
            .. fields.Select(field => new Field(field.Name, GetFieldSchema(field).Optional())),
            new Field(ObjectTypeField, Schema.String.Optional()),
            new Field(EventTypeField, Schema.String.Optional())
        ]);

    /// <exception cref="DataException">The value does not match the field's type.</exception>
    public static object? Read(ObjectField field, JsonElement json)
    {
        try
        {
            return (field.Type, json.ValueKind) switch
            {
                (_, JsonValueKind.Null or JsonValueKind.Undefined) => null,
                ("boolean", _) => json.GetBoolean(),
                ("int", _) => json.TryGetInt32(out var number) ? number : (int)json.GetDouble(),
                ("double" or "currency" or "percent", _) => json.GetDouble(),
                ("date", _) => DateOnly.ParseExact(json.GetString()!, "yyyy-MM-dd", CultureInfo.InvariantCulture),
                ("datetime", _) => ReadTime(json.GetString()!).UtcDateTime,
                (_, JsonValueKind.String) => json.GetString(),
                _ => json.GetRawText(),
            };
        }
        catch (Exception e) when (e is FormatException or InvalidOperationException)
        {
            throw new DataException($"The field {field.Name} is a {field.Type}, and has {json.GetRawText()}.", e);
        }
    }

    /// <summary>Parses a time in Salesforce's format, such as <c>2026-01-31T12:00:00.000+0000</c>.</summary>
    /// <exception cref="FormatException">The text is not a valid time.</exception>
    public static DateTimeOffset ReadTime(string text) =>
        DateTimeOffset.ParseExact(
            text,
            [
                "yyyy-MM-dd'T'HH:mm:ss.fffzzz",
                "yyyy-MM-dd'T'HH:mm:sszzz",
                "yyyy-MM-dd'T'HH:mm:ss.fff'Z'",
                "yyyy-MM-dd'T'HH:mm:ss'Z'",
            ],
            CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal);

    private static ObjectField ParseField(JsonElement description) => new(
        description.GetProperty("name").GetString()!,
        description.GetProperty("type").GetString()!,
        description.GetProperty("createable").GetBoolean(),
        description.GetProperty("updateable").GetBoolean());

    private static Schema GetFieldSchema(ObjectField field) => field.Type switch
    {
        "boolean" => Schema.Boolean,
        "int" => Schema.Int32,
        "double" or "currency" or "percent" => Schema.Float64,
        "date" => LogicalTypes.DateSchema,
        "datetime" => LogicalTypes.TimestampSchema,
        _ => Schema.String,
    };
}
