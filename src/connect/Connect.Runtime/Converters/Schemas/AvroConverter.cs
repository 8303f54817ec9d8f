using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>Avro's binary encoding, with the schema in a registry.</summary>
[Plugin("io.confluent.connect.avro.AvroConverter")]
public sealed class AvroConverter() : SchemaConverter(
    new ConfigKey(
        Enhanced,
        ConfigType.Boolean,
        "Whether texts that were enums become enums again, and fields of unions are called by full names.")
    {
        Default = "false"
    },
    new ConfigKey(
        MetaData,
        ConfigType.Boolean,
        "Whether names, versions and parameters of Connect's schemas stand in the registered ones.")
    {
        Default = "true",
        Importance = ConfigImportance.Low
    },
    new ConfigKey(KeepNulls, ConfigType.Boolean, "Whether null stays null in an optional field that has a default.")
    {
        Default = "false",
    })
{
    private const string Enhanced = "enhanced.avro.schema.support";
    private const string MetaData = "connect.meta.data";
    private const string KeepNulls = "ignore.default.for.nullables";

    private bool _isEnhanced;
    private bool _hasMetaData;
    private bool _keepsNulls;

    private protected override SchemaFormat Format => SchemaFormat.Avro;

    private TypeRules Rules => ConnectForm.Connect with { UsesFullNames = _isEnhanced, KeepsNulls = _keepsNulls };

    public override void Start(ConfigValues config, bool isKey)
    {
        base.Start(config, isKey);
        _isEnhanced = config.GetBoolean(Enhanced);
        _hasMetaData = config.GetBoolean(MetaData);
        _keepsNulls = config.GetBoolean(KeepNulls);
    }

    private protected override string Define(Schema schema) =>
        new ConverterAvroSchemaWriter(_isEnhanced, _hasMetaData).Write(schema);

    private protected override WriteData CreateWriter(Schema schema, ParsedSchema target) =>
        CreateWriter(schema, target, Rules);

    private protected override DataReader CreateReader(ParsedSchema writer, IReadOnlyList<int> messageIndexes) =>
        CreateReader(writer, messageIndexes, Rules);
}
