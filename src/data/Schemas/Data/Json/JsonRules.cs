using System.Text.Json;

namespace Milena.Schemas;

/// <summary>Reads the keywords of a JSON Schema of any draft, and follows its references.</summary>
internal sealed class JsonRules(JsonSchemaDocument document)
{
    private readonly Dictionary<JsonData, JsonRule> _rules = new(ReferenceEqualityComparer.Instance);

    // A queue instead of recursion, because definitions that refer to each other can form a long chain.
    private readonly Queue<(JsonData Schema, JsonRule Rule)> _unread = [];

    public static JsonRule Read(JsonSchemaDocument document, JsonData root)
    {
        var rules = new JsonRules(document);
        var rootRule = rules.Of(root);
        while (rules._unread.TryDequeue(out var next))
        {
            rules.ReadKeywords(next.Schema, next.Rule);
        }

        return rootRule;
    }

    private JsonRule Of(JsonData schema)
    {
        if (!_rules.TryGetValue(schema, out var rule))
        {
            rule = new JsonRule();
            _rules[schema] = rule;
            _unread.Enqueue((schema, rule));
        }

        return rule;
    }

    private void ReadKeywords(JsonData schema, JsonRule rule)
    {
        rule.IsNothing = schema.IsFalse;
        var target = document.TargetOf(schema);
        if (target != null && document.HidesSiblings)
        {
            rule.AllOf = [Of(target)];
            return;
        }

        ReadCombiningKeywords(schema, target, rule);
        ReadTypeKeywords(schema, rule);
        ReadNumbers(schema, rule);
        ReadStringKeywords(schema, rule);
        ReadItems(schema, rule);
        ReadProperties(schema, rule);
    }

    private void ReadCombiningKeywords(JsonData schema, JsonData? referenceTarget, JsonRule rule)
    {
        var allOf = ListOf(schema["allOf"]).ToList();
        if (referenceTarget != null)
        {
            allOf.Add(Of(referenceTarget));
        }

        if (document.DynamicTargetOf(schema) is { } dynamicTarget)
        {
            allOf.Add(Of(dynamicTarget));
        }

        rule.AllOf = [.. allOf];
        rule.AnyOf = ListOf(schema["anyOf"]);
        rule.OneOf = ListOf(schema["oneOf"]);
        rule.Not = One(schema["not"]);
        rule.If = One(schema["if"]);
        rule.Then = One(schema["then"]);
        rule.Else = One(schema["else"]);
    }

    private static void ReadTypeKeywords(JsonData schema, JsonRule rule)
    {
        rule.Types = ParseTypes(schema["type"] ?? JsonData.Null);
        if (rule.Types == JsonTypes.Number && schema.TextOf("connect.type") == "bytes")
        {
            // Confluent's converter declares Connect's decimals as numbers, but by default writes their bytes as Base64 strings.
            rule.Types |= JsonTypes.String;
        }

        if (schema["enum"] is { Kind: JsonKind.Array } values)
        {
            rule.Enum = [.. values.Items.Select(KeyOf)];
        }

        if (schema["const"] is { } value)
        {
            rule.Const = KeyOf(value);
        }
    }

    private static JsonTypes ParseTypes(JsonData nameOrNames)
    {
        var names = nameOrNames.Kind == JsonKind.Array ? nameOrNames.Items : [nameOrNames];
        var types = JsonTypes.None;
        foreach (var name in names)
        {
            if (name.Kind == JsonKind.Text && Enum.TryParse<JsonTypes>(name.Text, ignoreCase: true, out var type))
            {
                types |= type;
            }
        }

        return types;
    }

    private static void ReadStringKeywords(JsonData schema, JsonRule rule)
    {
        rule.MinLength = CountOf(schema, "minLength", 0);
        rule.MaxLength = CountOf(schema, "maxLength", double.PositiveInfinity);
        if (schema.TextOf("pattern") is { } pattern)
        {
            rule.Pattern = new JsonPattern(pattern);
        }
    }

    private static void ReadNumbers(JsonData schema, JsonRule rule)
    {
        rule.Minimum = NumberOf(schema["minimum"]);
        rule.Maximum = NumberOf(schema["maximum"]);
        rule.MultipleOf = NumberOf(schema["multipleOf"]);
        rule.ExclusiveMinimum = ReadExclusiveBound(schema["exclusiveMinimum"], rule.Minimum);
        rule.ExclusiveMaximum = ReadExclusiveBound(schema["exclusiveMaximum"], rule.Maximum);
    }

    /// <summary>In draft 4, the keyword is a boolean that makes the inclusive bound exclusive.</summary>
    private static JsonNumber? ReadExclusiveBound(JsonData? keyword, JsonNumber? inclusiveBound) =>
        keyword is { IsTrue: true } ? inclusiveBound : NumberOf(keyword);

    private void ReadItems(JsonData schema, JsonRule rule)
    {
        // Up to draft 2019-09, a list under "items" means what "prefixItems" means in later drafts.
        if (schema["items"] is { Kind: JsonKind.Array })
        {
            rule.FirstItems = ListOf(schema["items"]);
            rule.Items = One(schema["additionalItems"]);
        }
        else
        {
            rule.FirstItems = ListOf(schema["prefixItems"]);
            rule.Items = One(schema["items"]);
        }

        rule.Contains = One(schema["contains"]);
        rule.MinContains = CountOf(schema, "minContains", 1);
        rule.MaxContains = CountOf(schema, "maxContains", double.PositiveInfinity);
        rule.MinItems = CountOf(schema, "minItems", 0);
        rule.MaxItems = CountOf(schema, "maxItems", double.PositiveInfinity);
        rule.HasUniqueItems = schema["uniqueItems"]?.IsTrue == true;
        rule.UnevaluatedItems = One(schema["unevaluatedItems"]);
    }

    private void ReadProperties(JsonData schema, JsonRule rule)
    {
        rule.Properties = MapOf(schema["properties"]).ToDictionary(member => member.Key, member => Of(member.Value));
        rule.PatternProperties = [.. MapOf(schema["patternProperties"]).Select(member => (new JsonPattern(member.Key), Of(member.Value)))];
        rule.AdditionalProperties = One(schema["additionalProperties"]);
        rule.PropertyNames = One(schema["propertyNames"]);
        rule.UnevaluatedProperties = One(schema["unevaluatedProperties"]);
        rule.MinProperties = CountOf(schema, "minProperties", 0);
        rule.MaxProperties = CountOf(schema, "maxProperties", double.PositiveInfinity);
        rule.Required = NamesOf(schema["required"]);
        ReadDependencyKeywords(schema, rule);
    }

    private void ReadDependencyKeywords(JsonData schema, JsonRule rule)
    {
        // Up to draft 7, both kinds of dependencies share one keyword.
        var legacyNames = MapOf(schema["dependencies"]).Where(member => member.Value.Kind == JsonKind.Array);
        var legacySchemas = MapOf(schema["dependencies"]).Where(member => member.Value.Kind != JsonKind.Array);
        rule.DependentRequired = MapOf(schema["dependentRequired"]).Concat(legacyNames)
            .DistinctBy(member => member.Key)
            .ToDictionary(member => member.Key, member => NamesOf(member.Value));
        rule.DependentSchemas = MapOf(schema["dependentSchemas"]).Concat(legacySchemas)
            .DistinctBy(member => member.Key)
            .ToDictionary(member => member.Key, member => Of(member.Value));
    }

    private JsonRule? One(JsonData? schema) => schema == null ? null : Of(schema);

    private JsonRule[] ListOf(JsonData? list) => list is { Kind: JsonKind.Array } ? [.. list.Items.Select(Of)] : [];

    private static IEnumerable<KeyValuePair<string, JsonData>> MapOf(JsonData? map) => map?.Members ?? [];

    private static string[] NamesOf(JsonData? names)
    {
        if (names is not { Kind: JsonKind.Array })
        {
            return [];
        }

        return [.. names.Items.Where(name => name.Kind == JsonKind.Text).Select(name => name.Text).Distinct()];
    }

    private static JsonNumber? NumberOf(JsonData? value) => value is { Kind: JsonKind.Number } ? JsonNumber.Of(value.Text) : null;

    private static double CountOf(JsonData schema, string keyword, double defaultValue) => JsonSchemaDocument.NumberOf(schema[keyword]) ?? defaultValue;

    private static string KeyOf(JsonData value)
    {
        using var json = JsonDocument.Parse(JsonSchema.TextOf(value), new JsonDocumentOptions { MaxDepth = SchemaText.MaxDepth + 1 });
        return JsonEquality.KeyOf(json.RootElement);
    }
}
