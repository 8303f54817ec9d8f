using System.Text;

namespace Milena.Schemas;

/// <summary>A JSON Schema of the drafts 4, 6, 7, 2019-09 or 2020-12.</summary>
internal sealed class JsonSchema : ParsedSchema
{
    private readonly JsonSchemaDocument _document;
    private readonly Lazy<string> _normalizedText;
    private readonly Lazy<JsonSchemaCodec> _codec;

    private JsonSchema(JsonData root, JsonSchemaDocument document)
    {
        _document = document;
        Json = root;
        Name = root.TextOf("title");
        CanonicalText = ToJsonText(root);
        _normalizedText = new Lazy<string>(() => ToJsonText(root, sorted: true));
        _codec = new Lazy<JsonSchemaCodec>(() => new JsonSchemaCodec(JsonRules.Read(document, root)));
    }

    /// <summary>The root of the schema, with references resolved.</summary>
    public JsonSchemaNode Root => _document.Root;

    /// <summary>The schema as it is written.</summary>
    public JsonData Json { get; }

    /// <summary>Resolves the references in <see cref="Json"/>.</summary>
    public JsonSchemaDocument Document => _document;

    public override SchemaFormat Format => SchemaFormat.Json;

    public override string CanonicalText { get; }

    public override string NormalizedText => _normalizedText.Value;

    public override string? Name { get; }

    public static JsonSchema Parse(string text, IReadOnlyList<ReferencedSchema> references, bool isRegistered)
    {
        var root = JsonText.Read(text);
        if (root.Kind is not (JsonKind.Object or JsonKind.Boolean))
        {
            throw new InvalidSchemaException("A JSON Schema is an object, true or false.");
        }

        var referenced = References.SortByDependency(references)
            .Select(reference => (reference.Name, JsonText.Read(SchemaText.CheckLengthAndTrimBom(reference.Text))))
            .ToList();
        return new JsonSchema(root, new JsonSchemaDocument(root, referenced, isStrict: !isRegistered));
    }

    public static string ToJsonText(JsonData json, bool sorted = false)
    {
        var text = new StringBuilder();
        JsonText.Write(text, json, sorted);
        return text.ToString();
    }

    public override IJsonCodec CreateJsonCodec(IReadOnlyList<int>? messageIndexes = null) => _codec.Value;

    public override bool IsData(ReadOnlySpan<byte> data, IReadOnlyList<int>? messageIndexes = null) =>
        _codec.Value.IsData(data);

    /// <summary>A JSON document contains its own member names, so the writer's schema is not needed.</summary>
    private protected override IJsonReader CreateReader(ParsedSchema writer, IReadOnlyList<int>? messageIndexes) =>
        _codec.Value;

    private protected override IReadOnlyList<string> FindProblems(ParsedSchema writer, ReadingCheck check) =>
        new JsonSchemaComparison(check).FindProblems(_document.Root, ((JsonSchema)writer)._document.Root);
}
