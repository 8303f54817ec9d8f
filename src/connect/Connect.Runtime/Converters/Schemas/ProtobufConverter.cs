using System.Buffers;
using Milena.Connect.Api;
using Milena.Schemas;

namespace Milena.Connect.Runtime;

/// <summary>Protobuf messages, with the schema in a registry.</summary>
[Plugin("io.confluent.connect.protobuf.ProtobufConverter")]
public sealed class ProtobufConverter() : SchemaConverter(
    new ConfigKey(Enhanced, ConfigType.Boolean, "Whether structs are called by the full names of their messages.") { Default = "false" },
    new ConfigKey(Optionals, ConfigType.Boolean, "Whether optional fields are written as such, so that null does not become 0 or an empty text.")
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

    public override void Start(ConfigValues config, bool isKey)
    {
        base.Start(config, isKey);
        _isEnhanced = config.GetBoolean(Enhanced);
        _optionals = config.GetBoolean(Wrappers) ? ProtoOptionals.Wrapped
            : config.GetBoolean(Optionals) ? ProtoOptionals.Labelled
            : ProtoOptionals.Unmarked;
    }

    private protected override string Define(Schema schema) => new ProtobufDefinition(_optionals).Write(schema);

    private protected override WriteData CreateWriter(Schema schema, ParsedSchema target)
    {
        var message = PlanOf(target, []);
        return (value, destination) =>
        {
            using var encoder = new ProtoEncoder();
            new ProtoStructWriter(encoder)
                .Write(message, value as Struct ?? throw new DataException($"Protobuf has messages only, and this is {value.GetType().Name}."));
            destination.Write(encoder.Written);
        };
    }

    private protected override DataReader CreateReader(ParsedSchema writer, IReadOnlyList<int> messageIndexes)
    {
        var message = PlanOf(writer, messageIndexes);
        return new DataReader(message.Schema, data => ProtoStructReader.Read(message, message.Schema, data, 0));
    }

    private ProtoMessagePlan PlanOf(ParsedSchema schema, IReadOnlyList<int> messageIndexes) =>
        new ProtoPlans((ProtobufSchema)schema, _optionals, _isEnhanced).Of(((ProtobufSchema)schema).ShapeOf(messageIndexes).Name);
}

/// <summary>How fields are written that may be null.</summary>
internal enum ProtoOptionals
{
    /// <summary>Like all other fields: null is read as 0 or an empty string.</summary>
    Unmarked,

    /// <summary>With the word <c>optional</c>.</summary>
    Labelled,

    /// <summary>As a message that holds the value.</summary>
    Wrapped,
}
