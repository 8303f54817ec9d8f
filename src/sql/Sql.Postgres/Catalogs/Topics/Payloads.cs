using System.Globalization;
using System.Text;
using System.Text.Unicode;
using Milena.Schemas;
using Milena.Schemas.Rules;
using Milena.Sql.Formats;

namespace Milena.Sql.Postgres.Catalogs.Topics;

/// <summary>
/// Reads keys and values whose format no statement has declared. The format is detected per record. Not thread-safe.
/// </summary>
/// <remarks>
/// Methods throw <see cref="RegistryException"/> if the registry fails, and <see cref="RuleException"/> if a data rule
/// fails.
/// </remarks>
/// <param name="wanted">The names of the fields that are needed; null for all.</param>
internal sealed class Payloads(ISchemaRegistry? registry, IReadOnlyCollection<string>? wanted = null)
{
    /// <summary>Bounds the cache, because arbitrary binary data can look like any number of schema IDs.</summary>
    private const int MaxSchemas = 10_000;

    private readonly JsonFields _wantedFieldsReader = new(wanted);
    private readonly JsonFields _allFieldsReader = new(null);
    private readonly Dictionary<(int?, Guid?), RegisteredSchema?> _schemas = [];
    private readonly Dictionary<(int?, Guid?, string), (IJsonCodec Json, SchemaCodec? Values)> _codecs = [];

    /// <summary>Decodes the data as text. Data with a registered schema is converted to JSON.</summary>
    /// <returns>Null if the data is binary.</returns>
    public string? ReadText(byte[] data)
    {
        try
        {
            var text = TryReadFrame(data) is { } framed ? ConvertToJson(framed) : data;
            return Utf8.IsValid(text) && !text.Contains((byte)0) ? Encoding.UTF8.GetString(text) : null;
        }
        catch (FormatException e) when (e is not RuleException)
        {
            return null;
        }
    }

    /// <returns>No fields unless the data is a JSON object, an Avro record or a Protobuf message.</returns>
    public List<Field> ReadFields(byte[] data)
    {
        try
        {
            return TryReadFrame(data) is { } framed ? ReadFramedFields(framed) : _wantedFieldsReader.Read(data);
        }
        catch (FormatException e) when (e is not RuleException)
        {
            // The first bytes happened to look like a schema ID, but the payload does not match that schema.
            return [];
        }
    }

    private List<Field> ReadFramedFields(Framed framed)
    {
        if (framed.Schema is ProtobufSchema file)
        {
            var message = file.GetMessageShape(framed.Message);
            return _allFieldsReader.Read(ConvertToJson(framed))
                .ConvertAll(field => ConvertProtobufField(field, message));
        }

        if (framed.Values is not { Type: StructType row })
        {
            return _wantedFieldsReader.Read(ConvertToJson(framed));
        }

        if (framed.Values.Read(framed.Data.Span) is not object?[] values)
        {
            return [];
        }

        return [.. row.Fields.Select((field, index) => ConvertAvroField(field.Name, field.Type, values[index]))];
    }

    private static ReadOnlySpan<byte> ConvertToJson(Framed framed)
    {
        if (framed.Schema.Format == SchemaFormat.Json)
        {
            return framed.Data.Span;
        }

        return Field.WriteJson(json => framed.Json.Read(framed.Data.Span, json));
    }

    private static Field ConvertAvroField(string name, SqlType type, object? value) => value switch
    {
        null => new Field(name, null, null),
        string text => Field.FromText(name, text),
        int number when type == SqlType.Integer => new Field(name, SqlType.Bigint, (long)number),
        float number => new Field(name, PgTypes.Real, (double)number),
        _ when type is DecimalType => new Field(name, PgTypes.Numeric, value),
        _ when type == SqlType.Timestamp => new Field(name, PgTypes.TimestampTz, value),
        _ when type is StructType or MapType or ArrayType =>
            new Field(name, PgTypes.Json, Field.FormatAsJson(value, type)),
        _ => new Field(name, type, value),
    };

    /// <summary>
    /// Restores the schema's name and type for a field that was read from Protobuf's JSON form. Messages are read
    /// through JSON because it is lossless, whereas the SQL values of streams support neither nanoseconds nor unsigned
    /// 64-bit integers.
    /// </summary>
    private static Field ConvertProtobufField(Field field, ProtoShape message)
    {
        if (message.Form != ProtoForm.Fields)
        {
            return field;
        }

        var position = message.Find(field.Name);
        if (position < 0)
        {
            return field;
        }

        var shape = message.Fields[position];
        var text = Convert.ToString(field.Value, CultureInfo.InvariantCulture)!;
        return shape.Kind switch
        {
            _ when shape.IsRepeated || field.Value is null => field with { Name = shape.Name },
            ProtoKind.Int64 or ProtoKind.SInt64 or ProtoKind.SFixed64 =>
                new Field(shape.Name, SqlType.Bigint, long.Parse(text, CultureInfo.InvariantCulture)),
            ProtoKind.UInt64 or ProtoKind.Fixed64 => new Field(shape.Name, PgTypes.Numeric, Decimals.Parse(text)),
            ProtoKind.Double => new Field(shape.Name, SqlType.Double, double.Parse(text, CultureInfo.InvariantCulture)),
            ProtoKind.Float =>
                new Field(shape.Name, PgTypes.Real, (double)float.Parse(text, CultureInfo.InvariantCulture)),
            ProtoKind.Bytes => new Field(shape.Name, SqlType.Bytes, Convert.FromBase64String(text)),
            ProtoKind.Enum => new Field(shape.Name, SqlType.String, text),
            _ => field with { Name = shape.Name },
        };
    }

    /// <returns>
    /// Null if the schema is not Avro or cannot be mapped to SQL types (a recursive record, for example). The data is
    /// then read through JSON.
    /// </returns>
    private static SchemaCodec? TryCreateValueCodec(ParsedSchema schema)
    {
        try
        {
            return schema.Format == SchemaFormat.Avro ? SchemaCodec.Create(schema, []) : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    /// <returns>Null unless the data begins with the id of a registered schema.</returns>
    private Framed? TryReadFrame(byte[] data)
    {
        if (registry is null || !SchemaFrame.TryRead(data, SchemaFormat.Avro, out var id, out _))
        {
            return null;
        }

        // Read the frame again in the schema's own format, because Protobuf has message indexes after the ID.
        var registered = FindSchema(registry, id!);
        if (registered is null || !SchemaFrame.TryRead(data, registered.Schema.Format, out var frame, out var length))
        {
            return null;
        }

        var schema = registered.Schema;
        var message = frame!.MessageIndexes;
        var key = (frame.Id, frame.Guid, string.Join(',', message));
        if (!_codecs.TryGetValue(key, out var codecs))
        {
            codecs = (schema.CreateJsonCodec(message), TryCreateValueCodec(schema));
            _codecs[key] = codecs;
        }

        ReadOnlyMemory<byte> body = data.AsMemory(length);
        var bodyAfterRules = DataRules.Of(registered, RuleMode.Read)?.Run(body, message) ?? body;
        return new Framed(schema, message, codecs.Json, codecs.Values, bodyAfterRules);
    }

    private RegisteredSchema? FindSchema(ISchemaRegistry schemas, SchemaFrame frame)
    {
        if (frame.Id <= 0)
        {
            return null;
        }

        if (_schemas.TryGetValue((frame.Id, frame.Guid), out var found))
        {
            return found;
        }

        try
        {
            found = SchemaLocation.Wait(
                frame.Id is { } id ? schemas.GetAsync(id) : schemas.GetAsync(frame.Guid!.Value));
        }
        catch (RegistryException e) when (e.ErrorCode / 100 == 404)
        {
            // The registry's error codes 404xx mean "not found".
            found = null;
        }

        if (_schemas.Count == MaxSchemas)
        {
            _schemas.Clear();
        }

        _schemas[(frame.Id, frame.Guid)] = found;
        return found;
    }

    /// <summary>A payload that was prefixed with a schema ID, with the schema and the codecs to read it.</summary>
    /// <param name="Message">The Protobuf message indexes.</param>
    private sealed record Framed(
        ParsedSchema Schema,
        IReadOnlyList<int> Message,
        IJsonCodec Json,
        SchemaCodec? Values,
        ReadOnlyMemory<byte> Data);
}
