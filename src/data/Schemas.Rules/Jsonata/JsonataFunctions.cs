using System.Runtime.CompilerServices;

namespace Milena.Schemas.Rules;

/// <summary>
/// Finds JSONata's built-in functions. Those on lists and objects are defined here, the others in their own classes.
/// </summary>
internal static class JsonataFunctions
{
    private static readonly object Nothing = JsonataValues.Nothing;

    /// <summary>
    /// Each entry has a signature (see <see cref="JsonataSignature"/>) and a function of the arguments.
    /// </summary>
    private static readonly Dictionary<string, JsonataBuiltIn> GeneralFunctions = new()
    {
        ["count"] = new("a", static a => (long)GetInputItems(a).Count, TakesNothing: true),
        ["boolean"] = new("x-", static a => JsonataValues.IsTrue(a[0])),
        ["not"] = new("x-", static a => !JsonataValues.IsTrue(a[0])),
        ["exists"] = new("x", static a => a[0] != Nothing, TakesNothing: true),
        ["type"] = new("x", static a => a[0] switch
        {
            null => "null",
            bool => "boolean",
            string => "string",
            ValueMap => "object",
            JsonataFunction => "function",
            IReadOnlyList<object?> => "array",
            _ => "number",
        }),
        ["append"] = new("xx", static a => AppendLists(a[0], a[1]), TakesNothing: true),
        ["reverse"] = new("a", static a => JsonataList.Array(GetInputItems(a).Reverse())),
        ["shuffle"] = new("a", static a => JsonataList.Array(GetInputItems(a).Shuffle())),
        ["distinct"] = new(
            "x",
            static a => a[0] is IReadOnlyList<object?> list
                ? JsonataList.Array(list.Distinct(ValueMap.ByValue))
                : WrapNull(a[0])),
        ["zip"] = new("a+", ZipLists, TakesNothing: true),
        ["sort"] = new("af?", static a => SortItems(GetInputItems(a), a[1] as JsonataFunction)),
        ["keys"] = new(
            "x-",
            static a =>
                JsonataList.Sequence(GetInputItems(a).OfType<ValueMap>().SelectMany(map => map.Keys).Distinct())),
        ["lookup"] = new(
            "x-s", static a => WrapNull(a[1] is string name ? JsonataEvaluator.LookUpField(name, a[0]) : Nothing)),
        ["spread"] = new("x-", static a => WrapNull(SpreadMembers(a[0]))),
        ["merge"] = new("a<o>", static a => CreateObject(GetInputItems(a).SelectMany(map => (ValueMap)map!))),
        ["map"] = new(
            "af",
            static a => JsonataList.Sequence(
                GetInputItems(a)
                    .Select((item, i) => InvokeCallback(a, item, (long)i))
                    .Where(value => value != Nothing))),
        ["filter"] = new(
            "af",
            static a => JsonataList.Sequence(
                GetInputItems(a).Where((item, i) => JsonataValues.IsTrue(InvokeCallback(a, item, (long)i))))),
        ["single"] = new("af?", FindSingleItem),
        ["reduce"] = new("afx?", ReduceItems),
        ["each"] = new("o-f", static a =>
            JsonataList.Sequence(
                ((ValueMap)a[0]!)
                    .Select(member => InvokeCallback(a, member.Value, member.Key))
                    .Where(value => value != Nothing))),
        ["sift"] = new("o-f", FilterMembers),
        ["error"] = new(
            "s?",
            static a => throw new JsonataException(a[0] as string ?? "$error() function evaluated"),
            TakesNothing: true),
        ["assert"] = new("bs?", static a => AssertCondition(a[0], a[1] as string), TakesNothing: true),
    };

    private static readonly Dictionary<string, JsonataFunction> FunctionsByName = GeneralFunctions.Concat(
        JsonataStrings.Functions)
        .Concat(JsonataNumbers.Functions)
        .ToDictionary(function => function.Key, function => CreateFunction(function.Key, function.Value));

    /// <returns>Null if there is no such function.</returns>
    public static JsonataFunction? Find(string name) => FunctionsByName.GetValueOrDefault(name);

    private static JsonataFunction CreateFunction(string name, JsonataBuiltIn function)
    {
        var signature = new JsonataSignature(function.Signature);
        // '$map($, $string)' must not pass the index of an item as the flag for indenting.
        return new JsonataFunction(name == "string" ? 1 : signature.Count, Run, signature) { Name = $"'${name}'" };

        object? Run(IReadOnlyList<object?> arguments)
        {
            if (arguments.Count > 0 && arguments[0] == Nothing && !function.TakesNothing)
            {
                return Nothing;
            }

            foreach (var argument in arguments)
            {
                RuleBudget.SpendOn(argument);
            }

            try
            {
                var result = function.Apply(arguments)
                    ?? throw new JsonataCall(
                        FunctionsByName[name], [.. arguments.Where(argument => argument != Nothing)], Nothing)
                        .CreateArgumentError();
                return result == JsonataBuiltIn.Null ? null : result;
            }
            catch (Exception e) when (e is ArithmeticException or ArgumentException or FormatException)
            {
                throw new JsonataException($"'${name}' has no value here: {e.Message}", e);
            }
        }
    }

    private static object AppendLists(object? first, object? second)
    {
        if (first == Nothing)
        {
            return WrapNull(second);
        }

        if (second == Nothing)
        {
            return WrapNull(first);
        }

        return JsonataList.Array([.. JsonataValues.ListOf(first), .. JsonataValues.ListOf(second)]);
    }

    private static JsonataList ZipLists(IReadOnlyList<object?> arguments)
    {
        var lists = arguments.Select(JsonataValues.ListOf).ToList();
        var length = lists.Min(list => list.Count);
        var rows = Enumerable.Range(0, length).Select(index => JsonataList.Array(lists.Select(list => list[index])));
        return JsonataList.Array(rows);
    }

    private static object FilterMembers(IReadOnlyList<object?> arguments)
    {
        var members = (ValueMap)arguments[0]!;
        var matching = CreateObject(
            members.Where(member => JsonataValues.IsTrue(InvokeCallback(arguments, member.Value, member.Key))));
        return matching.Count > 0 ? matching : Nothing;
    }

    private static object FindSingleItem(IReadOnlyList<object?> arguments)
    {
        var hasPredicate = arguments[1] != Nothing;
        var found = GetInputItems(arguments)
            .Where((item, index) => !hasPredicate || JsonataValues.IsTrue(InvokeCallback(arguments, item, (long)index)))
            .ToList();
        if (found.Count != 1)
        {
            throw new JsonataException($"'$single' has found {found.Count} values.");
        }

        return WrapNull(found[0]);
    }

    private static object? ReduceItems(IReadOnlyList<object?> arguments)
    {
        if (arguments[1] is not JsonataFunction { Takes: >= 2 } reducer)
        {
            return null;
        }

        var items = GetInputItems(arguments);
        var result = arguments[2];
        var start = 0;
        if (result == Nothing && items.Count > 0)
        {
            // Without an initial value, the first item takes its place.
            result = items[0];
            start = 1;
        }

        for (var i = start; i < items.Count; i++)
        {
            result = reducer.Call(result, items[i], (long)i, arguments[0]);
        }

        return WrapNull(result);
    }

    private static object AssertCondition(object? condition, string? message)
    {
        if (condition is not true)
        {
            throw new JsonataException(message ?? "$assert() statement failed");
        }

        return Nothing;
    }

    /// <summary>The items of the first argument.</summary>
    private static IReadOnlyList<object?> GetInputItems(IReadOnlyList<object?> arguments) =>
        JsonataValues.ListOf(arguments[0]);

    /// <summary>Calls the callback (the second argument) for one item or member of the first argument.</summary>
    private static object? InvokeCallback(IReadOnlyList<object?> arguments, object? value, object key) =>
        ((JsonataFunction)arguments[1]!).Call(value, key, arguments[0]);

    private static ValueMap CreateObject(IEnumerable<KeyValuePair<object, object?>> members)
    {
        var map = new ValueMap();
        foreach (var (key, value) in members)
        {
            map[key] = value;
        }

        return map;
    }

    /// <summary>An object for each member of an object, or of the objects in an array.</summary>
    private static object? SpreadMembers(object? value)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        return value switch
        {
            ValueMap map => JsonataList.Sequence(map.Select(CreateSingleMemberObject)),
            IReadOnlyList<object?> { Count: > 0 } list =>
                JsonataList.Array(list.SelectMany(item => JsonataValues.ListOf(SpreadMembers(item)))),
            IReadOnlyList<object?> => Nothing,
            _ => value,
        };
    }

    private static object? CreateSingleMemberObject(KeyValuePair<object, object?> member)
    {
        RuleBudget.SpendOnMap();
        return new ValueMap { [member.Key] = member.Value };
    }

    private static object WrapNull(object? value) => value ?? JsonataBuiltIn.Null;

    /// <param name="comparer">
    /// Returns true if its first argument belongs after its second. Null for the natural order of numbers or strings.
    /// </param>
    private static JsonataList SortItems(IReadOnlyList<object?> items, JsonataFunction? comparer)
    {
        if (comparer is null
            && items.Count > 1
            && !items.All(ValueOrder.IsNumber)
            && !items.All(item => item is string))
        {
            throw new JsonataException("'$sort' takes numbers or strings, or a function that compares.");
        }

        return JsonataList.Array(JsonataValues.Sort(items, CompareItems));

        int CompareItems(object? left, object? right)
        {
            if (comparer is null)
            {
                return ValueOrder.Compare(left, right) ?? 0;
            }

            return JsonataValues.IsTrue(comparer.Call(left, right)) ? 1 : 0;
        }
    }
}
