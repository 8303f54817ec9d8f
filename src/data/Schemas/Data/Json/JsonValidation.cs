using System.Diagnostics;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text.Json;

namespace Milena.Schemas;

/// <summary>Validates one JSON document against a schema.</summary>
/// <param name="length">The size of the document in bytes. The limit on the work depends on it.</param>
internal sealed class JsonValidation(long length)
{
    /// <summary>The steps that a backtracking pattern is charged for each microsecond that it runs.</summary>
    private const int StepsPerMicrosecond = 10;

    /// <summary>How many characters of a value are compared or matched in one step.</summary>
    private const int CharactersPerStep = 16;

    /// <summary>A match that takes longer is timed a second time.</summary>
    private const int SlowMatchMicroseconds = 1000;

    /// <summary>
    /// Limits the checks of a value against a rule. Nested alternatives multiply, so a schema of a few lines can
    /// require 2^100 checks.
    /// </summary>
    private readonly long _maxSteps = 1_000_000 + (50 * length);

    private readonly DataPath _path = new();
    private int _silentDepth;
    private long _steps;

    /// <summary>The first problem, with its place; null if there is none.</summary>
    public string? Problem { get; private set; }

    /// <exception cref="FormatException">The document cannot be checked.</exception>
    public bool IsValid(JsonRule rule, JsonElement value)
    {
        try
        {
            return CheckRule(rule, value, evaluated: null);
        }
        catch (FormatException exception)
        {
            throw _path.WithLocation(exception);
        }
    }

    /// <param name="evaluated">
    /// Collects the evaluated items and properties for an "unevaluated…" keyword; null if no such keyword applies.
    /// </param>
    private bool CheckRule(JsonRule rule, JsonElement value, JsonEvaluated? evaluated)
    {
        ChargeSteps(1);
        if (!RuntimeHelpers.TryEnsureSufficientExecutionStack())
        {
            throw new FormatException("The schema refers to itself without end, or the document is nested too deeply.");
        }

        if (rule.RejectsEverything)
        {
            return ReportProblem($"nothing is allowed here (false)");
        }

        // An "unevaluated…" keyword sees only what its own schema evaluates.
        var hasUnevaluatedKeyword = rule.UnevaluatedItems != null || rule.UnevaluatedProperties != null;
        var ruleEvaluated = hasUnevaluatedKeyword ? new JsonEvaluated() : evaluated;
        if (!CheckTypes(rule, value)
            || !CheckValue(rule, value, ruleEvaluated)
            || !CheckCombinations(rule, value, ruleEvaluated))
        {
            return false;
        }

        if (hasUnevaluatedKeyword)
        {
            if (!CheckUnevaluated(rule, value, ruleEvaluated!))
            {
                return false;
            }

            evaluated?.Add(ruleEvaluated!);
        }

        return true;
    }

    private bool CheckTypes(JsonRule rule, JsonElement value)
    {
        var type = value.ValueKind switch
        {
            JsonValueKind.Null => JsonTypes.Null,
            JsonValueKind.True or JsonValueKind.False => JsonTypes.Boolean,
            JsonValueKind.String => JsonTypes.String,
            JsonValueKind.Array => JsonTypes.Array,
            JsonValueKind.Object => JsonTypes.Object,
            _ => JsonTypes.Number,
        };
        var allowsOnlyIntegers = (rule.Types & (JsonTypes.Number | JsonTypes.Integer)) == JsonTypes.Integer;
        if (type == JsonTypes.Number && allowsOnlyIntegers && JsonNumber.Of(value).IsWhole)
        {
            type = JsonTypes.Integer;
        }

        if (rule.Types != JsonTypes.None && (rule.Types & type) == 0)
        {
            return ReportProblem(
                $"{JsonValues.Describe(value)} is not of the type {rule.Types.ToString().ToLowerInvariant()} (type)");
        }

        if (rule.Enum == null && rule.Const == null)
        {
            return true;
        }

        var key = CreateEqualityKey(value);
        if (rule.Enum != null && !rule.Enum.Contains(key))
        {
            return ReportProblem($"{JsonValues.Describe(value)} is none of the allowed values (enum)");
        }

        if (rule.Const != null && rule.Const != key)
        {
            return ReportProblem($"{JsonValues.Describe(value)} is not the only allowed value (const)");
        }

        return true;
    }

    private bool CheckValue(JsonRule rule, JsonElement value, JsonEvaluated? evaluated) => value.ValueKind switch
    {
        JsonValueKind.Number => CheckNumber(rule, value),
        JsonValueKind.String => CheckText(rule, value),
        JsonValueKind.Array => CheckItems(rule, value, evaluated),
        JsonValueKind.Object => CheckProperties(rule, value, evaluated),
        _ => true,
    };

    private bool CheckNumber(JsonRule rule, JsonElement value)
    {
        if (rule is { Minimum: null, Maximum: null, ExclusiveMinimum: null, ExclusiveMaximum: null, MultipleOf: null })
        {
            return true;
        }

        var number = JsonNumber.Of(value);
        if (rule.Minimum is { } minimum && number.CompareTo(minimum) < 0)
        {
            return ReportProblem($"{value} is less than {minimum} (minimum)");
        }

        if (rule.Maximum is { } maximum && number.CompareTo(maximum) > 0)
        {
            return ReportProblem($"{value} is more than {maximum} (maximum)");
        }

        if (rule.ExclusiveMinimum is { } lowerBound && number.CompareTo(lowerBound) <= 0)
        {
            return ReportProblem($"{value} is not more than {lowerBound} (exclusiveMinimum)");
        }

        if (rule.ExclusiveMaximum is { } upperBound && number.CompareTo(upperBound) >= 0)
        {
            return ReportProblem($"{value} is not less than {upperBound} (exclusiveMaximum)");
        }

        if (rule.MultipleOf is { } divisor && !number.IsMultipleOf(divisor))
        {
            return ReportProblem($"{value} is no multiple of {divisor} (multipleOf)");
        }

        return true;
    }

    private bool CheckText(JsonRule rule, JsonElement value)
    {
        if (rule.MinLength == 0 && double.IsPositiveInfinity(rule.MaxLength) && rule.Pattern == null)
        {
            return true;
        }

        var text = JsonValues.GetString(value);
        // JSON Schema counts code points, so a surrogate pair counts as one character.
        var length = text.Length - text.Count(char.IsLowSurrogate);
        if (!CheckCount(length, rule.MinLength, rule.MaxLength, "characters", "minLength", "maxLength"))
        {
            return false;
        }

        if (rule.Pattern != null && !IsPatternMatch(rule.Pattern, text))
        {
            return ReportProblem($"{JsonValues.Describe(value)} does not match '{rule.Pattern}' (pattern)");
        }

        return true;
    }

    private bool CheckItems(JsonRule rule, JsonElement value, JsonEvaluated? evaluated)
    {
        if (!CheckCount(value.GetArrayLength(), rule.MinItems, rule.MaxItems, "items", "minItems", "maxItems"))
        {
            return false;
        }

        var itemKeys = rule.HasUniqueItems ? new HashSet<string>() : null;
        var index = 0;
        var containsMatches = 0;
        foreach (var item in value.EnumerateArray())
        {
            _path.Enter(index);
            var itemRule = index < rule.PrefixItems.Length ? rule.PrefixItems[index] : rule.Items;
            if (itemRule != null)
            {
                evaluated?.Items.Add(index);
                if (!CheckRule(itemRule, item, evaluated: null))
                {
                    return false;
                }
            }

            if (itemKeys != null && !itemKeys.Add(CreateEqualityKey(item)))
            {
                return ReportProblem($"{JsonValues.Describe(item)} stands more than once (uniqueItems)");
            }

            if (rule.Contains != null && CheckSilently(rule.Contains, item, evaluated: null))
            {
                containsMatches++;
                evaluated?.Items.Add(index);
            }

            _path.Leave();
            index++;
        }

        if (rule.Contains == null)
        {
            return true;
        }

        return CheckCount(
            containsMatches, rule.MinContains, rule.MaxContains,
            "items of the kind that it must contain", "contains", "maxContains");
    }

    private bool CheckProperties(JsonRule rule, JsonElement value, JsonEvaluated? evaluated)
    {
        if (!CheckCount(
            value.GetPropertyCount(),
            rule.MinProperties,
            rule.MaxProperties,
            "properties",
            "minProperties",
            "maxProperties"))
        {
            return false;
        }

        foreach (var member in value.EnumerateObject())
        {
            var name = JsonValues.GetMemberName(member);
            _path.Enter(name);
            if (!CheckProperty(rule, name, member.Value, evaluated))
            {
                return false;
            }

            if (rule.PropertyNames != null && !CheckPropertyName(rule.PropertyNames, name))
            {
                return false;
            }

            _path.Leave();
        }

        return CheckRequiredAndDependencies(rule, value, evaluated);
    }

    private bool CheckProperty(JsonRule rule, string name, JsonElement value, JsonEvaluated? evaluated)
    {
        var isEvaluated = rule.Properties.TryGetValue(name, out var property);
        if (isEvaluated && !CheckRule(property!, value, evaluated: null))
        {
            return false;
        }

        foreach (var (pattern, patternRule) in rule.PatternProperties)
        {
            if (IsPatternMatch(pattern, name))
            {
                isEvaluated = true;
                if (!CheckRule(patternRule, value, evaluated: null))
                {
                    return false;
                }
            }
        }

        if (!isEvaluated && rule.AdditionalProperties is { } additional)
        {
            isEvaluated = true;
            if (additional.RejectsEverything)
            {
                return ReportProblem($"the schema has no such property (additionalProperties)");
            }

            if (!CheckRule(additional, value, evaluated: null))
            {
                return false;
            }
        }

        if (isEvaluated)
        {
            evaluated?.Properties.Add(name);
        }

        return true;
    }

    private bool CheckPropertyName(JsonRule rule, string name)
    {
        using var json = JsonDocument.Parse(JsonSerializer.SerializeToUtf8Bytes(name));
        return CheckRule(rule, json.RootElement, evaluated: null);
    }

    private bool CheckRequiredAndDependencies(JsonRule rule, JsonElement value, JsonEvaluated? evaluated)
    {
        var constraintCount = rule.Required.Length + rule.DependentRequired.Count + rule.DependentSchemas.Count;
        if (constraintCount == 0)
        {
            return true;
        }

        var names = value.EnumerateObject().Select(JsonValues.GetMemberName).ToHashSet();
        ChargeSteps(constraintCount);
        foreach (var name in rule.Required)
        {
            if (!names.Contains(name))
            {
                return ReportProblem($"the property '{name}' is missing (required)");
            }
        }

        foreach (var (name, requiredNames) in rule.DependentRequired)
        {
            if (names.Contains(name) && requiredNames.FirstOrDefault(other => !names.Contains(other)) is { } missing)
            {
                return ReportProblem($"the property '{missing}' is missing, which '{name}' needs (dependentRequired)");
            }
        }

        foreach (var (name, dependent) in rule.DependentSchemas)
        {
            if (names.Contains(name) && !CheckRule(dependent, value, evaluated))
            {
                return false;
            }
        }

        return true;
    }

    private bool CheckCombinations(JsonRule rule, JsonElement value, JsonEvaluated? evaluated)
    {
        foreach (var part in rule.AllOf)
        {
            if (!CheckRule(part, value, evaluated))
            {
                return false;
            }
        }

        // Every matching alternative counts for an "unevaluated…" keyword. Without one, the first match is enough.
        var anyOfLimit = evaluated == null ? 1 : int.MaxValue;
        if (rule.AnyOf.Length > 0 && CountMatchingRules(rule.AnyOf, value, evaluated, anyOfLimit) == 0)
        {
            return ReportProblem($"{JsonValues.Describe(value)} fits none of the alternatives (anyOf)");
        }

        if (rule.OneOf.Length > 0)
        {
            var matches = CountMatchingRules(rule.OneOf, value, evaluated, stopAt: 2);
            if (matches != 1)
            {
                var quantity = matches == 0 ? "none" : "several";
                return ReportProblem($"{JsonValues.Describe(value)} fits {quantity} of the alternatives (oneOf)");
            }
        }

        if (rule.Not != null && CheckSilently(rule.Not, value, evaluated: null))
        {
            return ReportProblem($"{JsonValues.Describe(value)} is what is not allowed (not)");
        }

        if (rule.If == null)
        {
            return true;
        }

        var meetsCondition = CheckSilently(rule.If, value, evaluated);
        var consequence = meetsCondition ? rule.Then : rule.Else;
        return consequence == null || CheckRule(consequence, value, evaluated);
    }

    private bool CheckUnevaluated(JsonRule rule, JsonElement value, JsonEvaluated evaluated)
    {
        if (rule.UnevaluatedItems != null && value.ValueKind == JsonValueKind.Array)
        {
            var index = 0;
            foreach (var item in value.EnumerateArray())
            {
                _path.Enter(index);
                var wasUnevaluated = evaluated.Items.Add(index);
                if (wasUnevaluated && !CheckRule(rule.UnevaluatedItems, item, evaluated: null))
                {
                    return false;
                }

                _path.Leave();
                index++;
            }
        }

        if (rule.UnevaluatedProperties != null && value.ValueKind == JsonValueKind.Object)
        {
            foreach (var member in value.EnumerateObject())
            {
                var name = JsonValues.GetMemberName(member);
                _path.Enter(name);
                var wasUnevaluated = evaluated.Properties.Add(name);
                if (wasUnevaluated && !CheckRule(rule.UnevaluatedProperties, member.Value, evaluated: null))
                {
                    return false;
                }

                _path.Leave();
            }
        }

        return true;
    }

    private int CountMatchingRules(JsonRule[] rules, JsonElement value, JsonEvaluated? evaluated, int stopAt)
    {
        var matches = 0;
        foreach (var rule in rules)
        {
            if (CheckSilently(rule, value, evaluated))
            {
                matches++;
            }

            if (matches >= stopAt)
            {
                break;
            }
        }

        return matches;
    }

    /// <summary>Checks a value against a rule without reporting a failure as a problem.</summary>
    private bool CheckSilently(JsonRule rule, JsonElement value, JsonEvaluated? evaluated)
    {
        var depth = _path.Depth;
        var ruleEvaluated = evaluated == null ? null : new JsonEvaluated();
        _silentDepth++;
        var isValid = CheckRule(rule, value, ruleEvaluated);
        _silentDepth--;
        _path.LeaveTo(depth);
        if (isValid)
        {
            evaluated?.Add(ruleEvaluated!);
        }

        return isValid;
    }

    private bool CheckCount(
        int count, double minimum, double maximum, string unit, string minKeyword, string maxKeyword)
    {
        if (count < minimum)
        {
            return ReportProblem($"there are {count} {unit} instead of at least {minimum} ({minKeyword})");
        }

        if (count > maximum)
        {
            return ReportProblem($"there are {count} {unit} instead of at most {maximum} ({maxKeyword})");
        }

        return true;
    }

    private void ChargeSteps(long steps)
    {
        _steps += steps;
        if (_steps > _maxSteps)
        {
            throw new FormatException("The schema takes too long to check the document.");
        }
    }

    /// <summary>Creates the key for comparing a value, and charges steps in proportion to the value's length.</summary>
    private string CreateEqualityKey(JsonElement value)
    {
        ChargeSteps(JsonMarshal.GetRawUtf8Value(value).Length / CharactersPerStep);
        return JsonEquality.CreateKey(value);
    }

    private bool IsPatternMatch(JsonPattern pattern, string text)
    {
        ChargeSteps(1 + (text.Length / CharactersPerStep));
        if (pattern.IsLinear)
        {
            return pattern.IsMatch(text);
        }

        var (isMatch, microseconds) = TimeMatch(pattern, text);
        if (microseconds > SlowMatchMicroseconds)
        {
            // A paused thread can make a match look slow, which must not reject a valid document. Time it again and
            // take the shorter run: a pattern that really is slow is slow both times.
            microseconds = Math.Min(microseconds, TimeMatch(pattern, text).Microseconds);
        }

        ChargeSteps(microseconds * StepsPerMicrosecond);
        return isMatch;
    }

    private static (bool IsMatch, long Microseconds) TimeMatch(JsonPattern pattern, string text)
    {
        var start = Stopwatch.GetTimestamp();
        var isMatch = pattern.IsMatch(text);
        return (isMatch, (long)Stopwatch.GetElapsedTime(start).TotalMicroseconds);
    }

    /// <returns>Always false, as the result of the failed check.</returns>
    private bool ReportProblem([InterpolatedStringHandlerArgument("")] ref ProblemText problem)
    {
        if (_silentDepth == 0)
        {
            Problem ??= $"{_path}: {problem.Text}.";
        }

        return false;
    }

    /// <summary>
    /// A message that is formatted only if it will be reported, because alternatives fail very often.
    /// </summary>
    [InterpolatedStringHandler]
    private ref struct ProblemText
    {
        private DefaultInterpolatedStringHandler _text;

        public ProblemText(int literalLength, int formattedCount, JsonValidation validation, out bool shouldFormat)
        {
            shouldFormat = validation._silentDepth == 0;
            if (shouldFormat)
            {
                _text = new DefaultInterpolatedStringHandler(
                    literalLength, formattedCount, CultureInfo.InvariantCulture);
            }
        }

        public string Text => _text.ToStringAndClear();

        public void AppendLiteral(string text) => _text.AppendLiteral(text);

        public void AppendFormatted<T>(T value) => _text.AppendFormatted(value);
    }
}

/// <summary>
/// The items and properties that rules have evaluated. <c>unevaluatedItems</c> and <c>unevaluatedProperties</c> apply
/// to all others.
/// </summary>
internal sealed class JsonEvaluated
{
    public HashSet<int> Items { get; } = [];

    public HashSet<string> Properties { get; } = [];

    public void Add(JsonEvaluated other)
    {
        Items.UnionWith(other.Items);
        Properties.UnionWith(other.Properties);
    }
}
