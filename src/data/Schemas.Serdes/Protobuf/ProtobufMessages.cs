using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Milena.Schemas.Serdes;

/// <summary>
/// Protobuf for classes that protoc generated. The schema of such a class is the file that it was generated from.
/// </summary>
internal sealed class ProtobufMessages<T> : DataFormat<T>
    where T : class, IMessage<T>, new()
{
    /// <summary>The prefix of the files that are built into every registry, and so are not registered.</summary>
    private const string BuiltInFilePrefix = "google/protobuf/";

    private readonly MessageParser<T> _parser = new(static () => new T());
    private readonly ValueSchema _schema;
    private readonly FieldDescriptor[] _fields;

    public ProtobufMessages(SchemaDefinition? schema)
    {
        var message = new T().Descriptor;
        _schema = CreateFileSchema(message.File, message, []).WithOverride(schema);
        _fields = [.. message.Fields.InFieldNumberOrder()];
    }

    public override SchemaFormat Format => SchemaFormat.Protobuf;

    public override bool NeedsWritersSchema => false;

    public override string? RecordName => _schema.Name;

    public override ValueSchema SchemaOf(T value) => _schema;

    public override DataWriter<T> CreateWriter(ParsedSchema schema) =>
        static (value, destination) => value.WriteTo(destination);

    public override DataReader<T> CreateReader(ParsedSchema? writer) => _parser.ParseFrom;

    protected override string? FindUnrelatedType(ParsedSchema writer, IReadOnlyList<int>? messageIndexes)
    {
        var message = (writer as ProtobufSchema)?.FindMessageShape(messageIndexes);
        if (message is null || message.Fields.Length == 0 || _fields.Length == 0)
        {
            return null;
        }

        foreach (var field in _fields)
        {
            // Fields may be renamed, so only their numbers and encodings tell.
            if (message.Find(field.FieldNumber) is { } written && CanRead(field, written))
            {
                return null;
            }
        }

        return message.Name;
    }

    /// <remarks>A list may be packed, which gives it the encoding of a string.</remarks>
    private static bool CanRead(FieldDescriptor field, ProtoFieldShape written) =>
        field.IsRepeated || written.Accepts(GetWireType(field.FieldType));

    private static ProtoWire GetWireType(FieldType type) => type switch
    {
        FieldType.Double or FieldType.Fixed64 or FieldType.SFixed64 => ProtoWire.Fixed64,
        FieldType.Float or FieldType.Fixed32 or FieldType.SFixed32 => ProtoWire.Fixed32,
        FieldType.String or FieldType.Bytes or FieldType.Message => ProtoWire.Length,
        FieldType.Group => ProtoWire.StartGroup,
        _ => ProtoWire.Varint,
    };

    private static ValueSchema CreateFileSchema(
        FileDescriptor file, MessageDescriptor? message, Dictionary<string, ValueSchema> imports)
    {
        var indexes = new Stack<int>();
        for (var enclosing = message; enclosing is not null; enclosing = enclosing.ContainingType)
        {
            indexes.Push(enclosing.Index);
        }

        var importsToRegister = file.Dependencies.Where(
            import => !import.Name.StartsWith(BuiltInFilePrefix, StringComparison.Ordinal)).ToList();
        foreach (var import in importsToRegister.Where(import => !imports.ContainsKey(import.Name)))
        {
            imports[import.Name] = CreateFileSchema(import, message: null, imports);
        }

        var definition = new SchemaDefinition(SchemaFormat.Protobuf, file.SerializedData.ToBase64());
        return new ValueSchema(definition, message?.FullName ?? file.Name, [.. indexes])
        {
            Imports = [.. importsToRegister.Select(import => imports[import.Name])],
        };
    }
}
