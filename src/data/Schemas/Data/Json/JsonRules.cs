using System.Text.Json;

namespace Milena.Schemas;

/// <summary>Reads the keywords of a JSON Schema of any draft, and follows its references.</summary>
internal sealed class JsonRules(JsonSchemaDocument document)
{
    private readonly Dictionary<JsonData, JsonRule> _rules = new(ReferenceEqualityComparer.Instance);

    // A queue instead of recursion, because definitions that refer to each other can form a long chain.
    private readonly Queue<(JsonData Schema, JsonRule Rule)> _pendingSchemas = [];

    public static JsonRule Read(JsonSchemaDocument document, JsonData root)
    {
        var rules = new JsonRules(document);
        var rootRule = rules.GetOrQueueRule(root);
        while (rules._pendingSchemas.TryDequeue(out var next))
        {
            rules.ReadKeywords(next.Schema, next.Rule);
        }

        return rootRule;
    }

    private JsonRule GetOrQueueRule(JsonData schema)
    {
        if (!_rules.TryGetValue(schema, out var rule))
        {
            rule = new JsonRule();
            _rules[schema] = rule;
            _pendingSchemas.Enqueue((schema, rule));
        }

        return rule;
    }

    private void ReadKeywords(JsonData schema, JsonRule rule)
    {
        rule.RejectsEverything = schema.IsFalse;
        var target = document.FindReferenceTarget(schema);
        if (target != null && document.IgnoresRefSiblings)
        {
            rule.AllOf = [GetOrQueueRule(target)];
            return;
        }

        ReadCombiningKeywords(schema, target, rule);
        ReadTypeKeywords(schema, rule);
        ReadNumberKeywords(schema, rule);
        ReadStringKeywords(schema, rule);
        ReadArrayKeywords(schema, rule);
        ReadObjectKeywords(schema, rule);
    }

    private void ReadCombiningKeywords(JsonData schema, JsonData? referenceTarget, JsonRule rule)
    {
        var allOf = GetRuleList(schema["allOf"]).ToList();
        if (referenceTarget != null)
        {
            allOf.Add(GetOrQueueRule(referenceTarget));
        }

        if (document.FindDynamicTarget(schema) is { } dynamicTarget)
        {
            allOf.Add(GetOrQueueRule(dynamicTarget));
        }

        rule.AllOf = [.. allOf];
        rule.AnyOf = GetRuleList(schema["anyOf"]);
        rule.OneOf = GetRuleList(schema["oneOf"]);
        rule.Not = GetOptionalRule(schema["not"]);
        rule.If = GetOptionalRule(schema["if"]);
        rule.Then = GetOptionalRule(schema["then"]);
        rule.Else = GetOptionalRule(schema["else"]);
    }

    private static void ReadTypeKeywords(JsonData schema, JsonRule rule)
    {
        rule.Types = ParseTypes(schema["type"] ?? JsonData.Null);
        if (rule.Types == JsonTypes.Number && schema.TextOf("connect.type") == "bytes")
        {
            // Confluent's converter declares Connect's decimals as numbers, but by default writes their bytes as Base64
            // strings.
            rule.Types |= JsonTypes.String;
        }

        if (schema["enum"] is { Kind: JsonKind.Array } values)
        {
            rule.Enum = [.. values.Items.Select(CreateEqualityKey)];
        }

        if (schema["const"] is { } value)
        {
            rule.Const = CreateEqualityKey(value);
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
        rule.MinLength = ReadCount(schema, "minLength", 0);
        rule.MaxLength = ReadCount(schema, "maxLength", double.PositiveInfinity);
        if (schema.TextOf("pattern") is { } pattern)
        {
            rule.Pattern = new JsonPattern(pattern);
        }
    }

    private static void ReadNumberKeywords(JsonData schema, JsonRule rule)
    {
        rule.Minimum = ReadNumber(schema["minimum"]);
        rule.Maximum = ReadNumber(schema["maximum"]);
        rule.MultipleOf = ReadNumber(schema["multipleOf"]);
        rule.ExclusiveMinimum = ReadExclusiveBound(schema["exclusiveMinimum"], rule.Minimum);
        rule.ExclusiveMaximum = ReadExclusiveBound(schema["exclusiveMaximum"], rule.Maximum);
    }

    /// <summary>In draft 4, the keyword is a boolean that makes the inclusive bound exclusive.</summary>
    private static JsonNumber? ReadExclusiveBound(JsonData? keyword, JsonNumber? inclusiveBound) =>
        keyword is { IsTrue: true } ? inclusiveBound : ReadNumber(keyword);

    private void ReadArrayKeywords(JsonData schema, JsonRule rule)
    {
        // Up to draft 2019-09, a list under "items" means what "prefixItems" means in later drafts.
        if (schema["items"] is { Kind: JsonKind.Array })
        {
            rule.PrefixItems = GetRuleList(schema["items"]);
            rule.Items = GetOptionalRule(schema["additionalItems"]);
        }
        else
        {
            rule.PrefixItems = GetRuleList(schema["prefixItems"]);
            rule.Items = GetOptionalRule(schema["items"]);
        }

        rule.Contains = GetOptionalRule(schema["contains"]);
        rule.MinContains = ReadCount(schema, "minContains", 1);
        rule.MaxContains = ReadCount(schema, "maxContains", double.PositiveInfinity);
        rule.MinItems = ReadCount(schema, "minItems", 0);
        rule.MaxItems = ReadCount(schema, "maxItems", double.PositiveInfinity);
        rule.HasUniqueItems = schema["uniqueItems"]?.IsTrue == true;
        rule.UnevaluatedItems = GetOptionalRule(schema["unevaluatedItems"]);
    }

    private void ReadObjectKeywords(JsonData schema, JsonRule rule)
    {
        rule.Properties = GetMembers(schema["properties"])
            .ToDictionary(member => member.Key, member => GetOrQueueRule(member.Value));
        rule.PatternProperties =
        [
            .. GetMembers(schema["patternProperties"])
                .Select(member => (new JsonPattern(member.Key), GetOrQueueRule(member.Value))),
        ];
        rule.AdditionalProperties = GetOptionalRule(schema["additionalProperties"]);
        rule.PropertyNames = GetOptionalRule(schema["propertyNames"]);
        rule.UnevaluatedProperties = GetOptionalRule(schema["unevaluatedProperties"]);
        rule.MinProperties = ReadCount(schema, "minProperties", 0);
        rule.MaxProperties = ReadCount(schema, "maxProperties", double.PositiveInfinity);
        rule.Required = ReadPropertyNames(schema["required"]);
        ReadDependencyKeywords(schema, rule);
    }

    private void ReadDependencyKeywords(JsonData schema, JsonRule rule)
    {
        // Up to draft 7, both kinds of dependencies share one keyword.
        var legacyNames = GetMembers(schema["dependencies"]).Where(member => member.Value.Kind == JsonKind.Array);
        var legacySchemas = GetMembers(schema["dependencies"]).Where(member => member.Value.Kind != JsonKind.Array);
        rule.DependentRequired = GetMembers(schema["dependentRequired"]).Concat(legacyNames)
            .DistinctBy(member => member.Key)
            .ToDictionary(member => member.Key, member => ReadPropertyNames(member.Value));
        rule.DependentSchemas = GetMembers(schema["dependentSchemas"]).Concat(legacySchemas)
            .DistinctBy(member => member.Key)
            .ToDictionary(member => member.Key, member => GetOrQueueRule(member.Value));
    }

    private JsonRule? GetOptionalRule(JsonData? schema) => schema == null ? null : GetOrQueueRule(schema);

    private JsonRule[] GetRuleList(JsonData? list) =>
        list is { Kind: JsonKind.Array } ? [.. list.Items.Select(GetOrQueueRule)] : [];

    private static IEnumerable<KeyValuePair<string, JsonData>> GetMembers(JsonData? map) => map?.Members ?? [];

    private static string[] ReadPropertyNames(JsonData? names)
    {
        if (names is not { Kind: JsonKind.Array })
        {
            return [];
        }

        return [.. names.Items.Where(name => name.Kind == JsonKind.Text).Select(name => name.Text).Distinct()];
    }

    private static JsonNumber? ReadNumber(JsonData? value) =>
        value is { Kind: JsonKind.Number } ? JsonNumber.Of(value.Text) : null;

    private static double ReadCount(JsonData schema, string keyword, double defaultValue) =>
        JsonSchemaDocument.ReadNumber(schema[keyword]) ?? defaultValue;

    private static string CreateEqualityKey(JsonData value)
    {
        using var json = JsonDocument.Parse(
            JsonSchema.ToJsonText(value), new JsonDocumentOptions { MaxDepth = SchemaText.MaxDepth + 1 });
        return JsonEquality.CreateKey(json.RootElement);
    }
}
