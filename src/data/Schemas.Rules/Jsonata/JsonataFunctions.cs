using System.Globalization;

namespace Milena.Schemas.Rules;

/// <summary>The functions that every expression has: on numbers, lists and objects here, on strings in <see cref="JsonataStrings"/>.</summary>
internal static class JsonataFunctions
{
    private static readonly object Nothing = JsonataValues.Nothing;

    private static readonly Dictionary<string, JsonataBuiltIn> General = new()
    {
        ["number"] = new(1, 1, static a => a switch
        {
            [long or double] => a[0],
            [bool value] => value ? 1L : 0L,
            [string text] when double.TryParse(text, NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent, CultureInfo.InvariantCulture, out var number) => JsonataValues.Simplify(number),
            _ => null,
        }),
        ["abs"] = Number(Math.Abs),
        ["floor"] = Number(Math.Floor),
        ["ceil"] = Number(Math.Ceiling),
        ["sqrt"] = Number(Math.Sqrt),
        ["power"] = new(2, 2, static a => JsonataValues.NumberOf(a[0]) is { } x && JsonataValues.NumberOf(a[1]) is { } y ? JsonataValues.Simplify(Math.Pow(x, y)) : null),
        ["round"] = new(1, 2, static a => JsonataValues.NumberOf(a[0]) is { } number && (a[1] == Nothing || a[1] is long) ? JsonataValues.Simplify(Round(number, a[1] as long? ?? 0)) : null),
        ["sum"] = Numbers(static numbers => numbers.Sum()),
        ["max"] = Numbers(static numbers => numbers.Max(), ofNone: false),
        ["min"] = Numbers(static numbers => numbers.Min(), ofNone: false),
        ["average"] = Numbers(static numbers => numbers.Average(), ofNone: false),
        ["count"] = new(0, 1, static a => (long)JsonataValues.ListOf(a[0]).Count),
        ["boolean"] = new(1, 1, static a => JsonataValues.IsTrue(a[0])),
        ["not"] = new(1, 1, static a => !JsonataValues.IsTrue(a[0])),
        ["exists"] = new(0, 1, static a => a[0] != Nothing),
        ["type"] = new(1, 1, static a => a[0] switch
        {
            null => "null",
            bool => "boolean",
            string => "string",
            ValueMap => "object",
            JsonataFunction => "function",
            IReadOnlyList<object?> => "array",
            _ => "number",
        }),
        ["append"] = new(0, 2, static a => a[0] == Nothing ? Or(a[1]) : a[1] == Nothing ? Or(a[0]) : List([.. JsonataValues.ListOf(a[0]), .. JsonataValues.ListOf(a[1])])),
        ["reverse"] = new(1, 1, static a => List(JsonataValues.ListOf(a[0]).Reverse())),
        ["distinct"] = new(1, 1, static a => a[0] is not IReadOnlyList<object?> list ? Or(a[0]) : List(list.Distinct(ValueMap.ByValue))),
        ["zip"] = new(1, int.MaxValue, static a => List(Enumerable.Range(0, a.Min(list => JsonataValues.ListOf(list).Count)).Select(i => (object?)List(a.Select(list => JsonataValues.ListOf(list)[i]))))),
        ["sort"] = new(1, 2, static a => Sort(JsonataValues.ListOf(a[0]), a[1] as JsonataFunction)),
        ["keys"] = new(1, 1, static a => Found(JsonataValues.ListOf(a[0]).OfType<ValueMap>().SelectMany(map => map.Keys).Distinct())),
        ["lookup"] = new(2, 2, static a => a[1] is string name ? Found(JsonataValues.ListOf(a[0]).OfType<ValueMap>().Where(map => map.ContainsKey(name)).SelectMany(map => map[name] is IReadOnlyList<object?> list ? list : [map[name]])) : null),
        ["spread"] = new(1, 1, static a => a[0] is ValueMap or IReadOnlyList<object?> ? Found(JsonataValues.ListOf(a[0]).SelectMany(item => item is ValueMap map ? map.Select(Single) : [item])) : Or(a[0])),
        ["merge"] = new(1, 1, static a =>
        {
            var merged = new ValueMap();
            foreach (var (key, value) in JsonataValues.ListOf(a[0]).SelectMany(one => one as ValueMap ?? throw new JsonataException("'$merge' takes objects alone.")))
            {
                merged[key] = value;
            }

            return merged;
        }),
        ["map"] = new(2, 2, static a => a[1] is JsonataFunction change ? Found(JsonataValues.ListOf(a[0]).Select((item, i) => change.Call(item, (long)i, a[0])).Where(value => value != Nothing)) : null),
        ["filter"] = new(2, 2, static a => a[1] is JsonataFunction test ? Found(JsonataValues.ListOf(a[0]).Where((item, i) => JsonataValues.IsTrue(test.Call(item, (long)i, a[0])))) : null),
        ["single"] = new(1, 2, static a =>
        {
            var found = JsonataValues.ListOf(a[0]).Where((item, i) => a[1] is not JsonataFunction test || JsonataValues.IsTrue(test.Call(item, (long)i, a[0]))).ToList();
            return found is [var only] ? Or(only) : throw new JsonataException($"'$single' has found {found.Count} values.");
        }),
        ["reduce"] = new(2, 3, static a =>
        {
            var items = JsonataValues.ListOf(a[0]);
            if (a[1] is not JsonataFunction { Takes: >= 2 } join)
            {
                return null;
            }

            var first = a[2] == Nothing ? 1 : 0;
            var result = first == 1 ? items.Count == 0 ? Nothing : items[0] : a[2];
            for (var i = first; i < items.Count; i++)
            {
                result = join.Call(result, items[i], (long)i, a[0]);
            }

            return Or(result);
        }),
        ["each"] = new(2, 2, static a => a is [ValueMap map, JsonataFunction change] ? Found(map.Select(member => change.Call(member.Value, member.Key, map)).Where(value => value != Nothing)) : null),
        ["sift"] = new(2, 2, static a =>
        {
            if (a is not [ValueMap map, JsonataFunction test])
            {
                return null;
            }

            var kept = new ValueMap();
            foreach (var (key, value) in map.Where(member => JsonataValues.IsTrue(test.Call(member.Value, member.Key, map))))
            {
                kept[key] = value;
            }

            return kept.Count == 0 ? Nothing : kept;
        }),
        ["error"] = new(0, 1, static a => throw new JsonataException(a[0] as string ?? "$error() function evaluated")),
        ["assert"] = new(1, 2, static a => a[0] is bool holds ? holds ? Nothing : throw new JsonataException(a[1] as string ?? "$assert() statement failed") : null),
        ["now"] = new(0, 0, static _ => DateTimeOffset.UtcNow.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture)),
        ["millis"] = new(0, 0, static _ => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()),
        ["fromMillis"] = new(1, 1, static a => a[0] is long time ? DateTimeOffset.FromUnixTimeMilliseconds(time).ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture) : null),
        ["toMillis"] = new(1, 1, static a => a[0] is string text && DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time) ? time.ToUnixTimeMilliseconds() : null),
    };

    private static readonly Dictionary<string, JsonataBuiltIn> All = General.Concat(JsonataStrings.Functions).ToDictionary();

    /// <summary>These are of use for values that were not found.</summary>
    private static readonly string[] TakeNothing = ["append", "count", "exists", "not", "error", "now", "millis"];

    /// <param name="input">What a call is about that leaves its first argument out.</param>
    /// <returns>Null where there is no such function.</returns>
    public static JsonataFunction? Find(string name, object? input) => !All.TryGetValue(name, out var function) ? null : new JsonataFunction(Math.Min(function.Most, 3), given =>
    {
        var arguments = given.Count == function.Least - 1 ? [input, .. given] : given.ToList();
        if (arguments.Count > function.Most || arguments.Count < function.Least)
        {
            throw new JsonataException($"'${name}' takes {function.Least}{(function.Most > function.Least ? " or more" : "")} arguments, and not {given.Count}.");
        }

        if (arguments.Count > 0 && arguments[0] == Nothing && !TakeNothing.Contains(name))
        {
            return Nothing;
        }

        while (arguments.Count < function.Most && function.Most < int.MaxValue)
        {
            arguments.Add(Nothing);
        }

        foreach (var argument in arguments)
        {
            RuleBudget.SpendOn(argument);
            if (argument is System.Text.RegularExpressions.Regex)
            {
                RuleBudget.CheckTime();
            }
        }

        try
        {
            var result = function.Apply([.. arguments]) ?? throw new JsonataException($"'${name}' does not take {string.Join(", ", given.Select(argument => JsonataValues.TextOf(argument)))}.");
            return result == JsonataBuiltIn.Null ? null : result;
        }
        catch (Exception e) when (e is ArithmeticException or ArgumentException or FormatException or System.Text.RegularExpressions.RegexMatchTimeoutException)
        {
            throw new JsonataException($"'${name}' has no value here: {e.Message}", e);
        }
    });

    private static object? Single(KeyValuePair<object, object?> member)
    {
        RuleBudget.SpendOnMap();
        return new ValueMap { [member.Key] = member.Value };
    }

    private static object Or(object? value) => value ?? JsonataBuiltIn.Null;

    private static JsonataList List(IEnumerable<object?> items)
    {
        var list = new JsonataList(isFound: false);
        Fill(list, items);
        return list;
    }

    private static JsonataList Found(IEnumerable<object?> items)
    {
        var list = new JsonataList();
        Fill(list, items);
        return list;
    }

    private static void Fill(JsonataList list, IEnumerable<object?> items)
    {
        foreach (var item in items)
        {
            RuleBudget.Spend();
            list.Add(item);
        }
    }

    private static JsonataBuiltIn Number(Func<double, double> apply) => new(1, 1, a => JsonataValues.NumberOf(a[0]) is { } number ? JsonataValues.Simplify(apply(number)) : null);

    private static JsonataBuiltIn Numbers(Func<IEnumerable<double>, double> apply, bool ofNone = true) => new(1, 1, a =>
    {
        var numbers = JsonataValues.ListOf(a[0]).Select(JsonataValues.NumberOf).ToList();
        return numbers.Contains(null) ? null : numbers.Count == 0 && !ofNone ? Nothing : JsonataValues.Simplify(apply(numbers.Select(number => number!.Value)));
    });

    /// <summary>To the nearest even digit where two are equally near.</summary>
    private static double Round(double number, long digits)
    {
        if (Math.Abs(number) >= 1e15 || digits is < -15 or > 15)
        {
            return number;
        }

        var scale = (decimal)Math.Pow(10, Math.Abs(digits));
        return (double)(digits >= 0 ? Math.Round((decimal)number, (int)digits, MidpointRounding.ToEven) : Math.Round((decimal)number / scale, MidpointRounding.ToEven) * scale);
    }

    /// <param name="isBehind">Says of two items whether the first belongs behind the second; null for the order of numbers or strings.</param>
    private static JsonataList Sort(IReadOnlyList<object?> items, JsonataFunction? isBehind)
    {
        if (isBehind is null && !items.All(ValueOrder.IsNumber) && !items.All(item => item is string))
        {
            throw new JsonataException("'$sort' takes numbers or strings, or a function that compares.");
        }

        return List(JsonataValues.Sort(items, (a, b) => isBehind is null ? ValueOrder.Compare(a, b) ?? 0 : JsonataValues.IsTrue(isBehind.Call(a, b)) ? 1 : 0));
    }
}
