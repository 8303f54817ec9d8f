using System.Collections;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Milena.Schemas;
using Milena.Sql.Formats;
using Milena.Sql.Types;

namespace Milena.Sql.Server.Entities;

/// <summary>Prints data whose schema is in the registry, in the usual notation of its format.</summary>
internal sealed class PrintableSchemas(ISchemaRegistry registry, SchemaFormat format)
{
    private readonly Dictionary<(int?, Guid?, string), SchemaCodec?> _codecs = [];

    /// <returns>Null if the data is in another format, or its schema is not available.</returns>
    public async ValueTask<string?> PrintAsync(ReadOnlyMemory<byte> data, CancellationToken cancellation)
    {
        if (!SchemaFrame.TryRead(data.Span, format, out var frame, out var length))
        {
            return null;
        }

        var key = (frame!.Id, frame.Guid, string.Join(',', frame.MessageIndexes));
        if (!_codecs.TryGetValue(key, out var codec))
        {
            codec = await FindCodecAsync(frame, cancellation);
            _codecs[key] = codec;
        }

        try
        {
            return codec is null ? null : FormatValue(codec.Read(data.Span[length..]), codec.Type);
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private async Task<SchemaCodec?> FindCodecAsync(SchemaFrame frame, CancellationToken cancellation)
    {
        try
        {
            var registered = frame.Id switch
            {
                { } id => await registry.GetAsync(id, cancellation: cancellation),
                null => await registry.GetAsync(frame.Guid!.Value, cancellation),
            };
            return registered.Schema.Format == format
                ? SchemaCodec.Create(registered.Schema, frame.MessageIndexes)
                : null;
        }
        catch (Exception e) when (e is RegistryException or FormatException)
        {
            // Either the first bytes merely resemble a schema ID, or the schema cannot be mapped to SQL types.
            return null;
        }
    }

    private string FormatValue(object? value, SqlType type)
    {
        var text = new StringBuilder();
        if (format == SchemaFormat.Protobuf)
        {
            AppendMessage(text, (object?[]?)value ?? [], (StructType)type);
            return text.ToString().TrimEnd();
        }

        // Avro records are shown with spaces, and JSON in its compact form.
        AppendJson(text, value, type, format == SchemaFormat.Avro ? " " : "");
        return text.ToString();
    }

    private static void AppendJson(StringBuilder text, object? value, SqlType type, string space)
    {
        switch (value)
        {
            case null:
                text.Append("null");
                break;
            case object?[] fields when type is StructType structType:
                AppendList(text, '{', fields.Select((field, index) => (field, index)), '}', space, entry =>
                {
                    text.Append(QuoteAsJson(structType.Fields[entry.index].Name)).Append(':').Append(space);
                    AppendJson(text, entry.field, structType.Fields[entry.index].Type, space);
                });
                break;
            case IDictionary<object, object?> map when type is MapType mapType:
                AppendList(text, '{', map, '}', space, entry =>
                {
                    text.Append(QuoteAsJson(Values.TextOf(entry.Key, mapType.Key))).Append(':').Append(space);
                    AppendJson(text, entry.Value, mapType.Value, space);
                });
                break;
            case IList items when type is ArrayType arrayType && value is not byte[]:
                AppendList(
                    text,
                    '[',
                    items.Cast<object?>(),
                    ']',
                    space,
                    item => AppendJson(text, item, arrayType.Item, space));
                break;
            default:
                var scalar = FormatScalar(value, type);
                // JSON has only finite numbers.
                var needsQuotes = scalar is "NaN" or "Infinity" or "-Infinity";
                text.Append(needsQuotes ? QuoteAsJson(scalar) : scalar);
                break;
        }
    }

    private static void AppendList<T>(
        StringBuilder text, char open, IEnumerable<T> items, char close, string space, Action<T> append)
    {
        text.Append(open);
        var isFirst = true;
        foreach (var item in items)
        {
            if (!isFirst)
            {
                text.Append(',').Append(space);
            }

            isFirst = false;
            append(item);
        }

        text.Append(close);
    }

    /// <summary>
    /// Appends a message in Protobuf's text format, on one line. Fields with default values (zero, false, empty) are
    /// omitted.
    /// </summary>
    private static void AppendMessage(StringBuilder text, object?[] values, StructType type)
    {
        for (var i = 0; i < type.Fields.Count; i++)
        {
            var (name, fieldType) = type.Fields[i];
            switch (values.ElementAtOrDefault(i))
            {
                case IDictionary<object, object?> map when fieldType is MapType entries:
                    foreach (var entry in map)
                    {
                        var entryType = new StructType([("key", entries.Key), ("value", entries.Value)]);
                        text.Append(name).Append(" { ");
                        AppendMessage(text, [entry.Key, entry.Value], entryType);
                        text.Append("} ");
                    }

                    break;
                case IList items when fieldType is ArrayType array:
                    foreach (var item in items)
                    {
                        AppendField(text, name, item, array.Item);
                    }

                    break;
                case null or false or 0 or 0L or 0f or 0d or "" or byte[] { Length: 0 }:
                    break;
                case var value:
                    AppendField(text, name, value, fieldType);
                    break;
            }
        }
    }

    private static void AppendField(StringBuilder text, string name, object? value, SqlType type)
    {
        text.Append(name);
        if (value is object?[] fields && type is StructType structType)
        {
            AppendMessage(text.Append(" { "), fields, structType);
            text.Append("} ");
        }
        else
        {
            text.Append(": ").Append(value is null ? "null" : FormatScalar(value, type)).Append(' ');
        }
    }

    private static string FormatScalar(object value, SqlType type) => value switch
    {
        _ when type is DecimalType => Values.TextOf(value, type),
        string text => QuoteAsJson(text),
        byte[] bytes => QuoteAsJson(Convert.ToBase64String(bytes)),
        bool flag => flag ? "true" : "false",
        double number => Values.TextOf(number),
        float number => SqlJsonCodec.FormatFloat(number),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };

    private static string QuoteAsJson(string text) => JsonSerializer.Serialize(text, EntityJson.Relaxed.String);
}
