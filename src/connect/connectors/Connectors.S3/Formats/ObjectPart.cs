using System.Globalization;

namespace Milena.Connectors.S3;

/// <summary>
/// A component of the records that is written to separate objects: the values, the keys or the headers.
/// </summary>
/// <param name="Suffix">The text before the file extension, such as <c>.keys</c>.</param>
/// <param name="View">Extracts this component from a record.</param>
/// <param name="IsValue">Whether this part holds the values, and so is omitted for tombstones.</param>
internal sealed record ObjectPart(
    string Suffix, RecordFormat Format, bool IsValue, Func<SinkRecord, SchemaAndValue> View)
{
    private static readonly Schema HeaderSchema =
        Schema.OfStruct(null, new Field("key", Schema.String), new Field("value", Schema.String.Optional()));
    private static readonly Schema HeaderList = Schema.OfArray(HeaderSchema);
    private static readonly Schema HeaderFields = Schema.OfStruct("RecordHeaders", new Field("headers", HeaderList));

    public string Ending => Suffix + Format.Extension;

    /// <exception cref="ConfigException">A setting is wrong.</exception>
    public static IReadOnlyList<ObjectPart> From(ConfigValues config, StoreKind kind, IPluginContext context)
    {
        var valueFormat = CreateFormat(config, kind, FormatConfig.ValuesFormat, context);
        List<ObjectPart> parts = [new("", valueFormat, IsValue: true, GetValue)];
        if (config.GetBoolean(FormatConfig.StoresKeys))
        {
            var format = CreateFormat(config, kind, FormatConfig.KeysFormat, context);
            Func<SinkRecord, SchemaAndValue> view = format.NeedsFields ? WrapKeyInStruct : GetKey;
            parts.Add(new ObjectPart(".keys", format, IsValue: false, view));
        }

        if (config.GetBoolean(FormatConfig.StoresHeaders))
        {
            var format = CreateFormat(config, kind, FormatConfig.HeadersFormat, context);
            Func<SinkRecord, SchemaAndValue> view = format is AvroFormat ? GetHeaders : WrapHeadersInStruct;
            parts.Add(new ObjectPart(".headers", format, IsValue: false, AddBinaryHeaderNotice(view, context)));
        }

        return parts;
    }

    private static RecordFormat CreateFormat(
        ConfigValues config, StoreKind kind, string name, IPluginContext context) =>
        SinkConfig.GetSimpleClassName(config.GetString(name)) switch
        {
            FormatConfig.Avro => new AvroFormat(
                config.GetString(FormatConfig.AvroCodec).ToLowerInvariant(), config.GetBoolean(FormatConfig.MetaData)),
            FormatConfig.Parquet => new ParquetFormat(config.GetString(FormatConfig.ParquetCodec).ToLowerInvariant()),
            FormatConfig.Bytes => new BytesFormat(
                StreamCompression.From(config, kind),
                config.GetString(FormatConfig.BytesExtension),
                BytesFormat.GetSeparator(config),
                context),
            _ => new JsonFormat(
                StreamCompression.From(config, kind),
                config.GetString(FormatConfig.Decimals).Equals("NUMERIC", StringComparison.OrdinalIgnoreCase)),
        };

    /// <summary>Only the sink can report this, because the source cannot tell Base64 from other text.</summary>
    private static Func<SinkRecord, SchemaAndValue> AddBinaryHeaderNotice(
        Func<SinkRecord, SchemaAndValue> view, IPluginContext context)
    {
        var isReported = false;
        return record =>
        {
            if (!isReported && record.Headers.FirstOrDefault(header => header.Value is byte[]) is { } binary)
            {
                isReported = true;
                context.ReportStatus(
                    "headers",
                    $"Headers with bytes, such as '{binary.Name}', are stored as Base64. A source restores that text.");
            }

            return view(record);
        };
    }

    private static SchemaAndValue GetValue(SinkRecord record) => new(record.ValueSchema, record.Value);

    private static SchemaAndValue GetKey(SinkRecord record) => new(record.KeySchema, record.Key);

    private static SchemaAndValue GetHeaders(SinkRecord record) => new(HeaderList, ConvertHeaders(record));

    private static SchemaAndValue WrapKeyInStruct(SinkRecord record)
    {
        if (record.KeySchema is null)
        {
            return new SchemaAndValue(null, new Dictionary<object, object?> { ["key"] = record.Key });
        }

        var schema = Schema.OfStruct("RecordKey", new Field("key", record.KeySchema));
        return new SchemaAndValue(schema, new Struct(schema) { ["key"] = record.Key });
    }

    private static SchemaAndValue WrapHeadersInStruct(SinkRecord record) =>
        new(HeaderFields, new Struct(HeaderFields) { ["headers"] = ConvertHeaders(record) });

    private static IReadOnlyList<object?> ConvertHeaders(SinkRecord record) =>
        [
            .. record.Headers.Select(
                header =>
                    new Struct(HeaderSchema) { ["key"] = header.Name, ["value"] = FormatHeaderValue(header.Value) }),
        ];

    private static string? FormatHeaderValue(object? value) => value switch
    {
        null => null,
        string text => text,
        bool flag => flag ? "true" : "false",
        byte[] bytes => Convert.ToBase64String(bytes),
        DateTime time => time.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture),
        Struct or IReadOnlyDictionary<object, object?> or IReadOnlyList<object?> => new PlainJson().ToText(null, value),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture),
    };
}
