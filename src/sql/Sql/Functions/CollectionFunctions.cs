using System.Collections;

namespace Milena.Sql.Functions;

/// <summary>Array functions. Null is treated as an ordinary item that equals another null.</summary>
internal static class CollectionFunctions
{
    private static readonly IEqualityComparer<object?> SqlValueComparer = new ValueComparer();

    public static void AddTo(FunctionCatalog catalog)
    {
        catalog.Define("ARRAY_LENGTH", "The number of items of an array.")
            .AddOverload("items ARRAY<T> -> INTEGER", arguments => AsList(arguments[0]).Count);
        catalog.Define("ARRAY_CONTAINS", "Whether an array has an item; false for a null array.")
            .AddOverload(
                "items ARRAY<T>, item T -> BOOLEAN",
                arguments => arguments[0] is not null && AsList(arguments[0]).Contains(arguments[1], SqlValueComparer),
                takesNull: true);
        catalog.Define("ARRAY_DISTINCT", "The different items of an array, in the order in which they come first.")
            .AddOverload(
                "items ARRAY<T> -> ARRAY<T>", arguments => AsList(arguments[0]).Distinct(SqlValueComparer).ToList());
        catalog.Define("ARRAY_EXCEPT", "The different items of one array that another does not have.")
            .AddOverload(
                "items ARRAY<T>, without ARRAY<T> -> ARRAY<T>",
                arguments => AsList(arguments[0]).Except(AsList(arguments[1]), SqlValueComparer).ToList());
        catalog.Define("ARRAY_INTERSECT", "The different items that both arrays have.")
            .AddOverload(
                "items ARRAY<T>, others ARRAY<T> -> ARRAY<T>",
                arguments => AsList(arguments[0]).Intersect(AsList(arguments[1]), SqlValueComparer).ToList());
        catalog.Define("ARRAY_UNION", "The different items of both arrays.")
            .AddOverload(
                "items ARRAY<T>, others ARRAY<T> -> ARRAY<T>",
                arguments => AsList(arguments[0]).Union(AsList(arguments[1]), SqlValueComparer).ToList());
        catalog.Define("ARRAY_CONCAT", "The items of one array, and those of another behind them.")
            .AddOverload(
                "items ARRAY<T>, others ARRAY<T> -> ARRAY<T>",
                arguments => ConcatArrays(arguments[0], arguments[1]),
                takesNull: true);
        catalog.Define("ARRAY_REMOVE", "An array without all items that are the same as a value.")
            .AddOverload(
                "items ARRAY<T>, item T -> ARRAY<T>",
                arguments => RemoveItem(arguments[0], arguments[1]),
                takesNull: true);
        catalog.Define("ARRAY_MAX", "The largest item of an array; nulls are ignored.")
            .AddOverload(
                "items ARRAY<T> -> T",
                arguments => AsList(arguments[0])
                    .OfType<object>()
                    .DefaultIfEmpty(null!)
                    .Max(Comparer<object>.Create(Values.Compare)));
        catalog.Define("ARRAY_MIN", "The smallest item of an array; nulls are ignored.")
            .AddOverload(
                "items ARRAY<T> -> T",
                arguments => AsList(arguments[0])
                    .OfType<object>()
                    .DefaultIfEmpty(null!)
                    .Min(Comparer<object>.Create(Values.Compare)));
        catalog.Define(
            "ARRAY_SORT", "The items of an array in ascending (ASC) or descending (DESC) order; nulls come last.")
            .AddOverload("items ARRAY<T> -> ARRAY<T>", arguments => SortItems(AsList(arguments[0]), "ASC"))
            .AddOverload(
                "items ARRAY<T>, direction STRING -> ARRAY<T>",
                arguments => SortItems(AsList(arguments[0]), (string)arguments[1]!));
        catalog.Define(
            "ARRAY_JOIN", "The items of an array as one text with a delimiter between them, a comma unless given.")
            .AddOverloadFactory(
                "items ARRAY<T> -> STRING", types => arguments => JoinItems(arguments[0], types[0], ","))
            .AddOverloadFactory(
                "items ARRAY<T>, delimiter STRING -> STRING",
                types => arguments => JoinItems(arguments[0], types[0], (string?)arguments[1] ?? ""),
                takesNull: true);
        catalog.Define(
            "SLICE",
            "The items of an array from one position to another, both included and counted from 1. Null stands for the first or last; "
                + "null is the result where the array is shorter.")
            .AddOverload(
                "items ARRAY<T>, from INTEGER, to INTEGER -> ARRAY<T>",
                arguments => arguments[0] is null
                    ? null
                    : SliceItems(AsList(arguments[0]), (int?)arguments[1], (int?)arguments[2]),
                takesNull: true);
        catalog.Define("AS_VALUE", "The same value. It copies a key column into the value of a record.")
            .AddOverload("key T -> T", arguments => arguments[0]);
        DefineLambdaFunctions(catalog);
    }

    private static void DefineLambdaFunctions(FunctionCatalog catalog)
    {
        catalog.Define(
            "TRANSFORM",
            "Each item of an array, or each key and value of a map, as functions change it.",
            category: "LAMBDA")
            .AddOverload(
                "items ARRAY<T>, change (T) => U -> ARRAY<U>",
                arguments => AsList(arguments[0]).ConvertAll(item => InvokeAndReserve(arguments[1], item)))
            .AddOverload(
                "map MAP<K, V>, key (K, V) => T, value (K, V) => U -> MAP<T, U>",
                arguments => MapFunctions.Transform(MapFunctions.AsMap(arguments[0]), arguments[1], arguments[2]));
        catalog.Define(
            "FILTER",
            "The items of an array, or the entries of a map, for which a function gives true.",
            category: "LAMBDA")
            .AddOverload(
                "items ARRAY<T>, condition (T) => BOOLEAN -> ARRAY<T>",
                arguments => AsList(arguments[0]).FindAll(item => InvokeLambda(arguments[1], item) is true))
            .AddOverload(
                "map MAP<K, V>, condition (K, V) => BOOLEAN -> MAP<K, V>",
                arguments => MapFunctions.AsMap(arguments[0])
                    .Where(entry => InvokeLambda(arguments[1], entry.Key, entry.Value) is true)
                    .ToDictionary());
        catalog.Define(
            "REDUCE",
            "Goes through an array or a map with a function that gets what it gave last, and an item or a key and value.",
            category: "LAMBDA")
            .AddOverload(
                "items ARRAY<T>, start S, next (S, T) => S -> S",
                arguments => ReduceArray(arguments[0], arguments[1], arguments[2]),
                takesNull: true)
            .AddOverload(
                "map MAP<K, V>, start S, next (S, K, V) => S -> S",
                arguments => ReduceMap(arguments[0], arguments[1], arguments[2]),
                takesNull: true);
    }

    public static List<object?> AsList(object? value) => value as List<object?> ?? [.. ((IList)value!).Cast<object?>()];

    /// <summary>Calls a lambda.</summary>
    public static object? InvokeLambda(object? function, params object?[] arguments) =>
        ((Func<object?[], object?>)function!)(arguments);

    /// <summary>Calls a lambda and reserves memory for its result. For callers that retain every result.</summary>
    public static object? InvokeAndReserve(object? function, params object?[] arguments)
    {
        var result = InvokeLambda(function, arguments);
        CallGuard.Reserve(Sizes.Entry + Sizes.Of(result));
        return result;
    }

    private static object? ConcatArrays(object? first, object? second)
    {
        if (first is null || second is null)
        {
            return first ?? second;
        }

        return AsList(first).Concat(AsList(second)).ToList();
    }

    private static List<object?>? RemoveItem(object? items, object? unwanted)
    {
        if (items is null)
        {
            return null;
        }

        return AsList(items).Where(item => !Values.AreEqual(item, unwanted)).ToList();
    }

    private static object? ReduceArray(object? items, object? state, object? reducer)
    {
        if (items is null || state is null)
        {
            return state;
        }

        foreach (var item in AsList(items))
        {
            state = InvokeLambda(reducer, state, item);
        }

        return state;
    }

    private static object? ReduceMap(object? map, object? state, object? reducer)
    {
        if (map is null || state is null)
        {
            return state;
        }

        foreach (var (key, value) in MapFunctions.InJavaOrder(map))
        {
            state = InvokeLambda(reducer, state, key, value);
        }

        return state;
    }

    private static string? JoinItems(object? items, SqlType? type, string delimiter)
    {
        if (items is null)
        {
            return null;
        }

        var itemType = (type as ArrayType)?.Item ?? SqlType.String;
        var isSupported = itemType.IsNumber || itemType == SqlType.String || itemType == SqlType.Boolean;
        if (!isSupported)
        {
            throw new ArgumentException($"ARRAY_JOIN takes texts, numbers and Booleans, and not {itemType}.");
        }

        var texts = AsList(items).Select(item => item is null ? "null" : Values.TextOf(item, itemType));
        return TextFunctions.Join(delimiter, [.. texts]);
    }

    private static List<object?>? SortItems(List<object?> items, string direction)
    {
        var sorted = items.OfType<object>().Order(Comparer<object>.Create(Values.Compare));
        return direction.ToUpperInvariant() switch
        {
            "ASC" or "ASCENDING" => [.. sorted, .. items.Where(item => item is null)],
            "DESC" or "DESCENDING" => [.. sorted.Reverse(), .. items.Where(item => item is null)],
            _ => null,
        };
    }

    private static List<object?>? SliceItems(List<object?> items, int? from, int? to)
    {
        var start = (from ?? 1) - 1;
        var end = to ?? items.Count;
        var isOutOfRange = start < 0 || end > items.Count || start > end;
        return isOutOfRange ? null : items[start..end];
    }

    private sealed class ValueComparer : IEqualityComparer<object?>
    {
        public new bool Equals(object? x, object? y) => Values.AreEqual(x, y);

        public int GetHashCode(object? value) => Values.HashOf(value);
    }
}
