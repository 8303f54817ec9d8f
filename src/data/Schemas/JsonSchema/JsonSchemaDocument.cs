using System.Collections.Concurrent;
using System.Globalization;

namespace Milena.Schemas;

/// <summary>
/// A JSON Schema together with the schemas that it refers to. Checks keywords, resolves <c>$ref</c>, and reads each
/// schema's constraints.
/// </summary>
/// <remarks>
/// Handles drafts 4 to 2020-12 together, because a keyword means the same in each draft that has it. The exception is
/// <c>$ref</c>: up to draft 7, the keywords next to it are ignored.
/// </remarks>
internal sealed class JsonSchemaDocument
{
    private const string RootUri = "mem://input/";

    private static readonly string[] TypeNames = ["string", "number", "integer", "boolean", "null", "object", "array"];
    private static readonly string[] SchemaKeywords =
    [
        "additionalProperties", "additionalItems", "unevaluatedItems", "unevaluatedProperties", "propertyNames",
        "not", "if", "then", "else", "contains", "contentSchema",
    ];

    private static readonly string[] SchemaMapKeywords =
        ["properties", "patternProperties", "$defs", "definitions", "dependentSchemas"];
    private static readonly string[] SchemaListKeywords = ["allOf", "anyOf", "oneOf", "prefixItems"];
    private static readonly string[] CountKeywords =
        [
            "maxLength", "minLength", "maxItems", "minItems", "maxProperties", "minProperties", "maxContains",
            "minContains",
        ];

    private static readonly string[] StringKeywords =
        ["$id", "$ref", "$anchor", "$dynamicAnchor", "$dynamicRef", "pattern", "title", "$schema"];

    private static readonly (string Keyword, JsonSchemaKind Kind)[] CombiningKeywords =
        [("allOf", JsonSchemaKind.AllOf), ("anyOf", JsonSchemaKind.AnyOf), ("oneOf", JsonSchemaKind.OneOf)];

    private static readonly (JsonSchemaKind Kind, string[] Keywords)[] KeywordsByImpliedType =
    [
        (JsonSchemaKind.String, ["minLength", "maxLength", "pattern"]),
        (JsonSchemaKind.Number, ["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"]),
        (JsonSchemaKind.Array,
            [
                "items", "prefixItems", "additionalItems", "minItems", "maxItems", "uniqueItems", "contains",
                "unevaluatedItems",
            ]),
        (JsonSchemaKind.Object,
            ["properties", "required", "minProperties", "maxProperties", "dependencies", "patternProperties", "additionalProperties", "propertyNames",
             "dependentRequired", "dependentSchemas", "unevaluatedProperties"]),
    ];

    private readonly Dictionary<string, JsonData> _schemasByUri = [];
    private readonly Dictionary<JsonData, string> _baseUris = new(ReferenceEqualityComparer.Instance);
    private readonly ConcurrentDictionary<JsonData, JsonSchemaNode> _nodes = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<JsonData, JsonData> _targets = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<JsonData, JsonData> _dynamicTargets = new(ReferenceEqualityComparer.Instance);

    // The schemas whose references are not resolved yet. A queue, because resolving a reference may find more such
    // schemas.
    private readonly Queue<JsonData> _unresolved = [];
    private readonly bool _isStrict;
    private readonly bool _ignoresRefSiblings;

    public JsonSchemaDocument(JsonData root, IEnumerable<(string Name, JsonData Schema)> references, bool isStrict)
    {
        var draft = root.TextOf("$schema") ?? "";
        var isAfterDraft7 = draft.Contains("2019-09", StringComparison.Ordinal)
            || draft.Contains("2020-12", StringComparison.Ordinal);
        _ignoresRefSiblings = !isAfterDraft7;
        foreach (var (name, schema) in references)
        {
            var uri = ToAbsoluteUri(RootUri, name);
            _schemasByUri.TryAdd(name, schema);
            _schemasByUri.TryAdd(uri, schema);
            VisitSchema(schema, uri, "");
        }

        // Set only now, so that the referenced schemas above are read leniently.
        _isStrict = isStrict;
        _schemasByUri[RootUri] = root;
        VisitSchema(root, RootUri, "");
        while (_unresolved.TryDequeue(out var schema))
        {
            FollowReference(schema);
            FollowDynamicReference(schema);
        }

        Root = GetOrCreateNode(root);
    }

    public JsonSchemaNode Root { get; }

    /// <summary>Whether the keywords next to a <c>$ref</c> are ignored.</summary>
    public bool IgnoresRefSiblings => _ignoresRefSiblings;

    /// <summary>The target of a schema's <c>$ref</c>; null if it has no <c>$ref</c>.</summary>
    public JsonData? FindReferenceTarget(JsonData schema) => _targets.GetValueOrDefault(schema);

    /// <summary>
    /// The target of a schema's <c>$dynamicRef</c> or <c>$recursiveRef</c>. It is resolved statically, to the anchor in
    /// the schema itself.
    /// </summary>
    public JsonData? FindDynamicTarget(JsonData schema) => _dynamicTargets.GetValueOrDefault(schema);

    public JsonSchemaNode GetOrCreateNode(JsonData schema) => _nodes.GetOrAdd(schema, CreateNode);

    private static string ToAbsoluteUri(string baseUri, string reference)
    {
        if (Uri.TryCreate(baseUri, UriKind.Absolute, out var parsedBase)
            && Uri.TryCreate(parsedBase, reference, out var uri))
        {
            return uri.AbsoluteUri;
        }

        return reference;
    }

    /// <summary>
    /// Collects the identifiers of a schema and its subschemas, and checks that the values of keywords have the right
    /// form.
    /// </summary>
    private void VisitSchema(JsonData schema, string baseUri, string path)
    {
        if (schema.Kind != JsonKind.Object)
        {
            RequireIfStrict(schema.Kind == JsonKind.Boolean, path, "is no schema: neither an object nor true or false");
            return;
        }

        baseUri = RegisterId(schema, baseUri);
        _baseUris[schema] = baseUri;
        if (schema.TextOf("$ref") != null || GetDynamicReference(schema) != null)
        {
            _unresolved.Enqueue(schema);
        }

        foreach (var anchor in new[] { schema.TextOf("$anchor"), schema.TextOf("$dynamicAnchor") })
        {
            _schemasByUri.TryAdd($"{baseUri}#{anchor}", schema);
        }

        foreach (var (keyword, value) in schema.Members)
        {
            var keywordPath = $"{path}/{keyword}";
            var isSingleItemsSchema = keyword == "items" && value.Kind != JsonKind.Array;
            if (SchemaKeywords.Contains(keyword) || isSingleItemsSchema)
            {
                VisitSchema(value, baseUri, keywordPath);
            }
            else if (SchemaListKeywords.Contains(keyword) || keyword == "items")
            {
                var hasEnoughItems = value.Items.Count > 0 || keyword == "items";
                RequireIfStrict(value.Kind == JsonKind.Array && hasEnoughItems, keywordPath, "is no list of schemas");
                for (var i = 0; i < value.Items.Count; i++)
                {
                    VisitSchema(value.Items[i], baseUri, $"{keywordPath}/{i.ToString(CultureInfo.InvariantCulture)}");
                }
            }
            else if (SchemaMapKeywords.Contains(keyword) || keyword == "dependencies")
            {
                RequireIfStrict(value.Kind == JsonKind.Object, keywordPath, "is no object of schemas");
                foreach (var (name, member) in value.Members)
                {
                    var isListOfNames = keyword == "dependencies" && member.Kind == JsonKind.Array;
                    if (!isListOfNames)
                    {
                        VisitSchema(member, baseUri, $"{keywordPath}/{name}");
                    }
                }
            }
            else
            {
                CheckKeywordValue(keyword, value, keywordPath);
            }
        }
    }

    /// <returns>The base URI within the schema.</returns>
    private string RegisterId(JsonData schema, string outerBaseUri)
    {
        // Draft 4 uses "id" instead of "$id". A property that is named "id" is not mistaken for it, because its value
        // is not a string.
        var id = schema.TextOf("$id") ?? schema.TextOf("id");
        var isHiddenByReference = _ignoresRefSiblings && schema["$ref"] != null;
        if (id == null || isHiddenByReference)
        {
            return outerBaseUri;
        }

        var uri = ToAbsoluteUri(outerBaseUri, id);
        var uriWithoutFragment = uri.Split('#')[0];
        _schemasByUri.TryAdd(uri.TrimEnd('#'), schema);
        _schemasByUri.TryAdd(uriWithoutFragment, schema);
        return uriWithoutFragment;
    }

    private void CheckKeywordValue(string keyword, JsonData value, string path)
    {
        if (keyword == "type")
        {
            var names = value.Kind == JsonKind.Array ? value.Items : [value];
            var areAllTypeNames = names.All(name => name.Kind == JsonKind.Text && TypeNames.Contains(name.Text));
            RequireIfStrict(names.Count > 0 && areAllTypeNames, path, "names no type of JSON Schema");
        }
        else if (CountKeywords.Contains(keyword))
        {
            RequireIfStrict(ReadNumber(value) >= 0, path, "is no count");
        }
        else if (keyword is "maximum" or "minimum")
        {
            RequireIfStrict(value.Kind == JsonKind.Number, path, "is no number");
        }
        else if (keyword == "multipleOf")
        {
            RequireIfStrict(ReadNumber(value) > 0, path, "is no number above 0");
        }
        else if (StringKeywords.Contains(keyword))
        {
            RequireIfStrict(value.Kind == JsonKind.Text, path, "is no string");
        }
        else if (keyword == "enum")
        {
            RequireIfStrict(value.Kind == JsonKind.Array, path, "is no array");
        }
        else if (keyword == "required")
        {
            var isListOfNames = value.Kind == JsonKind.Array && value.Items.All(name => name.Kind == JsonKind.Text);
            RequireIfStrict(value.Kind == JsonKind.Boolean || isListOfNames, path, "is no array of strings");
        }
    }

    public static double? ReadNumber(JsonData? value) =>
        value is { Kind: JsonKind.Number } ? double.Parse(value.Text, CultureInfo.InvariantCulture) : null;

    private void RequireIfStrict(bool isValid, string path, string reason)
    {
        if (!isValid && _isStrict)
        {
            throw new InvalidSchemaException($"#{path} {reason}.");
        }
    }

    /// <summary>Follows a chain of references to the first schema that is not just a reference.</summary>
    private void FollowReference(JsonData schema)
    {
        var chain = new HashSet<JsonData>(ReferenceEqualityComparer.Instance);
        var target = schema;
        while (target.TextOf("$ref") is { } reference)
        {
            if (target != schema && !IsOnlyReference(target))
            {
                break;
            }

            if (!chain.Add(target))
            {
                throw new InvalidSchemaException($"The reference '{reference}' leads to itself.");
            }

            target = _targets.GetValueOrDefault(target) ?? ResolveReference(reference, _baseUris[target]);
        }

        foreach (var link in chain)
        {
            _targets[link] = target;
        }
    }

    /// <summary>Whether <c>$ref</c> is the schema's only keyword, or the draft ignores the other keywords.</summary>
    private bool IsOnlyReference(JsonData schema) => _ignoresRefSiblings || schema.Members.Count == 1;

    private static string? GetDynamicReference(JsonData schema) =>
        schema.TextOf("$dynamicRef") ?? schema.TextOf("$recursiveRef");

    private void FollowDynamicReference(JsonData schema)
    {
        if (GetDynamicReference(schema) is { } reference)
        {
            // Registries accept a dynamic reference that has no target. Such a reference accepts every value.
            _dynamicTargets[schema] = ResolveReferenceOrNull(reference, _baseUris[schema]) ?? JsonData.True;
        }
    }

    private JsonData ResolveReference(string reference, string baseUri) =>
        ResolveReferenceOrNull(reference, baseUri)
        ?? throw new InvalidSchemaException($"The reference '{reference}' leads nowhere.");

    private JsonData? ResolveReferenceOrNull(string reference, string baseUri)
    {
        // The meta-schemas of json-schema.org are not among the references. They accept almost everything, so treat
        // them as the schema true.
        if (reference.StartsWith("http://json-schema.org/", StringComparison.Ordinal)
            || reference.StartsWith("https://json-schema.org/", StringComparison.Ordinal))
        {
            return JsonData.True;
        }

        var parts = reference.Split('#', 2);
        var uri = parts[0].Length == 0 ? baseUri : ToAbsoluteUri(baseUri, parts[0]);
        var resource = _schemasByUri.GetValueOrDefault(uri) ?? _schemasByUri.GetValueOrDefault(parts[0])
            ?? _schemasByUri.GetValueOrDefault(parts[0].Replace("./", "", StringComparison.Ordinal));
        if (resource == null)
        {
            return null;
        }

        var fragment = parts.Length == 1 ? "" : Uri.UnescapeDataString(parts[1]);
        var target = fragment switch
        {
            "" => resource,
            ['/', ..] => FollowJsonPointer(resource, fragment),
            _ => _schemasByUri.GetValueOrDefault($"{uri}#{fragment}"),
        };
        if (target?.Kind == JsonKind.Object && !_baseUris.ContainsKey(target))
        {
            // The target was not visited as a schema yet, for example because it is under a keyword of another
            // specification.
            VisitSchema(target, _baseUris.GetValueOrDefault(resource, uri), fragment);
        }

        return target;
    }

    private static JsonData? FollowJsonPointer(JsonData resource, string pointer)
    {
        var current = resource;
        foreach (var escaped in pointer[1..].Split('/'))
        {
            var segment = escaped
                .Replace("~1", "/", StringComparison.Ordinal)
                .Replace("~0", "~", StringComparison.Ordinal);
            current = FindChild(current, segment, isRoot: current == resource);
            if (current == null)
            {
                return null;
            }
        }

        return current;
    }

    private static JsonData? FindChild(JsonData parent, string segment, bool isRoot)
    {
        if (parent.Kind == JsonKind.Array)
        {
            var isIndex = int.TryParse(segment, NumberStyles.None, CultureInfo.InvariantCulture, out var index);
            return isIndex ? parent.Items.ElementAtOrDefault(index) : null;
        }

        if (parent[segment] is { } member)
        {
            return member;
        }

        // "$defs" and "definitions" are interchangeable in every draft.
        return segment switch
        {
            "$defs" when isRoot => parent["definitions"],
            "definitions" when isRoot => parent["$defs"],
            _ => null,
        };
    }

    private JsonSchemaNode CreateNode(JsonData schema)
    {
        if (schema.Kind != JsonKind.Object)
        {
            var kind = schema.IsFalse ? JsonSchemaKind.Nothing : JsonSchemaKind.Any;
            return new JsonSchemaNode(this, kind, schema);
        }

        var constraints = new List<JsonSchemaNode>();
        if (schema.TextOf("$ref") != null)
        {
            var target = _targets[schema];
            if (IsOnlyReference(schema))
            {
                return GetOrCreateNode(target);
            }

            constraints.Add(
                new JsonSchemaNode(this, JsonSchemaKind.AllOf, schema, parts: () => [GetOrCreateNode(target)]));
        }

        AddKeywordConstraints(schema, constraints);
        AddTypeConstraints(schema, constraints);
        return constraints switch
        {
            [] => new JsonSchemaNode(this, JsonSchemaKind.Any, schema),
            [var only] => only,
            _ => new JsonSchemaNode(this, JsonSchemaKind.AllOf, schema, parts: () => constraints),
        };
    }

    private void AddKeywordConstraints(JsonData schema, List<JsonSchemaNode> constraints)
    {
        foreach (var (keyword, kind) in CombiningKeywords)
        {
            if (schema[keyword] is { Kind: JsonKind.Array } list)
            {
                constraints.Add(
                    new JsonSchemaNode(this, kind, schema, parts: () => [.. list.Items.Select(GetOrCreateNode)]));
            }
        }

        if (schema["enum"] is { Kind: JsonKind.Array })
        {
            constraints.Add(new JsonSchemaNode(this, JsonSchemaKind.Enum, schema));
        }

        if (schema["const"] != null)
        {
            constraints.Add(new JsonSchemaNode(this, JsonSchemaKind.Const, schema));
        }

        if (schema["not"] is { } rejected)
        {
            constraints.Add(
                new JsonSchemaNode(this, JsonSchemaKind.Not, schema, parts: () => [GetOrCreateNode(rejected)]));
        }

        if (schema["if"] != null)
        {
            constraints.Add(new JsonSchemaNode(this, JsonSchemaKind.Conditional, schema));
        }
    }

    private void AddTypeConstraints(JsonData schema, List<JsonSchemaNode> constraints)
    {
        if (schema["type"] is { Kind: JsonKind.Array } types)
        {
            constraints.Add(new JsonSchemaNode(
                this,
                JsonSchemaKind.AnyOf,
                schema,
                parts: () => [.. types.Items.Select(type => CreateTypeNode(type.Text, schema))]));
        }
        else if (schema.TextOf("type") is { } type)
        {
            constraints.Add(CreateTypeNode(type, schema));
        }
        else
        {
            // Without "type", each keyword implies the type that it applies to.
            var impliedTypes = KeywordsByImpliedType.Where(implied => implied.Keywords.Any(schema.Members.ContainsKey));
            constraints.AddRange(impliedTypes.Select(implied => new JsonSchemaNode(this, implied.Kind, schema)));
        }
    }

    private JsonSchemaNode CreateTypeNode(string type, JsonData schema)
    {
        if (type == "integer")
        {
            return new JsonSchemaNode(this, JsonSchemaKind.Number, schema, isInteger: true);
        }

        var kind = TypeNames.Contains(type) ? Enum.Parse<JsonSchemaKind>(type, ignoreCase: true) : JsonSchemaKind.Any;
        return new JsonSchemaNode(this, kind, schema);
    }
}
