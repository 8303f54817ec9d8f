using System.Text.Json;

namespace Milena.Schemas;

/// <summary>A <c>.proto</c> file, given as text or as its descriptor in base64.</summary>
internal sealed class ProtobufSchema : ParsedSchema
{
    private readonly ProtoFile _file;
    private readonly ProtoTypes _types;
    private readonly ProtoShapes _shapes;
    private readonly Lazy<string> _normalizedText;

    private ProtobufSchema(ProtoFile file, ProtoTypes types)
    {
        _file = file;
        _types = types;
        _shapes = new ProtoShapes(types);
        CanonicalText = ProtoWriter.Write(file);
        _normalizedText = new Lazy<string>(() => ProtoWriter.Write(file, types));
        var firstTypeName = file.Content.Messages.FirstOrDefault()?.Name ?? file.Content.Enums.FirstOrDefault()?.Name;
        Name = firstTypeName == null ? null : ProtoTypes.QualifyName(file.Package, firstTypeName);
    }

    public ProtoShapes Shapes => _shapes;

    /// <summary>The full names of the file's own top-level messages.</summary>
    public IReadOnlyList<string> MessageNames =>
        [.. _file.Content.Messages.Select(message => ProtoTypes.QualifyName(_file.Package, message.Name))];

    public override SchemaFormat Format => SchemaFormat.Protobuf;

    public override string CanonicalText { get; }

    public override string NormalizedText => _normalizedText.Value;

    public override string? Name { get; }

    public static ProtobufSchema Parse(string text, IReadOnlyList<ReferencedSchema> references, bool isRegistered)
    {
        var referenced = References.SortByDependency(references)
            .ToDictionary(
                reference => reference.Name, reference => ParseFile(SchemaText.CheckLengthAndTrimBom(reference.Text)));
        var file = ParseFile(text);
        return new ProtobufSchema(file, new ProtoTypes(file, referenced, isStrict: !isRegistered));
    }

    public override string TextAs(string? format) =>
        format == "serialized" ? ProtoDescriptorWriter.WriteBase64(_file, _types) : CanonicalText;

    public override IJsonCodec CreateJsonCodec(IReadOnlyList<int>? messageIndexes = null) =>
        new ProtoJsonCodec(_shapes, GetMessageShape(messageIndexes));

    public override bool IsData(ReadOnlySpan<byte> data, IReadOnlyList<int>? messageIndexes = null)
    {
        if (FindMessage(messageIndexes) is not { } message)
        {
            return false;
        }

        var shape = _shapes.GetOrCreateShape(message);
        return ProtoChecker.Check(shape, data) switch
        {
            ProtoCompatibility.Complete => true,
            ProtoCompatibility.Incomplete => CanRead(new ProtoJsonReader(_shapes, shape), data),
            _ => false,
        };
    }

    private static bool CanRead(ProtoJsonReader reader, ReadOnlySpan<byte> data)
    {
        using var json = new Utf8JsonWriter(Stream.Null);
        try
        {
            reader.Read(data, json);
            return true;
        }
        catch (FormatException)
        {
            return false;
        }
    }

    /// <summary>
    /// Reads the data directly as this schema's message of the same name, as every Protobuf reader does.
    /// </summary>
    private protected override IJsonReader CreateReader(ParsedSchema writer, IReadOnlyList<int>? messageIndexes)
    {
        var name = ((ProtobufSchema)writer).GetMessageShape(messageIndexes).Name;
        var shape = _shapes.Find(name) ?? throw new FormatException($"The schema has no message '{name}'.");
        return new ProtoJsonReader(_shapes, shape);
    }

    /// <exception cref="FormatException">The file has no such message.</exception>
    public ProtoShape GetMessageShape(IReadOnlyList<int>? messageIndexes)
    {
        if (FindMessage(messageIndexes) is not { } message)
        {
            throw new FormatException(
                $"The schema has no message at the place '{string.Join('/', messageIndexes ?? [])}'.");
        }

        return _shapes.GetOrCreateShape(message);
    }

    /// <summary>The position of a message in the file: the reverse of <see cref="GetMessageShape"/>.</summary>
    /// <param name="name">The full name, including the package and the enclosing messages.</param>
    /// <returns>Null if the file has no message with that name.</returns>
    public IReadOnlyList<int>? FindMessageIndexes(string name)
    {
        var enclosing = _file.Content;
        var scope = _file.Package;
        var indexes = new List<int>();
        while (scope != name)
        {
            var index = enclosing.Messages.FindIndex(
                message => IsSameOrNested(name, ProtoTypes.QualifyName(scope, message.Name)));
            if (index < 0)
            {
                return null;
            }

            indexes.Add(index);
            enclosing = enclosing.Messages[index];
            scope = ProtoTypes.QualifyName(scope, enclosing.Name);
        }

        return indexes.Count > 0 ? indexes : null;
    }

    private static bool IsSameOrNested(string name, string outerName) =>
        $"{name}.".StartsWith($"{outerName}.", StringComparison.Ordinal);

    private ProtoMessage? FindMessage(IReadOnlyList<int>? messageIndexes)
    {
        if (messageIndexes is null or { Count: 0 })
        {
            return _file.Content.Messages.FirstOrDefault();
        }

        var message = _file.Content;
        for (var i = 0; i < messageIndexes.Count; i++)
        {
            var index = messageIndexes[i];
            if ((uint)index >= (uint)message.Messages.Count)
            {
                return null;
            }

            message = message.Messages[index];
        }

        return message;
    }

    private protected override IReadOnlyList<string> FindProblems(ParsedSchema writer, ReadingCheck check)
    {
        var writerSchema = (ProtobufSchema)writer;
        return new ProtoComparison(_file, _types, writerSchema._file, writerSchema._types, check).FindProblems();
    }

    private static ProtoFile ParseFile(string text) => ProtoDescriptors.TryRead(text) ?? ProtoParser.Parse(text);
}
