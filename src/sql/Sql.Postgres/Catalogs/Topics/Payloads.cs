using System.Globalization;
using System.Text;
using System.Text.Unicode;
using Milena.Schemas;
using Milena.Schemas.Rules;
using Milena.Sql.Formats;

namespace Milena.Sql.Postgres.Catalogs.Topics;

/// <summary>Reads keys and values whose format no statement has declared. Each record is judged by itself. For one thread.</summary>
/// <remarks>Methods throw <see cref="RegistryException"/> if the registry fails, and <see cref="RuleException"/> if a data rule does.</remarks>
/// <param name="wanted">The names of the fields that are needed; null for all.</param>
internal sealed class Payloads(ISchemaRegistry? registry, IReadOnlyCollection<string>? wanted = null)
{
    /// <summary>Binary data may look like ever new schema ids.</summary>
    private const int MaxSchemas = 10_000;

    private readonly JsonFields _wanted = new(wanted);
    private readonly JsonFields _all = new(null);
    private readonly Dictionary<(int?, Guid?), RegisteredSchema?> _schemas = [];
    private readonly Dictionary<(int?, Guid?, string), (IJsonCodec Json, SchemaCodec? Values)> _codecs = [];

    /// <summary>The data as text. Data with a registered schema becomes its JSON.</summary>
    /// <returns>Null if the data is binary.</returns>
    public string? TextOf(byte[] data)
    {
        try
        {
            var text = Open(data) is { } framed ? JsonOf(framed) : data;
            return Utf8.IsValid(text) && !text.Contains((byte)0) ? Encoding.UTF8.GetString(text) : null;
        }
        catch (FormatException e) when (e is not RuleException)
        {
            return null;
        }
    }

    /// <returns>No fields unless the data is a JSON object, an Avro record or a Protobuf message.</returns>
    public List<Field> FieldsOf(byte[] data)
    {
        try
        {
            return Open(data) switch
            {
                null => _wanted.Read(data),
                { Schema: ProtobufSchema file } framed when file.ShapeOf(framed.Message) is var message =>
                    _all.Read(JsonOf(framed)).ConvertAll(field => OfProtobuf(field, message)),
                { Values.Type: StructType row } framed => framed.Values.Read(framed.Data.Span) is object?[] values
                    ? [.. row.Fields.Select((field, index) => OfAvro(field.Name, field.Type, values[index]))]
                    : [],
                { } framed => _wanted.Read(JsonOf(framed)),
            };
        }
        catch (FormatException e) when (e is not RuleException)
        {
            // The bytes only look like data of a schema.
            return [];
        }
    }

    private static ReadOnlySpan<byte> JsonOf(Framed framed) =>
        framed.Schema.Format == SchemaFormat.Json ? framed.Data.Span : Field.WriteJson(json => framed.Json.Read(framed.Data.Span, json));

    private static Field OfAvro(string name, SqlType type, object? value) => value switch
    {
        null => new Field(name, null, null),
        string text => Field.OfText(name, text),
        int number when type == SqlType.Integer => new Field(name, SqlType.Bigint, (long)number),
        float number => new Field(name, PgTypes.Real, (double)number),
        _ when type is DecimalType => new Field(name, PgTypes.Numeric, value),
        _ when type == SqlType.Timestamp => new Field(name, PgTypes.TimestampTz, value),
        _ when type is StructType or MapType or ArrayType => new Field(name, PgTypes.Json, Field.JsonOf(value, type)),
        _ => new Field(name, type, value),
    };

    /// <summary>
    /// Gives a field of Protobuf's JSON the name and type that the schema has. The JSON is used because it is exact: the values of streams have no
    /// nanoseconds, and no unsigned numbers of 64 bits.
    /// </summary>
    private static Field OfProtobuf(Field field, ProtoShape message)
    {
        if (message.Form != ProtoForm.Fields || message.Find(field.Name) is not (>= 0 and var position))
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
            ProtoKind.Float => new Field(shape.Name, PgTypes.Real, (double)float.Parse(text, CultureInfo.InvariantCulture)),
            ProtoKind.Bytes => new Field(shape.Name, SqlType.Bytes, Convert.FromBase64String(text)),
            ProtoKind.Enum => new Field(shape.Name, SqlType.String, text),
            _ => field with { Name = shape.Name },
        };
    }

    /// <returns>Null if SQL has no types for the schema, as for a record that contains itself. Its JSON is then used.</returns>
    private static SchemaCodec? ValuesOf(ParsedSchema schema)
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
    private Framed? Open(byte[] data)
    {
        if (registry is null || !SchemaFrame.TryRead(data, SchemaFormat.Avro, out var id, out _) || Find(registry, id!) is not { } registered
            || !SchemaFrame.TryRead(data, registered.Schema.Format, out var frame, out var length))
        {
            return null;
        }

        var schema = registered.Schema;
        var message = frame!.MessageIndexes;
        var key = (frame.Id, frame.Guid, string.Join(',', message));
        if (!_codecs.TryGetValue(key, out var codecs))
        {
            codecs = _codecs[key] = (schema.CreateJsonCodec(message), ValuesOf(schema));
        }

        ReadOnlyMemory<byte> body = data.AsMemory(length);
        return new Framed(schema, message, codecs.Json, codecs.Values, DataRules.Of(registered, RuleMode.Read)?.Run(body, message) ?? body);
    }

    private RegisteredSchema? Find(ISchemaRegistry schemas, SchemaFrame frame)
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
            found = SchemaLocation.Wait(frame.Id is { } id ? schemas.GetAsync(id) : schemas.GetAsync(frame.Guid!.Value));
        }
        catch (RegistryException e) when (e.ErrorCode / 100 == 404)
        {
            found = null;
        }

        if (_schemas.Count == MaxSchemas)
        {
            _schemas.Clear();
        }

        return _schemas[(frame.Id, frame.Guid)] = found;
    }

    private sealed record Framed(ParsedSchema Schema, IReadOnlyList<int> Message, IJsonCodec Json, SchemaCodec? Values, ReadOnlyMemory<byte> Data);
}
