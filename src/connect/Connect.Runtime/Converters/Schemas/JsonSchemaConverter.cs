using System.Text.Encodings.Web;
using System.Text.Json;
using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>JSON, with its schema in a registry.</summary>
[Plugin("io.confluent.connect.json.JsonSchemaConverter")]
public sealed class JsonSchemaConverter() : SchemaConverter(
    new ConfigKey(
        DecimalFormat, ConfigType.String, "Whether decimal numbers are written as BASE64 or as NUMERIC. Both are read.")
    {
        Default = "BASE64",
        Importance = ConfigImportance.Low,
        AllowedValues = ["BASE64", "NUMERIC"]
    },
    new ConfigKey(
        OptionalUnlessRequired,
        ConfigType.Boolean,
        "Whether properties that the schema does not require may be missing.")
    {
        Default = "false"
    },
    new ConfigKey(FailInvalid, ConfigType.Boolean, "Whether written data is held against the registered schema.")
    {
        Default = "false",
    })
{
    private const string DecimalFormat = "decimal.format";
    private const string OptionalUnlessRequired = "use.optional.for.nonrequired";
    private const string FailInvalid = "json.fail.invalid.schema";
    private const int MaxDepth = 500;

    private static readonly JsonWriterOptions WriterOptions =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, MaxDepth = MaxDepth, SkipValidation = true };
    private static readonly JsonReaderOptions ReaderOptions = new() { MaxDepth = MaxDepth };

    private ConnectJsonCodec _codec = new(isDecimalNumber: false, replaceNull: true, isConfluent: true);
    private bool _isOptionalUnlessRequired;
    private bool _validatesWrites;

    private protected override SchemaFormat Format => SchemaFormat.Json;

    public override void Start(ConfigValues config, bool isKey)
    {
        base.Start(config, isKey);
        var isDecimalNumber = config.GetString(DecimalFormat).Equals("NUMERIC", StringComparison.OrdinalIgnoreCase);
        _codec = new ConnectJsonCodec(isDecimalNumber, replaceNull: true, isConfluent: true) { Changes = Changes };
        _isOptionalUnlessRequired = config.GetBoolean(OptionalUnlessRequired);
        _validatesWrites = config.GetBoolean(FailInvalid);
    }

    private protected override string Define(Schema schema) => new ConverterJsonSchemaWriter(_codec).Write(schema);

    private protected override WriteData CreateWriter(Schema schema, ParsedSchema target) => (value, destination) =>
    {
        using var json = new Utf8JsonWriter(destination, WriterOptions);
        _codec.Write(json, schema, value);
        json.Flush();
        if (_validatesWrites)
        {
            ValidateAgainstTarget(target, schema, value);
        }
    };

    private protected override DataReader CreateReader(ParsedSchema writer, IReadOnlyList<int> messageIndexes)
    {
        var form = new ConnectForm(ConnectForm.Connect);
        var types = new JsonSchemaTypes(form.Rules)
        {
            IsOptionalUnlessRequired = _isOptionalUnlessRequired,
            ReadDefault = (type, json) => ReadDefault(form.SchemaOf(type), json),
        };
        var schema = form.SchemaOf(types.MapType(((JsonSchema)writer).Root));
        return new DataReader(schema, data =>
        {
            try
            {
                var reader = new Utf8JsonReader(RecordJson.Repair(data), ReaderOptions);
                using var document = JsonDocument.ParseValue(ref reader);
                return _codec.Read(schema, document.RootElement);
            }
            catch (Exception e) when (e is JsonException or InvalidOperationException)
            {
                throw new DataException(e.Message, e);
            }
        });
    }

    /// <returns>
    /// Null if the default matches no branch of a <c>oneOf</c>. JSON Schema allows such a default, so it must not
    /// prevent reading the data.
    /// </returns>
    private object? ReadDefault(Schema schema, JsonElement json)
    {
        try
        {
            return _codec.Read(schema, json);
        }
        catch (DataException) when (schema.Name == JsonSchemaNames.OneOf)
        {
            return null;
        }
    }

    private void ValidateAgainstTarget(ParsedSchema target, Schema schema, object value)
    {
        var text = new System.Buffers.ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(text, WriterOptions);
        _codec.Write(json, schema, value);
        json.Flush();

        // The target's codec validates while it reads; its output is not needed.
        using var discardingWriter = new Utf8JsonWriter(Stream.Null);
        target.CreateJsonCodec().Read(text.WrittenSpan, discardingWriter);
    }
}
