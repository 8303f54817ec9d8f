using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;

namespace Milena.Schemas;

/// <summary>
/// Finds the reasons why data of one JSON Schema may be invalid under another, by the rules of Confluent's registry.
/// </summary>
/// <remarks>
/// The rules compare keywords one by one, so they refuse some changes that would not affect any data. An object's
/// content model is open (any other property is allowed), partially open (other properties must match a schema) or
/// closed. Adding a property is compatible only with a closed model, and removing one only with an open model.
/// <para>
/// A <c>Check…</c> method returns false after reporting a problem. Later checks still run, to report theirs.
/// </para>
/// </remarks>
internal sealed class JsonSchemaComparison(ReadingCheck check) : Comparison<JsonSchemaNode>("#/")
{
    /// <summary>How long one comparison may spend on matching property names against patterns.</summary>
    private static readonly TimeSpan MaxMatchingTime = TimeSpan.FromSeconds(1);

    private static readonly string[] DependencyKeywords = ["dependencies", "dependentRequired", "dependentSchemas"];

    private readonly Stopwatch _matchingTime = new();
    private readonly JsonIdentity _identity = new();
    private readonly Dictionary<string, Regex?> _patterns = [];

    protected override int StepsOf(JsonSchemaNode reader, JsonSchemaNode writer)
    {
        // Each property that only one schema has is matched against the patterns of the other.
        var steps = CountInBoth("properties") * (1L + CountInBoth("patternProperties"));
        steps += CountInBoth("required") + CountInBoth("enum");
        steps += CountInBoth("dependencies") + CountInBoth("dependentRequired");
        return (int)Math.Min(int.MaxValue / 2, steps);

        int CountInBoth(string keyword) => CountEntries(reader.Json[keyword]) + CountEntries(writer.Json[keyword]);
    }

    private static int CountEntries(JsonData? value) => value is null ? 0 : value.Members.Count + value.Items.Count;

    protected override bool Compare(JsonSchemaNode reader, JsonSchemaNode writer)
    {
        if (reader.IsCombined && writer.IsCombined)
        {
            return CheckCombinations(reader, writer);
        }

        if (reader.Kind == writer.Kind)
        {
            return CheckKeywords(reader, writer);
        }

        if (CheckSilently(
            () => GetSufficientPairs(reader, writer).Any(pair => CheckReadable(pair.Reader, pair.Writer))))
        {
            return true;
        }

        var areBothBytes = IsConnectBytes(reader) && IsConnectBytes(writer);
        if (reader.Kind == JsonSchemaKind.Any || writer.Kind == JsonSchemaKind.Nothing || areBothBytes)
        {
            return true;
        }

        return ReportChange("TYPE_CHANGED");
    }

    /// <summary>Kafka Connect writes decimals as numbers or as strings, and marks both as bytes.</summary>
    private static bool IsConnectBytes(JsonSchemaNode node) => node.Json.TextOf("connect.type") == "bytes";

    /// <summary>
    /// Returns pairs of subschemas such that any one compatible pair makes the whole schemas compatible. A reader's
    /// union accepts whatever one of its parts accepts, and data of a writer's intersection is valid under each of its
    /// parts. A combination with a single part counts as both a union and an intersection.
    /// </summary>
    private static IEnumerable<(JsonSchemaNode Reader, JsonSchemaNode Writer)> GetSufficientPairs(
        JsonSchemaNode reader, JsonSchemaNode writer)
    {
        if (reader.IsCombined && IsUnion(reader))
        {
            return reader.Parts.Select(part => (part, writer));
        }

        if (writer.IsCombined && IsIntersection(writer))
        {
            return writer.Parts.Select(part => (reader, part));
        }

        return [];
    }

    private static bool IsUnion(JsonSchemaNode combination) =>
        combination.Kind != JsonSchemaKind.AllOf || combination.Parts.Count == 1;

    private static bool IsIntersection(JsonSchemaNode combination) =>
        combination.Kind == JsonSchemaKind.AllOf || combination.Parts.Count == 1;

    /// <summary>Compares two schemas of one kind.</summary>
    private bool CheckKeywords(JsonSchemaNode reader, JsonSchemaNode writer) => reader.Kind switch
    {
        JsonSchemaKind.String => CheckString(reader, writer),
        JsonSchemaKind.Number => CheckNumber(reader, writer),
        JsonSchemaKind.Const => CheckConst(reader, writer),
        JsonSchemaKind.Enum => CheckEnum(reader, writer),
        JsonSchemaKind.Not => CheckNegation(reader, writer),
        JsonSchemaKind.Object => CheckObject(reader, writer),
        JsonSchemaKind.Array => CheckArray(reader, writer),
        _ => true,
    };

    private bool CheckString(JsonSchemaNode reader, JsonSchemaNode writer)
    {
        var isReadable = CheckBound(reader, writer, "maxLength", "MAX_LENGTH", isUpper: true);
        isReadable &= CheckBound(reader, writer, "minLength", "MIN_LENGTH", isUpper: false);

        var readerPattern = reader.Json.TextOf("pattern");
        var writerPattern = writer.Json.TextOf("pattern");
        if (readerPattern != null && readerPattern != writerPattern)
        {
            var change = writerPattern == null ? "PATTERN_ADDED" : "PATTERN_CHANGED";
            return ReportChange(change, "pattern");
        }

        return isReadable;
    }

    private bool CheckConst(JsonSchemaNode reader, JsonSchemaNode writer)
    {
        if (_identity.GetOrAssignNumber(reader.Json["const"]!) == _identity.GetOrAssignNumber(writer.Json["const"]!))
        {
            return true;
        }

        return ReportChange("ENUM_ARRAY_CHANGED", "const");
    }

    private bool CheckNegation(JsonSchemaNode reader, JsonSchemaNode writer)
    {
        // The roles are swapped: the writer's schema must reject every value that the reader's rejects.
        if (CheckSilently(() => CheckReadable(writer.Parts[0], reader.Parts[0])))
        {
            return true;
        }

        return ReportChange("NOT_TYPE_EXTENDED", "not");
    }

    private bool CheckBound(JsonSchemaNode reader, JsonSchemaNode writer, string keyword, string type, bool isUpper)
    {
        if (JsonSchemaDocument.ReadNumber(reader.Json[keyword]) is not { } readerBound)
        {
            return true;
        }

        if (JsonSchemaDocument.ReadNumber(writer.Json[keyword]) is not { } writerBound)
        {
            return ReportChange(type + "_ADDED", keyword);
        }

        if (isUpper && readerBound < writerBound)
        {
            return ReportChange(type + "_DECREASED", keyword);
        }

        if (!isUpper && readerBound > writerBound)
        {
            return ReportChange(type + "_INCREASED", keyword);
        }

        return true;
    }

    private bool CheckFlagNotAdded(JsonSchemaNode reader, JsonSchemaNode writer, string keyword, string type)
    {
        if (reader.Json[keyword] is { IsTrue: true } && writer.Json[keyword] is not { IsTrue: true })
        {
            return ReportChange(type, keyword);
        }

        return true;
    }

    private bool CheckNumber(JsonSchemaNode reader, JsonSchemaNode writer)
    {
        var isReadable = CheckBound(reader, writer, "maximum", "MAXIMUM", isUpper: true);
        isReadable &= CheckBound(reader, writer, "minimum", "MINIMUM", isUpper: false);
        isReadable &= CheckBound(reader, writer, "exclusiveMaximum", "EXCLUSIVE_MAXIMUM", isUpper: true);
        isReadable &= CheckBound(reader, writer, "exclusiveMinimum", "EXCLUSIVE_MINIMUM", isUpper: false);

        // In draft 4, these keywords are booleans that make a bound exclusive.
        isReadable &= CheckFlagNotAdded(reader, writer, "exclusiveMaximum", "EXCLUSIVE_MAXIMUM_ADDED");
        isReadable &= CheckFlagNotAdded(reader, writer, "exclusiveMinimum", "EXCLUSIVE_MINIMUM_ADDED");

        isReadable &= CheckMultipleOf(reader, writer);
        if (reader.IsInteger && !writer.IsInteger)
        {
            return ReportChange("TYPE_NARROWED");
        }

        return isReadable;
    }

    private bool CheckMultipleOf(JsonSchemaNode reader, JsonSchemaNode writer)
    {
        if (FindDivisor(reader) is not { } readerDivisor)
        {
            return true;
        }

        if (FindDivisor(writer) is not { } writerDivisor)
        {
            return ReportChange("MULTIPLE_OF_ADDED", "multipleOf");
        }

        if (writerDivisor % readerDivisor == 0)
        {
            return true;
        }

        var change = readerDivisor % writerDivisor == 0 ? "MULTIPLE_OF_EXPANDED" : "MULTIPLE_OF_CHANGED";
        return ReportChange(change, "multipleOf");
    }

    // Uses decimal, because in binary floating point 0.3 is not a multiple of 0.1.
    private static decimal? FindDivisor(JsonSchemaNode node)
    {
        if (node.Json["multipleOf"] is { Kind: JsonKind.Number } value
            && decimal.TryParse(value.Text, NumberStyles.Float, CultureInfo.InvariantCulture, out var divisor)
            && divisor != 0)
        {
            return divisor;
        }

        return null;
    }

    private bool CheckEnum(JsonSchemaNode reader, JsonSchemaNode writer)
    {
        var readerValues = reader.Json["enum"]!.Items.Select(_identity.GetOrAssignNumber).ToHashSet();
        var writerValues = writer.Json["enum"]!.Items.Select(_identity.GetOrAssignNumber).ToHashSet();
        if (writerValues.IsSubsetOf(readerValues))
        {
            return true;
        }

        var change = readerValues.IsSubsetOf(writerValues) ? "ENUM_ARRAY_NARROWED" : "ENUM_ARRAY_CHANGED";
        return ReportChange(change, "enum");
    }

    private bool CheckCombinations(JsonSchemaNode reader, JsonSchemaNode writer)
    {
        var readerParts = GetDistinctParts(reader);
        var writerParts = GetDistinctParts(writer);
        if (!CanReplaceKeyword(reader.Kind, readerParts.Count, writer.Kind, writerParts.Count))
        {
            return ReportChange("COMBINED_TYPE_CHANGED");
        }

        // Each part narrows an intersection, and widens a union.
        var isReadable = true;
        if (readerParts.Count > writerParts.Count && reader.Kind == JsonSchemaKind.AllOf)
        {
            isReadable = ReportChange("PRODUCT_TYPE_EXTENDED");
        }
        else if (readerParts.Count < writerParts.Count && writer.Kind != JsonSchemaKind.AllOf)
        {
            isReadable = ReportChange("SUM_TYPE_NARROWED");
        }

        if (CountMatchedParts(readerParts, writerParts) != Math.Min(readerParts.Count, writerParts.Count))
        {
            return ReportChange("COMBINED_TYPE_SUBSCHEMAS_CHANGED");
        }

        return isReadable;
    }

    /// <summary>
    /// Whether the reader may use a different combining keyword than the writer. anyOf is the most permissive, so it is
    /// always allowed. oneOf and allOf are allowed only if one side has a single part, where the keyword has no effect.
    /// </summary>
    private static bool CanReplaceKeyword(
        JsonSchemaKind reader, int readerParts, JsonSchemaKind writer, int writerParts)
    {
        if (reader == writer || reader == JsonSchemaKind.AnyOf)
        {
            return true;
        }

        if (writerParts == 1)
        {
            return readerParts == 1 || reader == JsonSchemaKind.OneOf;
        }

        return readerParts == 1 && writer == JsonSchemaKind.AllOf;
    }

    private List<JsonSchemaNode> GetDistinctParts(JsonSchemaNode node) =>
        [.. node.Parts.DistinctBy(part => (part.Kind, part.IsInteger, _identity.GetOrAssignNumber(part.Json)))];

    /// <summary>
    /// The size of the maximum bipartite matching that pairs each writer's part with a different reader's part that can
    /// read it.
    /// </summary>
    private int CountMatchedParts(List<JsonSchemaNode> readers, List<JsonSchemaNode> writers)
    {
        var writerByReader = new int?[readers.Count];
        var matches = 0;
        for (var writer = 0; writer < writers.Count; writer++)
        {
            if (TryAssignReader(writer, triedReaders: []))
            {
                matches++;
            }
        }

        return matches;

        bool TryAssignReader(int writer, HashSet<int> triedReaders)
        {
            for (var i = 0; i < readers.Count; i++)
            {
                var reader = readers[i];
                if (triedReaders.Contains(i) || !CheckSilently(() => CheckReadable(reader, writers[writer])))
                {
                    continue;
                }

                // Take the reader if it is free, or if its current writer can move to another reader.
                triedReaders.Add(i);
                if (writerByReader[i] is not { } currentWriter || TryAssignReader(currentWriter, triedReaders))
                {
                    writerByReader[i] = writer;
                    return true;
                }
            }

            return false;
        }
    }

    private bool CheckObject(JsonSchemaNode reader, JsonSchemaNode writer)
    {
        var required = GetRequiredNames(reader);
        var isReadable = CheckNewlyRequiredProperties(reader, writer, required);
        foreach (var name in GetProperties(writer).Keys.Union(GetProperties(reader).Keys))
        {
            var isRequired = required.Contains(name);
            isReadable &= CheckAtPath($"properties/{name}", () => CheckProperty(reader, writer, name, isRequired));
        }

        isReadable &= CheckAtPath("dependencies", () => CheckDependencies(reader, writer));
        isReadable &= CheckUndeclaredContent(
            reader, writer, "additionalProperties", "ADDITIONAL_PROPERTIES", check.Lenient);
        isReadable &= CheckUndeclaredContent(
            reader, writer, "unevaluatedProperties", "UNEVALUATED_PROPERTIES", check.Lenient);
        isReadable &= CheckBound(reader, writer, "maxProperties", "MAX_PROPERTIES", isUpper: true);
        isReadable &= CheckBound(reader, writer, "minProperties", "MIN_PROPERTIES", isUpper: false);
        return isReadable;
    }

    private static OrderedDictionary<string, JsonData> GetProperties(JsonSchemaNode node) =>
        node.Json["properties"]?.Members ?? [];

    private static HashSet<string> GetRequiredNames(JsonSchemaNode node) =>
        node.Json["required"]?.Items.Select(name => name.Text).ToHashSet() ?? [];

    private bool CheckNewlyRequiredProperties(JsonSchemaNode reader, JsonSchemaNode writer, HashSet<string> required)
    {
        var readerProperties = GetProperties(reader);
        var requiredByWriter = GetRequiredNames(writer);
        var isReadable = true;
        foreach (var name in GetProperties(writer).Keys.Where(readerProperties.ContainsKey))
        {
            var isNewlyRequired = required.Contains(name) && !requiredByWriter.Contains(name);
            if (isNewlyRequired && readerProperties[name]["default"] == null)
            {
                isReadable = ReportChange("REQUIRED_ATTRIBUTE_ADDED", $"required/{name}");
            }
        }

        return isReadable;
    }

    private bool CheckProperty(JsonSchemaNode reader, JsonSchemaNode writer, string name, bool isRequired)
    {
        var readerProperty = reader.Json["properties"]?[name];
        var writerProperty = writer.Json["properties"]?[name];
        if (readerProperty == null)
        {
            return CheckRemovedProperty(reader, name, writer.GetNode(writerProperty));
        }

        if (writerProperty == null)
        {
            var hasDefault = readerProperty["default"] != null;
            return CheckAddedProperty(reader.GetNode(readerProperty), writer, name, isRequired, hasDefault);
        }

        return CheckReadable(reader.GetNode(readerProperty), writer.GetNode(writerProperty));
    }

    private bool CheckRemovedProperty(JsonSchemaNode reader, string name, JsonSchemaNode removed)
    {
        if (IsOpenObject(reader))
        {
            return true;
        }

        if (FindUndeclaredPropertySchema(reader, name) is { } undeclared)
        {
            if (!CheckReadable(undeclared, removed) && !check.Lenient)
            {
                return ReportChange("PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL");
            }
        }
        else if (removed.Kind != JsonSchemaKind.Nothing && !check.Lenient)
        {
            return ReportChange("PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL");
        }

        return true;
    }

    private bool CheckAddedProperty(
        JsonSchemaNode added, JsonSchemaNode writer, string name, bool isRequired, bool hasDefault)
    {
        if (IsOpenObject(writer))
        {
            return CheckPropertyAddedToOpenObject(added, isRequired, hasDefault);
        }

        var isReadable = true;
        if (FindUndeclaredPropertySchema(writer, name) is { } undeclared
            && !CheckReadable(added, undeclared)
            && !check.Lenient)
        {
            isReadable = ReportChange("PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL");
        }

        if (isRequired && !hasDefault)
        {
            return ReportChange("REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL");
        }

        return isReadable;
    }

    private bool CheckPropertyAddedToOpenObject(JsonSchemaNode added, bool isRequired, bool hasDefault)
    {
        // Old data may hold anything under this name.
        if (added.Kind == JsonSchemaKind.Any)
        {
            return true;
        }

        if (isRequired && !hasDefault)
        {
            return ReportChange("REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL");
        }

        if (check.Lenient)
        {
            return true;
        }

        if (isRequired)
        {
            return ReportChange("REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL");
        }

        return ReportChange("OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL");
    }

    /// <summary>Whether every property without a schema of its own is accepted.</summary>
    private static bool IsOpenObject(JsonSchemaNode node)
    {
        var patterns = node.Json["patternProperties"];
        if (node.Json["additionalProperties"] is { } additional)
        {
            return node.GetNode(additional).Kind == JsonSchemaKind.Any && patterns == null;
        }

        var unevaluated = node.GetNode(node.Json["unevaluatedProperties"]);
        return unevaluated.Kind == JsonSchemaKind.Any && patterns is not { Members.Count: > 0 };
    }

    /// <summary>Whether every item without a schema of its own is accepted.</summary>
    private static bool IsOpenArray(JsonSchemaNode node)
    {
        var undeclared = node.GetNode(FindAdditionalItemsSchema(node) ?? node.Json["unevaluatedItems"]);
        return undeclared.Kind == JsonSchemaKind.Any;
    }

    /// <summary>
    /// The schema for a property that has no schema of its own; null if such a property is refused or may have any
    /// value.
    /// </summary>
    private JsonSchemaNode? FindUndeclaredPropertySchema(JsonSchemaNode node, string name)
    {
        var patterns = node.Json["patternProperties"]?.Members;
        var patternSchema = patterns?.FirstOrDefault(member => IsPatternMatch(member.Key, name)).Value;
        if (patternSchema != null)
        {
            return node.GetNode(patternSchema);
        }

        var undeclared = node.GetNode(node.Json["additionalProperties"] ?? node.Json["unevaluatedProperties"]);
        return undeclared.Kind is JsonSchemaKind.Any or JsonSchemaKind.Nothing ? null : undeclared;
    }

    private bool IsPatternMatch(string pattern, string name)
    {
        if (!_patterns.TryGetValue(pattern, out var regex))
        {
            regex = CompilePattern(pattern);
            _patterns[pattern] = regex;
        }

        if (_matchingTime.Elapsed > MaxMatchingTime)
        {
            // The total time is limited too: each match is short, but there may be one for each pair of a pattern and a
            // name.
            throw new TimeoutException();
        }

        _matchingTime.Start();
        try
        {
            return regex?.IsMatch(name) ?? false;
        }
        catch (RegexMatchTimeoutException)
        {
            // Count a timeout as a match, which is the safe choice: the property must then be compatible with the
            // pattern's schema.
            return true;
        }
        finally
        {
            _matchingTime.Stop();
        }
    }

    private static Regex? CompilePattern(string pattern)
    {
        try
        {
            // The timeout is needed even without backtracking: the time grows with the name's length times the number
            // of states.
            return new Regex(pattern, RegexOptions.NonBacktracking | RegexOptions.CultureInvariant, MaxMatchingTime);
        }
        catch (NotSupportedException)
        {
            // The pattern needs backtracking, so give it a much shorter timeout.
            return new Regex(pattern, RegexOptions.CultureInvariant, TimeSpan.FromMilliseconds(10));
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    private bool CheckDependencies(JsonSchemaNode reader, JsonSchemaNode writer)
    {
        var writerDependencies = GetDependencies(writer);
        var isReadable = true;
        foreach (var (name, readerDependency) in GetDependencies(reader))
        {
            var writerDependency = writerDependencies.GetValueOrDefault(name);
            if (readerDependency.Kind == JsonKind.Array)
            {
                isReadable &= CheckDependentNames(name, readerDependency, writerDependency);
            }
            else if (writerDependency is null or { Kind: JsonKind.Array })
            {
                isReadable = ReportChange("DEPENDENCY_SCHEMA_ADDED", name);
            }
            else
            {
                isReadable &= CheckAtPath(
                    name, () => CheckReadable(reader.GetNode(readerDependency), writer.GetNode(writerDependency)));
            }
        }

        return isReadable;
    }

    private bool CheckDependentNames(string property, JsonData readerDependency, JsonData? writerDependency)
    {
        if (writerDependency is not { Kind: JsonKind.Array })
        {
            return ReportChange("DEPENDENCY_ARRAY_ADDED", property);
        }

        var readerNames = readerDependency.Items.Select(name => name.Text).ToHashSet();
        var writerNames = writerDependency.Items.Select(name => name.Text).ToHashSet();
        if (readerNames.IsSubsetOf(writerNames))
        {
            return true;
        }

        var change = writerNames.IsSubsetOf(readerNames) ? "DEPENDENCY_ARRAY_EXTENDED" : "DEPENDENCY_ARRAY_CHANGED";
        return ReportChange(change, property);
    }

    private static Dictionary<string, JsonData> GetDependencies(JsonSchemaNode node) => DependencyKeywords
        .SelectMany(keyword => node.Json[keyword]?.Members.AsEnumerable() ?? [])
        .DistinctBy(member => member.Key)
        .ToDictionary();

    /// <summary>Compares the constraints on properties or items that have no schema of their own.</summary>
    private bool CheckUndeclaredContent(
        JsonSchemaNode reader, JsonSchemaNode writer, string keyword, string type, bool isLenient)
    {
        var readerContent = GetKeywordSchema(reader, keyword);
        var writerContent = GetKeywordSchema(writer, keyword);
        if (readerContent.Kind == JsonSchemaKind.Any || writerContent.Kind == JsonSchemaKind.Nothing)
        {
            return true;
        }

        if (readerContent.Kind != JsonSchemaKind.Nothing && writerContent.Kind != JsonSchemaKind.Any)
        {
            return CheckAtPath(keyword, () => CheckReadable(readerContent, writerContent));
        }

        if (isLenient)
        {
            return true;
        }

        var suffix = readerContent.Kind == JsonSchemaKind.Nothing ? "_REMOVED" : "_NARROWED";
        return ReportChange(type + suffix, keyword);
    }

    private static JsonSchemaNode GetKeywordSchema(JsonSchemaNode node, string keyword)
    {
        var schema = keyword == "additionalItems" ? FindAdditionalItemsSchema(node) : node.Json[keyword];
        return node.GetNode(schema);
    }

    private bool CheckArray(JsonSchemaNode reader, JsonSchemaNode writer)
    {
        var isReadable = CheckAtPath("items", () => CheckItemsSchema(reader, writer));
        var tupleLength = Math.Max(GetTupleItems(reader).Count, GetTupleItems(writer).Count);
        foreach (var index in Enumerable.Range(0, tupleLength))
        {
            var path = $"items/{index.ToString(CultureInfo.InvariantCulture)}";
            isReadable &= CheckAtPath(path, () => CheckTupleItem(reader, writer, index));
        }

        isReadable &= CheckUndeclaredContent(reader, writer, "additionalItems", "ADDITIONAL_ITEMS", isLenient: false);
        isReadable &= CheckUndeclaredContent(reader, writer, "unevaluatedItems", "UNEVALUATED_ITEMS", isLenient: false);
        isReadable &= CheckBound(reader, writer, "maxItems", "MAX_ITEMS", isUpper: true);
        isReadable &= CheckBound(reader, writer, "minItems", "MIN_ITEMS", isUpper: false);
        isReadable &= CheckBound(reader, writer, "maxContains", "MAX_CONTAINS", isUpper: true);
        isReadable &= CheckBound(reader, writer, "minContains", "MIN_CONTAINS", isUpper: false);
        isReadable &= CheckFlagNotAdded(reader, writer, "uniqueItems", "UNIQUE_ITEMS_ADDED");
        return isReadable;
    }

    private static IReadOnlyList<JsonData> GetTupleItems(JsonSchemaNode node) =>
        node.Json["prefixItems"]?.Items ?? node.Json["items"]?.Items ?? [];

    /// <summary>Compares the schemas that apply to all items of an array.</summary>
    private bool CheckItemsSchema(JsonSchemaNode reader, JsonSchemaNode writer)
    {
        if (FindItemsSchema(reader) is not { } readerItems)
        {
            return true;
        }

        if (FindItemsSchema(writer) is { } writerItems)
        {
            return CheckReadable(reader.GetNode(readerItems), writer.GetNode(writerItems));
        }

        if (reader.GetNode(readerItems).Kind != JsonSchemaKind.Any)
        {
            return ReportChange("SCHEMA_ADDED");
        }

        return true;
    }

    private bool CheckTupleItem(JsonSchemaNode reader, JsonSchemaNode writer, int index)
    {
        var readerItems = GetTupleItems(reader);
        var writerItems = GetTupleItems(writer);
        if (index >= readerItems.Count)
        {
            return CheckRemovedTupleItem(reader, writer.GetNode(writerItems[index]));
        }

        if (index >= writerItems.Count)
        {
            return CheckAddedTupleItem(reader.GetNode(readerItems[index]), writer);
        }

        return CheckReadable(reader.GetNode(readerItems[index]), writer.GetNode(writerItems[index]));
    }

    private bool CheckRemovedTupleItem(JsonSchemaNode reader, JsonSchemaNode removed)
    {
        if (IsOpenArray(reader))
        {
            return true;
        }

        if (FindUndeclaredItemSchema(reader) is { } undeclared)
        {
            if (!CheckReadable(reader.GetNode(undeclared), removed))
            {
                return ReportChange("ITEM_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL");
            }
        }
        else if (removed.Kind != JsonSchemaKind.Nothing)
        {
            return ReportChange("ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL");
        }

        return true;
    }

    private bool CheckAddedTupleItem(JsonSchemaNode added, JsonSchemaNode writer)
    {
        if (IsOpenArray(writer))
        {
            if (added.Kind != JsonSchemaKind.Any)
            {
                return ReportChange("ITEM_ADDED_TO_OPEN_CONTENT_MODEL");
            }
        }
        else if (FindUndeclaredItemSchema(writer) is { } undeclared
            && !CheckReadable(added, writer.GetNode(undeclared)))
        {
            return ReportChange("ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL");
        }

        return true;
    }

    private static JsonData? FindItemsSchema(JsonSchemaNode node)
    {
        var isTuple = node.Json["prefixItems"] != null || node.Json["items"] is { Kind: JsonKind.Array };
        return isTuple ? null : node.Json["items"];
    }

    /// <summary>The schema of the items after a tuple. Since draft 2020-12, its keyword is <c>items</c>.</summary>
    private static JsonData? FindAdditionalItemsSchema(JsonSchemaNode node)
    {
        if (node.Json["prefixItems"] != null)
        {
            return node.Json["items"];
        }

        return node.Json["items"] is null or { Kind: JsonKind.Array } ? node.Json["additionalItems"] : null;
    }

    /// <summary>
    /// The schema for the items after a tuple; null if there is no such schema, or if such items are refused.
    /// </summary>
    private static JsonData? FindUndeclaredItemSchema(JsonSchemaNode node)
    {
        var schema = FindAdditionalItemsSchema(node) ?? node.Json["unevaluatedItems"];
        return schema is { IsFalse: false } ? schema : null;
    }

    /// <returns>Always false.</returns>
    private bool ReportChange(string type, string relativePath) => CheckAtPath(relativePath, () => ReportChange(type));

    /// <returns>Always false.</returns>
    private bool ReportChange(string type) => ReportProblem(path => JsonSchemaProblems.Describe(type, path, check));
}
