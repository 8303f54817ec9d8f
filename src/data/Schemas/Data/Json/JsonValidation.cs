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
    private const int StepsInMicrosecond = 10;

    /// <summary>A match that takes longer is timed a second time.</summary>
    private const int SlowMatchMicroseconds = 1000;

    /// <summary>
    /// Limits the checks of a value against a rule. Nested alternatives multiply, so a schema of a few lines can require 2^100 checks.
    /// </summary>
    private readonly long _maxSteps = 1_000_000 + (50 * length);

    private readonly DataPath _place = new();
    private int _silent;
    private long _steps;

    /// <summary>The first problem, with its place; null if there is none.</summary>
    public string? Problem { get; private set; }

    /// <exception cref="FormatException">The document cannot be checked.</exception>
    public bool IsValid(JsonRule rule, JsonElement value)
    {
        try
        {
            return Check(rule, value, null);
        }
        catch (FormatException exception)
        {
            throw _place.WithLocation(exception);
        }
    }

    /// <param name="seen">Collects the evaluated items and properties for an "unevaluated…" keyword; null if no such keyword applies.</param>
    private bool Check(JsonRule rule, JsonElement value, JsonEvaluated? seen)
    {
        Spend(1);
        if (!RuntimeHelpers.TryEnsureSufficientExecutionStack())
        {
            throw new FormatException("The schema refers to itself without end, or the document is nested too deeply.");
        }

        if (rule.IsNothing)
        {
            return Fail($"nothing is allowed here (false)");
        }

        var own = rule.UnevaluatedItems != null || rule.UnevaluatedProperties != null ? new JsonEvaluated() : seen;
        if (!CheckTypes(rule, value) || !CheckValue(rule, value, own) || !CheckCombinations(rule, value, own))
        {
            return false;
        }

        if (own != seen)
        {
            if (!CheckUnseen(rule, value, own!))
            {
                return false;
            }

            seen?.Add(own!);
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
        if (type == JsonTypes.Number && (rule.Types & (JsonTypes.Number | JsonTypes.Integer)) == JsonTypes.Integer && JsonNumber.Of(value).IsWhole)
        {
            type = JsonTypes.Integer;
        }

        if (rule.Types != JsonTypes.None && (rule.Types & type) == 0)
        {
            return Fail($"{JsonValues.Describe(value)} is not of the type {rule.Types.ToString().ToLowerInvariant()} (type)");
        }

        if (rule.Enum == null && rule.Const == null)
        {
            return true;
        }

        var key = KeyOf(value);
        return rule.Enum?.Contains(key) == false ? Fail($"{JsonValues.Describe(value)} is none of the allowed values (enum)")
            : rule.Const == null || rule.Const == key || Fail($"{JsonValues.Describe(value)} is not the only allowed value (const)");
    }

    private bool CheckValue(JsonRule rule, JsonElement value, JsonEvaluated? seen) => value.ValueKind switch
    {
        JsonValueKind.Number => CheckNumber(rule, value),
        JsonValueKind.String => CheckText(rule, value),
        JsonValueKind.Array => CheckItems(rule, value, seen),
        JsonValueKind.Object => CheckProperties(rule, value, seen),
        _ => true,
    };

    private bool CheckNumber(JsonRule rule, JsonElement value)
    {
        if (rule.Minimum == null && rule.Maximum == null && rule.ExclusiveMinimum == null && rule.ExclusiveMaximum == null && rule.MultipleOf == null)
        {
            return true;
        }

        var number = JsonNumber.Of(value);
        return (rule.Minimum is not { } minimum || number.CompareTo(minimum) >= 0 || Fail($"{value} is less than {minimum} (minimum)"))
            && (rule.Maximum is not { } maximum || number.CompareTo(maximum) <= 0 || Fail($"{value} is more than {maximum} (maximum)"))
            && (rule.ExclusiveMinimum is not { } above || number.CompareTo(above) > 0 || Fail($"{value} is not more than {above} (exclusiveMinimum)"))
            && (rule.ExclusiveMaximum is not { } below || number.CompareTo(below) < 0 || Fail($"{value} is not less than {below} (exclusiveMaximum)"))
            && (rule.MultipleOf is not { } divisor || number.IsMultipleOf(divisor) || Fail($"{value} is no multiple of {divisor} (multipleOf)"));
    }

    private bool CheckText(JsonRule rule, JsonElement value)
    {
        if (rule.MinLength == 0 && double.IsPositiveInfinity(rule.MaxLength) && rule.Pattern == null)
        {
            return true;
        }

        var text = JsonValues.TextOf(value);
        // JSON Schema counts code points, so a surrogate pair counts as one character.
        var length = text.Length - text.Count(char.IsLowSurrogate);
        return CheckCount(length, rule.MinLength, rule.MaxLength, "characters", "minLength", "maxLength")
            && (rule.Pattern == null || Matches(rule.Pattern, text)
                || Fail($"{JsonValues.Describe(value)} does not match '{rule.Pattern}' (pattern)"));
    }

    private bool CheckItems(JsonRule rule, JsonElement value, JsonEvaluated? seen)
    {
        if (!CheckCount(value.GetArrayLength(), rule.MinItems, rule.MaxItems, "items", "minItems", "maxItems"))
        {
            return false;
        }

        var unique = rule.HasUniqueItems ? new HashSet<string>() : null;
        var index = 0;
        var contained = 0;
        foreach (var item in value.EnumerateArray())
        {
            _place.Enter(index);
            var itemRule = index < rule.FirstItems.Length ? rule.FirstItems[index] : rule.Items;
            if (itemRule != null)
            {
                seen?.Items.Add(index);
                if (!Check(itemRule, item, null))
                {
                    return false;
                }
            }

            if (unique?.Add(KeyOf(item)) == false)
            {
                return Fail($"{JsonValues.Describe(item)} stands more than once (uniqueItems)");
            }

            if (rule.Contains != null && Tries(rule.Contains, item, null))
            {
                contained++;
                seen?.Items.Add(index);
            }

            _place.Leave();
            index++;
        }

        return rule.Contains == null
            || CheckCount(contained, rule.MinContains, rule.MaxContains, "items of the kind that it must contain", "contains", "maxContains");
    }

    private bool CheckProperties(JsonRule rule, JsonElement value, JsonEvaluated? seen)
    {
        if (!CheckCount(value.GetPropertyCount(), rule.MinProperties, rule.MaxProperties, "properties", "minProperties", "maxProperties"))
        {
            return false;
        }

        foreach (var member in value.EnumerateObject())
        {
            var name = JsonValues.NameOf(member);
            _place.Enter(name);
            if (!CheckProperty(rule, name, member.Value, seen) || (rule.PropertyNames != null && !CheckName(rule.PropertyNames, name)))
            {
                return false;
            }

            _place.Leave();
        }

        return CheckPresence(rule, value, seen);
    }

    private bool CheckProperty(JsonRule rule, string name, JsonElement value, JsonEvaluated? seen)
    {
        var isKnown = rule.Properties.TryGetValue(name, out var property);
        if (isKnown && !Check(property!, value, null))
        {
            return false;
        }

        foreach (var (pattern, patternRule) in rule.PatternProperties)
        {
            if (Matches(pattern, name))
            {
                isKnown = true;
                if (!Check(patternRule, value, null))
                {
                    return false;
                }
            }
        }

        if (!isKnown && rule.AdditionalProperties is { } additional)
        {
            isKnown = true;
            if (additional.IsNothing ? !Fail($"the schema has no such property (additionalProperties)") : !Check(additional, value, null))
            {
                return false;
            }
        }

        if (isKnown)
        {
            seen?.Properties.Add(name);
        }

        return true;
    }

    private bool CheckName(JsonRule rule, string name)
    {
        using var json = JsonDocument.Parse(JsonSerializer.SerializeToUtf8Bytes(name));
        return Check(rule, json.RootElement, null);
    }

    private bool CheckPresence(JsonRule rule, JsonElement value, JsonEvaluated? seen)
    {
        if (rule.Required.Length + rule.DependentRequired.Count + rule.DependentSchemas.Count == 0)
        {
            return true;
        }

        var names = value.EnumerateObject().Select(JsonValues.NameOf).ToHashSet();
        Spend(rule.Required.Length + rule.DependentRequired.Count + rule.DependentSchemas.Count);
        foreach (var name in rule.Required)
        {
            if (!names.Contains(name))
            {
                return Fail($"the property '{name}' is missing (required)");
            }
        }

        foreach (var (name, others) in rule.DependentRequired)
        {
            if (names.Contains(name) && others.FirstOrDefault(other => !names.Contains(other)) is { } missing)
            {
                return Fail($"the property '{missing}' is missing, which '{name}' needs (dependentRequired)");
            }
        }

        foreach (var (name, dependent) in rule.DependentSchemas)
        {
            if (names.Contains(name) && !Check(dependent, value, seen))
            {
                return false;
            }
        }

        return true;
    }

    private bool CheckCombinations(JsonRule rule, JsonElement value, JsonEvaluated? seen)
    {
        foreach (var part in rule.AllOf)
        {
            if (!Check(part, value, seen))
            {
                return false;
            }
        }

        if (rule.AnyOf.Length > 0 && CountOf(rule.AnyOf, value, seen, enough: seen == null ? 1 : int.MaxValue) == 0)
        {
            return Fail($"{JsonValues.Describe(value)} fits none of the alternatives (anyOf)");
        }

        if (rule.OneOf.Length > 0 && CountOf(rule.OneOf, value, seen, enough: 2) is not 1 and var fitting)
        {
            return Fail($"{JsonValues.Describe(value)} fits {(fitting == 0 ? "none" : "several")} of the alternatives (oneOf)");
        }

        if (rule.Not != null && Tries(rule.Not, value, null))
        {
            return Fail($"{JsonValues.Describe(value)} is what is not allowed (not)");
        }

        return rule.If == null || (Tries(rule.If, value, seen) ? rule.Then : rule.Else) is not { } consequence || Check(consequence, value, seen);
    }

    private bool CheckUnseen(JsonRule rule, JsonElement value, JsonEvaluated seen)
    {
        if (rule.UnevaluatedItems != null && value.ValueKind == JsonValueKind.Array)
        {
            var index = 0;
            foreach (var item in value.EnumerateArray())
            {
                _place.Enter(index);
                if (seen.Items.Add(index++) && !Check(rule.UnevaluatedItems, item, null))
                {
                    return false;
                }

                _place.Leave();
            }
        }

        if (rule.UnevaluatedProperties != null && value.ValueKind == JsonValueKind.Object)
        {
            foreach (var member in value.EnumerateObject())
            {
                var name = JsonValues.NameOf(member);
                _place.Enter(name);
                if (seen.Properties.Add(name) && !Check(rule.UnevaluatedProperties, member.Value, null))
                {
                    return false;
                }

                _place.Leave();
            }
        }

        return true;
    }

    private int CountOf(JsonRule[] rules, JsonElement value, JsonEvaluated? seen, int enough)
    {
        var fitting = 0;
        foreach (var rule in rules)
        {
            fitting += Tries(rule, value, seen) ? 1 : 0;
            if (fitting >= enough)
            {
                break;
            }
        }

        return fitting;
    }

    /// <summary>Checks a value against a rule without reporting a failure as a problem.</summary>
    private bool Tries(JsonRule rule, JsonElement value, JsonEvaluated? seen)
    {
        var depth = _place.Depth;
        var own = seen == null ? null : new JsonEvaluated();
        _silent++;
        var isValid = Check(rule, value, own);
        _silent--;
        _place.LeaveTo(depth);
        if (isValid)
        {
            seen?.Add(own!);
        }

        return isValid;
    }

    private bool CheckCount(int count, double minimum, double maximum, string things, string minimumRule, string maximumRule) =>
        (count >= minimum || Fail($"there are {count} {things} instead of at least {minimum} ({minimumRule})"))
        && (count <= maximum || Fail($"there are {count} {things} instead of at most {maximum} ({maximumRule})"));

    private void Spend(long steps)
    {
        _steps += steps;
        if (_steps > _maxSteps)
        {
            throw new FormatException("The schema takes too long to check the document.");
        }
    }

    /// <summary>Charges steps in proportion to the value's length, which is what comparing it costs.</summary>
    private string KeyOf(JsonElement value)
    {
        Spend(JsonMarshal.GetRawUtf8Value(value).Length / 16);
        return JsonEquality.KeyOf(value);
    }

    private bool Matches(JsonPattern pattern, string text)
    {
        Spend(1 + (text.Length / 16));
        if (pattern.IsLinear)
        {
            return pattern.IsMatch(text);
        }

        var (isMatch, microseconds) = TimeMatch(pattern, text);
        if (microseconds > SlowMatchMicroseconds)
        {
            // The thread may have been paused, which must not reject a valid document. A slow pattern is slow again.
            microseconds = Math.Min(microseconds, TimeMatch(pattern, text).Microseconds);
        }

        Spend(microseconds * StepsInMicrosecond);
        return isMatch;
    }

    private static (bool IsMatch, long Microseconds) TimeMatch(JsonPattern pattern, string text)
    {
        var start = Stopwatch.GetTimestamp();
        var isMatch = pattern.IsMatch(text);
        return (isMatch, (long)Stopwatch.GetElapsedTime(start).TotalMicroseconds);
    }

    private bool Fail([InterpolatedStringHandlerArgument("")] ref ProblemText problem)
    {
        if (_silent == 0)
        {
            Problem ??= $"{_place}: {problem.Text}.";
        }

        return false;
    }

    /// <summary>A message that is formatted only if it will be reported, because alternatives fail very often.</summary>
    [InterpolatedStringHandler]
    private ref struct ProblemText
    {
        private DefaultInterpolatedStringHandler _text;

        public ProblemText(int literalLength, int formattedCount, JsonValidation validation, out bool isRead)
        {
            isRead = validation._silent == 0;
            _text = isRead ? new DefaultInterpolatedStringHandler(literalLength, formattedCount, CultureInfo.InvariantCulture) : default;
        }

        public string Text => _text.ToStringAndClear();

        public void AppendLiteral(string text) => _text.AppendLiteral(text);

        public void AppendFormatted<T>(T value) => _text.AppendFormatted(value);
    }
}

/// <summary>
/// The items and properties that rules have evaluated. <c>unevaluatedItems</c> and <c>unevaluatedProperties</c> apply to all others.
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
