namespace Milena.Connectors.S3;

/// <summary>Settings for the format of the objects.</summary>
internal static class FormatConfig
{
    public const string ValuesFormat = "format.class";
    public const string StoresKeys = "store.kafka.keys";
    public const string KeysFormat = "keys.format.class";
    public const string StoresHeaders = "store.kafka.headers";
    public const string HeadersFormat = "headers.format.class";
    public const string Decimals = "json.decimal.format";
    public const string BytesExtension = "format.bytearray.extension";
    public const string BytesSeparator = "format.bytearray.separator";

    public const string AvroCodec = "avro.codec";
    public const string ParquetCodec = "parquet.codec";
    public const string MetaData = "connect.meta.data";

    public const string Json = "JsonFormat";
    public const string Avro = "AvroFormat";
    public const string Parquet = "ParquetFormat";
    public const string Bytes = "ByteArrayFormat";

    private const string Group = "Format";

    public static IEnumerable<ConfigKey> Keys(StoreKind kind) =>
    [
        new(ValuesFormat, ConfigType.Class, "The format of objects.")
        {
            Default = $"{kind.Package}.format.json.{Json}", Importance = ConfigImportance.High, Group = Group,
            FindProblem = SinkConfig.OneOf(Json, Avro, Parquet, Bytes)
        },
        new(StoresKeys, ConfigType.Boolean, "Write the keys of records into objects of their own, beside the values.")
        {
            Default = "false", Importance = ConfigImportance.Low, Group = Group
        },
        new(KeysFormat, ConfigType.Class, "The format of keys.")
        {
            Default = $"{kind.Package}.format.avro.{Avro}", Importance = ConfigImportance.Low, Group = Group,
            FindProblem = SinkConfig.OneOf(Json, Avro, Parquet, Bytes)
        },
        new(StoresHeaders, ConfigType.Boolean, "Write the headers of records into objects of their own, beside the values.")
        {
            Default = "false", Importance = ConfigImportance.Low, Group = Group
        },
        new(HeadersFormat, ConfigType.Class, "The format of headers.")
        {
            Default = $"{kind.Package}.format.avro.{Avro}", Importance = ConfigImportance.Low, Group = Group,
            FindProblem = SinkConfig.OneOf(Json, Avro, Parquet)
        },
        new(kind.Compression, ConfigType.String, "gzip compresses whole objects, in the formats JSON and bytes.")
        {
            Default = "none", Importance = ConfigImportance.Low, Group = Group, AllowedValues = ["none", "gzip"]
        },
        new(kind.CompressionLevel, ConfigType.Int, "From 0 to 9; -1 for the usual one.")
        {
            Default = "-1", Importance = ConfigImportance.Low, Group = Group,
            FindProblem = value => (int)value is >= -1 and <= 9 ? null : "It must be from -1 to 9"
        },
        new(Decimals, ConfigType.String, "Decimals in JSON: BASE64 of their bytes, or NUMERIC.")
        {
            Default = "BASE64", Group = Group, AllowedValues = ["BASE64", "NUMERIC"]
        },
        new(BytesExtension, ConfigType.String, "How the names of objects with bytes end.")
        {
            Default = ".bin", Importance = ConfigImportance.Low, Group = Group
        },
        new(BytesSeparator, ConfigType.String, "What stands behind each record in objects with bytes. Left out, a new line.")
        {
            Importance = ConfigImportance.Low, Group = Group
        },
        new(AvroCodec, ConfigType.String, "The compression within Avro's objects.")
        {
            Default = "null",
            Importance = ConfigImportance.Low,
            Group = Group,
            AllowedValues = ["null", "deflate", "snappy"]
        },
        new(ParquetCodec, ConfigType.String, "The compression within Parquet's objects.")
        {
            Default = "snappy",
            Importance = ConfigImportance.Low,
            Group = Group,
            AllowedValues = [.. ParquetFormat.Codecs.Keys]
        },
        new(MetaData, ConfigType.Boolean, "Whether names and versions of Connect's types stand in Avro's schemas.")
        {
            Default = "true", Importance = ConfigImportance.Low, Group = Group
        },
    ];
}
