namespace Milena.Schemas;

/// <summary>A schema in JSON by the Avro specification 1.12.</summary>
internal sealed class AvroSchema : ParsedSchema
{
    private readonly IReadOnlyList<string> _referenced;
    private readonly Lazy<string> _normalizedText;
    private readonly Lazy<AvroJsonCodec> _codec;
    private readonly Lazy<AvroSkipper> _skipper;

    private AvroSchema(AvroType type, IReadOnlyList<string> referenced)
    {
        Type = type;
        _referenced = referenced;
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

    /// <remarks>A type that a reference defines beside or within its main one is written out, as in Confluent's registry: only that main type counts as known.</remarks>
    public static AvroSchema Parse(string text, IReadOnlyList<ReferencedSchema> references, bool isRegistered)
    {
        var parser = new AvroParser();
        var referenced = References.InOrder(references).Select(reference => parser.Parse(SchemaText.Clean(reference.Text), isStrict: false).BranchName).ToList();
        return new AvroSchema(parser.Parse(text, isStrict: !isRegistered), referenced);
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
