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

    public ProtobufMessages(SchemaDefinition? schema)
    {
        var message = new T().Descriptor;
        _schema = CreateFileSchema(message.File, message, []).WithOverride(schema);
    }

    public override SchemaFormat Format => SchemaFormat.Protobuf;

    public override bool NeedsWritersSchema => false;

    public override string? RecordName => _schema.Name;

    public override ValueSchema SchemaOf(T value) => _schema;

    public override DataWriter<T> CreateWriter(ParsedSchema schema) =>
        static (value, destination) => value.WriteTo(destination);

    public override DataReader<T> CreateReader(ParsedSchema? writer) => _parser.ParseFrom;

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
