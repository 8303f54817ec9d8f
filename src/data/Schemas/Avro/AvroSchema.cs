namespace Milena.Schemas;

/// <summary>An Avro schema, as the Avro specification 1.12 defines it.</summary>
internal sealed class AvroSchema : ParsedSchema
{
    private readonly Lazy<string> _normalizedText;
    private readonly Lazy<AvroJsonCodec> _codec;
    private readonly Lazy<AvroSkipper> _skipper;

    private AvroSchema(AvroType type, IReadOnlyList<string> referenced)
    {
        Type = type;
        CanonicalText = AvroWriter.Write(type, referenced);
        _normalizedText = new Lazy<string>(() => AvroWriter.Write(type, referenced, isNormalized: true));
        _codec = new Lazy<AvroJsonCodec>(() => new AvroJsonCodec(type));
        _skipper = new Lazy<AvroSkipper>(() => AvroSkipper.Of(type));
    }

    public AvroType Type { get; }

    public override SchemaFormat Format => SchemaFormat.Avro;

    public override string CanonicalText { get; }

    public override string NormalizedText => _normalizedText.Value;

    public override string? Name => Type.Kind == AvroKind.Record ? Type.Name!.Full : null;

    /// <remarks>
    /// As in Confluent's registry, the canonical text refers by name only to the main type of a reference. Any other
    /// type that the reference defines is written out.
    /// </remarks>
    public static AvroSchema Parse(string text, IReadOnlyList<ReferencedSchema> references, bool isRegistered)
    {
        var parser = new AvroParser();
        var referencedNames = new List<string>();
        foreach (var reference in References.SortByDependency(references))
        {
            var referencedType = parser.Parse(SchemaText.CheckLengthAndTrimBom(reference.Text), isStrict: false);
            referencedNames.Add(referencedType.BranchName);
        }

        return new AvroSchema(parser.Parse(text, isStrict: !isRegistered), referencedNames);
    }

    public override string TextAs(string? format) => format == "resolved" ? AvroWriter.Write(Type, []) : CanonicalText;

    public override IJsonCodec CreateJsonCodec(IReadOnlyList<int>? messageIndexes = null) => _codec.Value;

    public override bool IsData(ReadOnlySpan<byte> data, IReadOnlyList<int>? messageIndexes = null)
    {
        var decoder = new AvroDecoder(data);
        return _skipper.Value.TrySkip(ref decoder) && decoder.Remaining == 0;
    }

    private protected override IJsonReader CreateReader(ParsedSchema writer, IReadOnlyList<int>? messageIndexes) =>
        new AvroJsonReader(AvroResolver.Resolve(Type, ((AvroSchema)writer).Type));

    private protected override IReadOnlyList<string> FindProblems(ParsedSchema writer, ReadingCheck check) =>
        new AvroResolution(check).FindProblems(Type, ((AvroSchema)writer).Type);
}
