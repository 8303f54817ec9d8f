using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;

namespace Milena.Schemas;

/// <summary>Finds the reasons why data of one JSON Schema may be invalid under another, by the rules of Confluent's registry.</summary>
/// <remarks>
/// The rules compare keywords one by one, so they refuse some changes that would not affect any data. An object's content model is open (any other
/// property is allowed), partially open (other properties must match a schema) or closed. Adding a property is compatible only with a closed model,
/// and removing one only with an open model.
/// </remarks>
internal sealed class JsonSchemaComparison(ReadingCheck check) : Comparison<JsonSchemaNode>("#/")
{
    /// <summary>How long one comparison may spend on matching property names against patterns.</summary>
    private static readonly TimeSpan MaxMatching = TimeSpan.FromSeconds(1);

    private readonly Stopwatch _matching = new();
    private readonly JsonIdentity _identity = new();
    private readonly Dictionary<string, Regex?> _patterns = [];

    protected override int StepsOf(JsonSchemaNode reader, JsonSchemaNode writer)
    {
        static int Count(JsonSchemaNode node, string keyword) => node.Json[keyword] is { } value ? value.Members.Count + value.Items.Count : 0;
        int Both(string keyword) => Count(reader, keyword) + Count(writer, keyword);
        // Each property that only one schema has is matched against the patterns of the other.
        return (int)Math.Min(
            int.MaxValue / 2,
            (Both("properties") * (1L + Both("patternProperties")))
                + Both("required") + Both("enum") + Both("dependencies") + Both("dependentRequired"));
    }

    protected override bool Compare(JsonSchemaNode reader, JsonSchemaNode writer) => (reader.IsCombined, writer.IsCombined) switch
    {
        (true, true) => ReadsCombined(reader, writer),
        _ when reader.Kind == writer.Kind => ReadsKeywords(reader, writer),
        _ => Silently(() => SufficientPairs(reader, writer).Any(pair => Reads(pair.Reader, pair.Writer)))
            || reader.Kind == JsonSchemaKind.Any || writer.Kind == JsonSchemaKind.Nothing || (IsBytes(reader) && IsBytes(writer))
            || Fail("TYPE_CHANGED"),
    };

    /// <summary>Kafka Connect writes decimals as numbers or as strings, and marks both as bytes.</summary>
    private static bool IsBytes(JsonSchemaNode node) => node.Json.TextOf("connect.type") == "bytes";

    /// <summary>
    /// Pairs of which one readable pair is enough: a union accepts all that one of its parts does, and the data of an intersection is valid under
    /// each of its parts. A combination of one part is both.
    /// </summary>
    private static IEnumerable<(JsonSchemaNode Reader, JsonSchemaNode Writer)> SufficientPairs(JsonSchemaNode reader, JsonSchemaNode writer) =>
        (reader, writer) switch
        {
            ({ IsCombined: true } and ({ Kind: not JsonSchemaKind.AllOf } or { Parts.Count: 1 }), _) => reader.Parts.Select(part => (part, writer)),
            (_, { IsCombined: true } and ({ Kind: JsonSchemaKind.AllOf } or { Parts.Count: 1 })) => writer.Parts.Select(part => (reader, part)),
            _ => [],
        };

    /// <summary>Compares two schemas of one kind.</summary>
    private bool ReadsKeywords(JsonSchemaNode reader, JsonSchemaNode writer)
    {
        return reader.Kind switch
        {
            JsonSchemaKind.String => Upper("maxLength", "MAX_LENGTH") & Lower("minLength", "MIN_LENGTH") & ReadsPattern(),
            JsonSchemaKind.Number => ReadsNumber(reader, writer),
            JsonSchemaKind.Const => _identity.Of(reader.Json["const"]!) == _identity.Of(writer.Json["const"]!) || Fail("ENUM_ARRAY_CHANGED", "const"),
            JsonSchemaKind.Enum => ReadsEnum(reader, writer),
            // The old schema must reject every value that the new schema rejects.
            JsonSchemaKind.Not => Silently(() => Reads(writer.Parts[0], reader.Parts[0])) || Fail("NOT_TYPE_EXTENDED", "not"),
            JsonSchemaKind.Object => ReadsObject(reader, writer),
            JsonSchemaKind.Array => ReadsArray(reader, writer),
            _ => true,
        };

        bool Upper(string keyword, string type) => ReadsBound(reader, writer, keyword, type, isUpper: true);
        bool Lower(string keyword, string type) => ReadsBound(reader, writer, keyword, type, isUpper: false);
        bool ReadsPattern() => reader.Json.TextOf("pattern") is not { } pattern || pattern == writer.Json.TextOf("pattern")
            || Fail(writer.Json.TextOf("pattern") == null ? "PATTERN_ADDED" : "PATTERN_CHANGED", "pattern");
    }

    private bool ReadsBound(JsonSchemaNode reader, JsonSchemaNode writer, string keyword, string type, bool isUpper)
    {
        if (JsonSchemaDocument.NumberOf(reader.Json[keyword]) is not { } bound)
        {
            return true;
        }

        return JsonSchemaDocument.NumberOf(writer.Json[keyword]) is not { } old ? Fail(type + "_ADDED", keyword)
            : isUpper ? bound >= old || Fail(type + "_DECREASED", keyword)
            : bound <= old || Fail(type + "_INCREASED", keyword);
    }

    private bool ReadsNumber(JsonSchemaNode reader, JsonSchemaNode writer)
    {
        var reads = ReadsBound(reader, writer, "maximum", "MAXIMUM", isUpper: true)
            & ReadsBound(reader, writer, "minimum", "MINIMUM", isUpper: false)
            & ReadsBound(reader, writer, "exclusiveMaximum", "EXCLUSIVE_MAXIMUM", isUpper: true)
            & ReadsBound(reader, writer, "exclusiveMinimum", "EXCLUSIVE_MINIMUM", isUpper: false);
        // In draft 4, these keywords are booleans that make a bound exclusive.
        foreach (var (keyword, type) in new[] { ("exclusiveMaximum", "EXCLUSIVE_MAXIMUM_ADDED"), ("exclusiveMinimum", "EXCLUSIVE_MINIMUM_ADDED") })
        {
            reads &= reader.Json[keyword] is not { IsTrue: true } || writer.Json[keyword] is { IsTrue: true } || Fail(type, keyword);
        }

        if (MultipleOf(reader) is { } step)
        {
            reads &= MultipleOf(writer) switch
            {
                null => Fail("MULTIPLE_OF_ADDED", "multipleOf"),
                { } old when old % step == 0 => true,
                { } old when old != 0 && step % old == 0 => Fail("MULTIPLE_OF_EXPANDED", "multipleOf"),
                _ => Fail("MULTIPLE_OF_CHANGED", "multipleOf"),
            };
        }

        return reads & (!reader.IsInteger || writer.IsInteger || Fail("TYPE_NARROWED"));

        // Uses decimal, because in binary floating point 0.3 is not a multiple of 0.1.
        static decimal? MultipleOf(JsonSchemaNode node) =>
            node.Json["multipleOf"] is { Kind: JsonKind.Number } value
            && decimal.TryParse(value.Text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) && number != 0 ? number : null;
    }

    private bool ReadsEnum(JsonSchemaNode reader, JsonSchemaNode writer)
    {
        var accepted = reader.Json["enum"]!.Items.Select(_identity.Of).ToHashSet();
        var written = writer.Json["enum"]!.Items.Select(_identity.Of).ToHashSet();
        return written.IsSubsetOf(accepted) || Fail(accepted.IsSubsetOf(written) ? "ENUM_ARRAY_NARROWED" : "ENUM_ARRAY_CHANGED", "enum");
    }

    private bool ReadsCombined(JsonSchemaNode reader, JsonSchemaNode writer)
    {
        var news = Distinct(reader);
        var olds = Distinct(writer);
        // anyOf accepts the most. oneOf and allOf may replace another keyword only where a single part makes the keyword meaningless.
        var keepsMeaning = (writer.Kind, olds.Count, reader.Kind, news.Count) is (_, _, JsonSchemaKind.AnyOf, _) or (_, 1, _, 1)
            or (_, 1, JsonSchemaKind.OneOf, _) or (JsonSchemaKind.AllOf, _, _, 1);
        return reader.Kind == writer.Kind || keepsMeaning ? ReadsCount() & ReadsParts() : Fail("COMBINED_TYPE_CHANGED");

        // Each part narrows an intersection, and widens a union.
        bool ReadsCount() => (news.Count - olds.Count) switch
        {
            > 0 when reader.Kind == JsonSchemaKind.AllOf => Fail("PRODUCT_TYPE_EXTENDED"),
            < 0 when writer.Kind != JsonSchemaKind.AllOf => Fail("SUM_TYPE_NARROWED"),
            _ => true,
        };

        bool ReadsParts() => Matches(news, olds) == Math.Min(news.Count, olds.Count) || Fail("COMBINED_TYPE_SUBSCHEMAS_CHANGED");

        List<JsonSchemaNode> Distinct(JsonSchemaNode node) =>
            [.. node.Parts.DistinctBy(part => (part.Kind, part.IsInteger, _identity.Of(part.Json)))];
    }

    /// <summary>The size of the maximum bipartite matching that pairs each writer's part with a different reader's part that can read it.</summary>
    private int Matches(List<JsonSchemaNode> readers, List<JsonSchemaNode> writers)
    {
        var writerOf = new int?[readers.Count];
        return writers.Select((_, i) => i).Count(i => Assign(i, new HashSet<int>()));

        bool Assign(int writer, HashSet<int> tried)
        {
            for (var i = 0; i < readers.Count; i++)
            {
                var reader = readers[i];
                if (!tried.Contains(i) && Silently(() => Reads(reader, writers[writer])) && tried.Add(i)
                    && (writerOf[i] is not { } other || Assign(other, tried)))
                {
                    writerOf[i] = writer;
                    return true;
                }
            }

            return false;
        }
    }

    private bool ReadsObject(JsonSchemaNode reader, JsonSchemaNode writer)
    {
        var news = PropertiesOf(reader);
        var olds = PropertiesOf(writer);
        var required = RequiredOf(reader);
        var wasRequired = RequiredOf(writer);
        return Within("required", () => All(olds.Keys.Where(news.ContainsKey), (name, _) =>
                wasRequired.Contains(name) || !required.Contains(name) || news[name]["default"] != null || Fail("REQUIRED_ATTRIBUTE_ADDED", name)))
            & Within("properties", () => All(olds.Keys.Union(news.Keys).ToList(), (name, _) => Within(name, () =>
                !news.TryGetValue(name, out var added) ? ReadsRemoved(reader, name, writer.At(olds[name]))
                : !olds.TryGetValue(name, out var old) ? ReadsAdded(reader.At(added), writer, name, required.Contains(name), added["default"] != null)
                : Reads(reader.At(added), writer.At(old)))))
            & Within("dependencies", () => ReadsDependencies(reader, writer))
            & ReadsRest(reader, writer, "additionalProperties", "ADDITIONAL_PROPERTIES", check.Lenient)
            & ReadsRest(reader, writer, "unevaluatedProperties", "UNEVALUATED_PROPERTIES", check.Lenient)
            & ReadsBound(reader, writer, "maxProperties", "MAX_PROPERTIES", isUpper: true)
            & ReadsBound(reader, writer, "minProperties", "MIN_PROPERTIES", isUpper: false);

        static OrderedDictionary<string, JsonData> PropertiesOf(JsonSchemaNode node) => node.Json["properties"]?.Members ?? [];
        static HashSet<string> RequiredOf(JsonSchemaNode node) => node.Json["required"]?.Items.Select(name => name.Text).ToHashSet() ?? [];
    }

    private bool ReadsRemoved(JsonSchemaNode reader, string name, JsonSchemaNode old)
    {
        if (IsOpen(reader))
        {
            return true;
        }

        return RestOf(reader, name) is { } rest
            ? Reads(rest, old) || check.Lenient || Fail("PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL")
            : old.Kind == JsonSchemaKind.Nothing || check.Lenient || Fail("PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL");
    }

    private bool ReadsAdded(JsonSchemaNode added, JsonSchemaNode writer, string name, bool isRequired, bool hasDefault)
    {
        if (IsOpen(writer))
        {
            // Old data may hold anything under this name.
            return added.Kind == JsonSchemaKind.Any || (check.Lenient && (!isRequired || hasDefault)) || Fail(
                !isRequired ? "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL"
                : hasDefault ? "REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL"
                : "REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL");
        }

        return (RestOf(writer, name) is not { } rest || Reads(added, rest) || check.Lenient
                || Fail("PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL"))
            & (!isRequired || hasDefault || Fail("REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL"));
    }

    /// <summary>Whether every property, or item, without a schema of its own is accepted.</summary>
    private static bool IsOpen(JsonSchemaNode node, bool ofItems = false) =>
        (ofItems ? AdditionalItems(node) : node.Json["additionalProperties"]) is { } additional
            ? node.At(additional).Kind == JsonSchemaKind.Any && (ofItems || node.Json["patternProperties"] == null)
            : (node.Json[ofItems ? "unevaluatedItems" : "unevaluatedProperties"] is not { } unevaluated
                || node.At(unevaluated).Kind == JsonSchemaKind.Any)
                && (ofItems || node.Json["patternProperties"] is not { Members.Count: > 0 });

    /// <summary>The schema for a property that has no schema of its own; null if such a property is refused or may have any value.</summary>
    private JsonSchemaNode? RestOf(JsonSchemaNode node, string name)
    {
        var pattern = node.Json["patternProperties"]?.Members.FirstOrDefault(member => IsMatch(member.Key, name)).Value;
        var rest = pattern ?? node.Json["additionalProperties"] ?? node.Json["unevaluatedProperties"];
        return rest == null || (pattern == null && node.At(rest).Kind is JsonSchemaKind.Any or JsonSchemaKind.Nothing) ? null : node.At(rest);
    }

    private bool IsMatch(string pattern, string name)
    {
        if (!_patterns.TryGetValue(pattern, out var regex))
        {
            _patterns[pattern] = regex = Compile(pattern);
        }

        if (_matching.Elapsed > MaxMatching)
        {
            // The total time is limited too: each match is short, but there may be one for each pair of a pattern and a name.
            throw new TimeoutException();
        }

        _matching.Start();
        try
        {
            return regex?.IsMatch(name) ?? false;
        }
        catch (RegexMatchTimeoutException)
        {
            // Count a timeout as a match, which is the safe choice: the property must then be compatible with the pattern's schema.
            return true;
        }
        finally
        {
            _matching.Stop();
        }
    }

    private static Regex? Compile(string pattern)
    {
        try
        {
            // The timeout is needed even without backtracking: the time grows with the name's length times the number of states.
            return new Regex(pattern, RegexOptions.NonBacktracking | RegexOptions.CultureInvariant, MaxMatching);
        }
        catch (NotSupportedException)
        {
            return new Regex(pattern, RegexOptions.CultureInvariant, TimeSpan.FromMilliseconds(10));
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    private bool ReadsDependencies(JsonSchemaNode reader, JsonSchemaNode writer)
    {
        var olds = DependenciesOf(writer);
        return All(DependenciesOf(reader), (dependency, _) => Within(dependency.Key, () =>
        {
            var isList = dependency.Value.Kind == JsonKind.Array;
            if (!olds.TryGetValue(dependency.Key, out var old) || (old.Kind == JsonKind.Array) != isList)
            {
                return Fail(isList ? "DEPENDENCY_ARRAY_ADDED" : "DEPENDENCY_SCHEMA_ADDED");
            }

            if (!isList)
            {
                return Reads(reader.At(dependency.Value), writer.At(old));
            }

            var names = dependency.Value.Items.Select(name => name.Text).ToHashSet();
            var before = old.Items.Select(name => name.Text).ToHashSet();
            return names.IsSubsetOf(before) || Fail(before.IsSubsetOf(names) ? "DEPENDENCY_ARRAY_EXTENDED" : "DEPENDENCY_ARRAY_CHANGED");
        }));

        static Dictionary<string, JsonData> DependenciesOf(JsonSchemaNode node) =>
            new[] { "dependencies", "dependentRequired", "dependentSchemas" }.SelectMany(keyword => node.Json[keyword]?.Members.AsEnumerable() ?? [])
                .DistinctBy(member => member.Key).ToDictionary();
    }

    /// <summary>Compares the constraints on properties or items that have no schema of their own.</summary>
    private bool ReadsRest(JsonSchemaNode reader, JsonSchemaNode writer, string keyword, string type, bool isLenient)
    {
        var isItems = keyword == "additionalItems";
        var rest = reader.At(isItems ? AdditionalItems(reader) : reader.Json[keyword]);
        var before = writer.At(isItems ? AdditionalItems(writer) : writer.Json[keyword]);
        return Within(keyword, () => rest.Kind == JsonSchemaKind.Any || before.Kind == JsonSchemaKind.Nothing
            || (rest.Kind == JsonSchemaKind.Nothing ? isLenient || Fail(type + "_REMOVED")
                : before.Kind == JsonSchemaKind.Any ? isLenient || Fail(type + "_NARROWED")
                : Reads(rest, before)));
    }

    private bool ReadsArray(JsonSchemaNode reader, JsonSchemaNode writer)
    {
        var news = TupleOf(reader);
        var olds = TupleOf(writer);
        return Within("items", () => ReadsItems(reader, writer))
            & All(Enumerable.Range(0, Math.Max(news.Count, olds.Count)), (i, _) => Within($"items/{i.ToString(CultureInfo.InvariantCulture)}", () =>
                i >= news.Count ? RestReadsItem(reader, writer.At(olds[i]))
                : i >= olds.Count ? ItemReadsRest(reader.At(news[i]), writer)
                : Reads(reader.At(news[i]), writer.At(olds[i]))))
            & ReadsRest(reader, writer, "additionalItems", "ADDITIONAL_ITEMS", isLenient: false)
            & ReadsRest(reader, writer, "unevaluatedItems", "UNEVALUATED_ITEMS", isLenient: false)
            & ReadsBound(reader, writer, "maxItems", "MAX_ITEMS", isUpper: true)
            & ReadsBound(reader, writer, "minItems", "MIN_ITEMS", isUpper: false)
            & ReadsBound(reader, writer, "maxContains", "MAX_CONTAINS", isUpper: true)
            & ReadsBound(reader, writer, "minContains", "MIN_CONTAINS", isUpper: false)
            & (reader.Json["uniqueItems"] is not { IsTrue: true } || writer.Json["uniqueItems"] is { IsTrue: true }
                || Fail("UNIQUE_ITEMS_ADDED", "uniqueItems"));

        static IReadOnlyList<JsonData> TupleOf(JsonSchemaNode node) => node.Json["prefixItems"]?.Items ?? node.Json["items"]?.Items ?? [];
    }

    /// <summary>Compares the schemas that apply to all items of an array.</summary>
    private bool ReadsItems(JsonSchemaNode reader, JsonSchemaNode writer) =>
        AllItems(reader) is not { } items || (AllItems(writer) is { } old ? Reads(reader.At(items), writer.At(old))
            : reader.At(items).Kind == JsonSchemaKind.Any || Fail("SCHEMA_ADDED"));

    private bool RestReadsItem(JsonSchemaNode reader, JsonSchemaNode old) => IsOpen(reader, ofItems: true)
        || (RestOfItems(reader) is { } rest
            ? Reads(reader.At(rest), old) || Fail("ITEM_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL")
            : old.Kind == JsonSchemaKind.Nothing || Fail("ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL"));

    private bool ItemReadsRest(JsonSchemaNode added, JsonSchemaNode writer) => IsOpen(writer, ofItems: true)
        ? added.Kind == JsonSchemaKind.Any || Fail("ITEM_ADDED_TO_OPEN_CONTENT_MODEL")
        : RestOfItems(writer) is not { } rest || Reads(added, writer.At(rest))
            || Fail("ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL");

    private static JsonData? AllItems(JsonSchemaNode node) =>
        node.Json["prefixItems"] == null && node.Json["items"] is { Kind: not JsonKind.Array } items ? items : null;

    /// <summary>The schema of the items after a tuple. Since draft 2020-12, its keyword is <c>items</c>.</summary>
    private static JsonData? AdditionalItems(JsonSchemaNode node) =>
        node.Json["prefixItems"] != null ? node.Json["items"]
        : node.Json["items"] is null or { Kind: JsonKind.Array } ? node.Json["additionalItems"]
        : null;

    /// <summary>The schema for the items after a tuple; null if there is no such schema, or if such items are refused.</summary>
    private static JsonData? RestOfItems(JsonSchemaNode node) =>
        (AdditionalItems(node) ?? node.Json["unevaluatedItems"]) is { IsFalse: false } rest ? rest : null;

    private bool Fail(string type, string keyword) => Within(keyword, () => Fail(type));

    private bool Fail(string type) => Fail(path => JsonSchemaProblems.Describe(type, path, check));
}
