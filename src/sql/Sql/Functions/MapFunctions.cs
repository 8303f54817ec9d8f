namespace Milena.Sql.Functions;

/// <summary>
/// Map functions. Where the order of entries is visible, it is the order of a Java HashMap, as queries written for
/// ksqlDB expect.
/// </summary>
internal static class MapFunctions
{
    public static void AddTo(FunctionCatalog catalog)
    {
        catalog.Define("AS_MAP", "A map of an array with keys and one with values. Keys without a value have null.")
            .AddOverload(
                "keys ARRAY<STRING>, values ARRAY<T> -> MAP<STRING, T>",
                arguments =>
                    ZipToMap(CollectionFunctions.AsList(arguments[0]), CollectionFunctions.AsList(arguments[1])));
        catalog.Define("MAP_KEYS", "The keys of a map.")
            .AddOverload(
                "map MAP<K, V> -> ARRAY<K>",
                arguments => InJavaOrder(arguments[0]).Select(entry => (object?)entry.Key).ToList());
        catalog.Define("MAP_VALUES", "The values of a map, in the order of MAP_KEYS.")
            .AddOverload(
                "map MAP<K, V> -> ARRAY<V>",
                arguments => InJavaOrder(arguments[0]).Select(entry => entry.Value).ToList());
        catalog.Define("MAP_UNION", "The entries of two maps; where both have a key, the value of the second.")
            .AddOverload(
                "map MAP<K, V>, others MAP<K, V> -> MAP<K, V>",
                arguments => MergeMaps([.. arguments.OfType<Dictionary<object, object?>>()]),
                takesNull: true);
        catalog.Define(
            "ENTRIES", "The entries of a map as structs with the key K and the value V, sorted by key if wanted.")
            .AddOverload(
                "map MAP<STRING, V>, is_sorted BOOLEAN -> ARRAY<STRUCT<K STRING, V V>>",
                arguments => GetEntries(arguments[0], (bool)arguments[1]!));
    }

    public static Dictionary<object, object?> AsMap(object? value) => (Dictionary<object, object?>)value!;

    public static Dictionary<object, object?> Transform(
        Dictionary<object, object?> map, object? keyLambda, object? valueLambda)
    {
        var result = new Dictionary<object, object?>();
        foreach (var (oldKey, oldValue) in map)
        {
            var newKey = CollectionFunctions.InvokeAndReserve(keyLambda, oldKey, oldValue)
                ?? throw new ArgumentException("TRANSFORM made a key that is null.");
            if (!result.TryAdd(newKey, CollectionFunctions.InvokeAndReserve(valueLambda, oldKey, oldValue)))
            {
                throw new ArgumentException($"TRANSFORM made the key {newKey} twice.");
            }
        }

        return result;
    }

    /// <summary>Orders the entries by the bucket that each key has in a Java HashMap of this size.</summary>
    public static IEnumerable<KeyValuePair<object, object?>> InJavaOrder(object? map)
    {
        var entries = AsMap(map);
        // A HashMap doubles its table when it is more than three quarters full.
        var buckets = 1;
        while (buckets * 3 / 4 < entries.Count)
        {
            buckets *= 2;
        }

        return entries.OrderBy(entry => GetBucket(GetJavaHashCode(entry.Key)));

        int GetBucket(int hash) => (hash ^ (hash >>> 16)) & (buckets - 1);
    }

    /// <summary>Reproduces Java's <c>hashCode()</c> of String, Long, Double, Boolean and Integer.</summary>
    private static int GetJavaHashCode(object key) => key switch
    {
        string text => text.Aggregate(0, (hash, character) => unchecked((hash * 31) + character)),
        long number => unchecked((int)(number ^ (number >>> 32))),
        double number => GetJavaHashCode(BitConverter.DoubleToInt64Bits(number)),
        bool flag => flag ? 1231 : 1237,
        int number => number,
        _ => Values.HashOf(key),
    };

    private static Dictionary<object, object?> ZipToMap(List<object?> keys, List<object?> values)
    {
        var map = new Dictionary<object, object?>();
        for (var i = 0; i < keys.Count; i++)
        {
            map[keys[i] ?? "null"] = i < values.Count ? values[i] : null;
        }

        return map;
    }

    private static Dictionary<object, object?>? MergeMaps(IReadOnlyList<Dictionary<object, object?>> maps)
    {
        if (maps.Count == 0)
        {
            return null;
        }

        var union = new Dictionary<object, object?>(maps[0]);
        foreach (var (key, value) in maps.Skip(1).SelectMany(map => map))
        {
            union[key] = value;
        }

        return union;
    }

    private static List<object?> GetEntries(object? map, bool isSorted)
    {
        var entries = isSorted
            ? AsMap(map).OrderBy(entry => (string)entry.Key, StringComparer.Ordinal)
            : InJavaOrder(map);
        return [.. entries.Select(entry => new[] { entry.Key, entry.Value })];
    }
}
