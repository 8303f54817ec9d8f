using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>Protobuf messages, with the schema in a registry.</summary>
[Plugin("io.confluent.connect.protobuf.ProtobufConverter")]
public sealed class ProtobufConverter() : SchemaConverter(
    new ConfigKey(Enhanced, ConfigType.Boolean, "Whether structs are called by the full names of their messages.")
    {
        Default = "false",
    },
    new ConfigKey(
        Optionals,
        ConfigType.Boolean,
        "Whether optional fields are written as such, so that null does not become 0 or an empty text.")
    {
        Default = "false"
    },
    new ConfigKey(
        Wrappers, ConfigType.Boolean,
        "Whether optional fields are written as messages such as google.protobuf.StringValue, and these are read as their values.")
    {
        Default = "false"
    })
{
    private const string Enhanced = "enhanced.protobuf.schema.support";
    private const string Optionals = "optional.for.nullables";
    private const string Wrappers = "wrapper.for.nullables";

    private ProtoOptionals _optionals;
    private bool _isEnhanced;

    private protected override SchemaFormat Format => SchemaFormat.Protobuf;

    private TypeRules Rules => ConnectForm.Connect with
    {
        UsesFullNames = _isEnhanced,
        UnwrapsWrappers = _optionals == ProtoOptionals.Wrapped,
        AllFieldsOptional = _optionals == ProtoOptionals.Unmarked,
    };

    public override void Start(ConfigValues config, bool isKey)
    {
        base.Start(config, isKey);
        _isEnhanced = config.GetBoolean(Enhanced);
        if (config.GetBoolean(Wrappers))
        {
            _optionals = ProtoOptionals.Wrapped;
        }
        else if (config.GetBoolean(Optionals))
        {
            _optionals = ProtoOptionals.Labelled;
        }
        else
        {
            _optionals = ProtoOptionals.Unmarked;
        }
    }

    private protected override string Define(Schema schema) => new ProtobufDefinition(_optionals).Write(schema);

    private protected override WriteData CreateWriter(Schema schema, ParsedSchema target) =>
        CreateWriter(schema, target, Rules);

    private protected override DataReader CreateReader(ParsedSchema writer, IReadOnlyList<int> messageIndexes) =>
        CreateReader(writer, messageIndexes, Rules);
}

/// <summary>How nullable fields are written.</summary>
internal enum ProtoOptionals
{
    /// <summary>Like all other fields: null is read as 0 or an empty string.</summary>
    Unmarked,

    /// <summary>With the word <c>optional</c>.</summary>
    Labelled,

    /// <summary>As a message that holds the value.</summary>
    Wrapped,
}
