using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using BitFaster.Caching.Lru;
using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>JSON as Kafka's workers write it: with its schema (<c>{"schema": …, "payload": …}</c>), or plain.</summary>
[Plugin("org.apache.kafka.connect.json.JsonConverter")]
public sealed class JsonConverter : PlainConverter, IChangesValues
{
    private const string WithSchemas = "schemas.enable";
    private const string CacheSize = "schemas.cache.size";
    private const string DecimalFormat = "decimal.format";
    private const string ReplaceNull = "replace.null.with.default";
    private const string SchemaContent = "schema.content";

    /// <summary>The smallest capacity that the cache accepts.</summary>
    internal const int MinCacheSize = 3;
    private const string SchemaProperty = "schema";
    private const string PayloadProperty = "payload";
    private const string SchemaGroup = "Schemas";
    private const string SerializationGroup = "Serialization";

    /// <summary>Limits the nesting of values, to prevent a stack overflow.</summary>
    private const int MaxDepth = 500;

    /// <summary>A larger buffer is not reused, so that one large value does not hold memory.</summary>
    private const int MaxReusedBytes = 1 << 16;

    private static readonly JsonDocumentOptions ReaderOptions = new() { MaxDepth = MaxDepth };
    private static readonly JsonWriterOptions WriterOptions =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, MaxDepth = MaxDepth, SkipValidation = true };

    /// <summary>
    /// A per-thread writer, reused to avoid allocations for each value. The field is null while the writer is in use,
    /// so that a nested call, which writes the value's schema, creates its own writer.
    /// </summary>
    [ThreadStatic]
    private static (ArrayBufferWriter<byte> Buffer, Utf8JsonWriter Json)? _writer;

    private ConnectJsonCodec _codec = new(isDecimalNumber: false, replaceNull: true);
    private ConcurrentLru<Schema, byte[]> _serializedSchemas = new(MinCacheSize);
    private ConcurrentLru<string, Schema?> _parsedSchemas = new(MinCacheSize);
    private bool _withSchemas = true;
    private bool _isKey;
    private Schema? _fixedSchema;
    private ValueChanges? _changes;

    ValueChanges? IChangesValues.Changes
    {
        set => _changes = value;
    }

    public override ConfigDefinition Config { get; } =
    [
        new(WithSchemas, ConfigType.Boolean, "Whether each value is written with its schema, and read with it.")
        {
            Default = "true", Importance = ConfigImportance.High, Group = SchemaGroup, DisplayName = "Enable Schemas"
        },
        new(CacheSize, ConfigType.Int, "How many schemas are remembered.")
        {
            Default = "1000",
            Importance = ConfigImportance.High,
            Group = SchemaGroup,
            DisplayName = "Schema Cache Size",
            FindProblem = value => (int)value < 1 ? "Write a number of at least 1" : null
        },
        new(SchemaContent, ConfigType.String, "The schema of all values that are read, as JSON. Without it, it is read from each.")
        {
            Group = SchemaGroup, DisplayName = "Schema Content"
        },
        new(DecimalFormat, ConfigType.String, "Whether decimal numbers are written as BASE64 or as NUMERIC. Both are read.")
        {
            Default = "BASE64",
            Importance = ConfigImportance.Low,
            Group = SerializationGroup,
            DisplayName = "Decimal Format",
            AllowedValues = ["BASE64", "NUMERIC"],
        },
        new(ReplaceNull, ConfigType.Boolean, "Whether the default of a field is written in place of null.")
        {
            Default = "true",
            Importance = ConfigImportance.Low,
            Group = SchemaGroup,
            DisplayName = "Replace null with default"
        },
    ];

    public override void Start(ConfigValues config, bool isKey)
    {
        _isKey = isKey;
        _withSchemas = config.GetBoolean(WithSchemas);
        var cacheSize = Math.Max(MinCacheSize, config.GetInt(CacheSize));
        _serializedSchemas = new ConcurrentLru<Schema, byte[]>(cacheSize);
        _parsedSchemas = new ConcurrentLru<string, Schema?>(cacheSize);
        var isDecimalNumber = config.GetString(DecimalFormat).Equals("NUMERIC", StringComparison.OrdinalIgnoreCase);
        _codec = new ConnectJsonCodec(isDecimalNumber, config.GetBoolean(ReplaceNull)) { Changes = _changes };
        if (config.Find(SchemaContent) is { Length: > 0 } content)
        {
            try
            {
                _fixedSchema = ReadSchema(content);
            }
            catch (Exception e) when (e is JsonException or DataException)
            {
                throw new ConfigException(SchemaContent, content, e.Message);
            }
        }
    }

    internal override byte[]? Write(SchemaAndValue data)
    {
        if (data is { Schema: null, Value: null })
        {
            return null;
        }

        if (!_withSchemas)
        {
            return WriteJson(json => _codec.Write(json, data.Schema, data.Value));
        }

        return WriteJson(json => WriteEnvelope(json, data));
    }

    internal override SchemaAndValue Read(byte[]? bytes)
    {
        if (bytes is null)
        {
            return default;
        }

        try
        {
            using var document = JsonDocument.Parse(RecordJson.Repair(bytes), ReaderOptions);
            var root = document.RootElement;
            if (!_withSchemas)
            {
                return new SchemaAndValue(Schema: null, _codec.Read(schema: null, root));
            }

            if (_fixedSchema is not null)
            {
                return new SchemaAndValue(_fixedSchema, _codec.Read(_fixedSchema, root));
            }

            var hasTwoProperties = root.ValueKind == JsonValueKind.Object && root.GetPropertyCount() == 2;
            if (!hasTwoProperties
                || !root.TryGetProperty(SchemaProperty, out var schemaJson)
                || !root.TryGetProperty(PayloadProperty, out var payload))
            {
                throw new DataException(
                    "With schemas.enable=true, a record is a JSON object of exactly \"schema\" and \"payload\", and this one is not. To read plain "
                        + "JSON, give the converter schemas.enable=false.");
            }

            var schema = _parsedSchemas.GetOrAdd(schemaJson.GetRawText(), ReadSchema);
            return new SchemaAndValue(schema, _codec.Read(schema, payload));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            var fix = _isKey
                ? " For keys that are plain text, set key.converter=org.apache.kafka.connect.storage.StringConverter."
                : "";
            throw new DataException($"The bytes are not JSON: {e.Message}{fix}", e);
        }
    }

    private static byte[] WriteJson(Action<Utf8JsonWriter> write)
    {
        if (_writer is not { } writer)
        {
            var buffer = new ArrayBufferWriter<byte>();
            writer = (buffer, new Utf8JsonWriter(buffer, WriterOptions));
        }

        _writer = null;
        write(writer.Json);
        writer.Json.Flush();
        var bytes = writer.Buffer.WrittenSpan.ToArray();
        if (writer.Buffer.Capacity <= MaxReusedBytes)
        {
            writer.Buffer.ResetWrittenCount();
            writer.Json.Reset();
            _writer = writer;
        }

        return bytes;
    }

    private void WriteEnvelope(Utf8JsonWriter json, SchemaAndValue data)
    {
        json.WriteStartObject();
        json.WritePropertyName(SchemaProperty);
        if (data.Schema is { } schema)
        {
            json.WriteRawValue(_serializedSchemas.GetOrAdd(schema, SerializeSchema), skipInputValidation: true);
        }
        else
        {
            json.WriteNullValue();
        }

        json.WritePropertyName(PayloadProperty);
        _codec.Write(json, data.Schema, data.Value);
        json.WriteEndObject();
    }

    private byte[] SerializeSchema(Schema schema) => WriteJson(json => JsonSchemas.Write(json, schema, _codec));

    private Schema? ReadSchema(string text)
    {
        using var document = JsonDocument.Parse(text, ReaderOptions);
        return JsonSchemas.Read(document.RootElement, _codec);
    }
}

/// <summary>The JSON converter for header values.</summary>
[Plugin("org.apache.kafka.connect.json.JsonConverter")]
public sealed class JsonHeaderConverter() : PlainHeaderConverter(new JsonConverter());
