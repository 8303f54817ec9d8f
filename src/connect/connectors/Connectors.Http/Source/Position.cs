using System.Collections;

namespace Milena.Connectors.Http;

/// <summary>
/// How far a source has read: the offset properties of the last record, and the hashes of the records seen with the
/// last timestamp. The hashes are needed because records with the same timestamp may arrive in different responses.
/// </summary>
internal sealed class Position
{
    public const string KeyName = "key";
    public const string TimeName = "timestamp";
    public const string SeenName = "milena.seen";

    /// <summary>
    /// The maximum number of hashes stored for one timestamp, because an offset must fit into one record of the offsets
    /// topic.
    /// </summary>
    private const int MaxStoredHashes = 60_000;

    private static readonly Dictionary<string, string?> NoProperties = [];

    private readonly Dictionary<long, int> _countsByHash = [];
    private readonly string? _seenKey;
    private long[] _seenHashes = [];
    private int _seenCount;

    public Position(IReadOnlyDictionary<string, string?> properties) => Properties = properties;

    private Position(IReadOnlyDictionary<string, string?> properties, long[]? seen)
        : this(properties)
    {
        foreach (var hash in seen ?? [])
        {
            AddHash(hash);
        }

        _seenKey = seen is null ? properties.GetValueOrDefault(KeyName) : null;
        if (properties.GetValueOrDefault(TimeName) is { } text && Moments.TryRead(text, TimeZoneInfo.Utc, out var time))
        {
            Time = time;
        }
    }

    /// <summary>
    /// The values that the next request can use: <c>key</c>, <c>timestamp</c>, and the properties that the user has
    /// named.
    /// </summary>
    public IReadOnlyDictionary<string, string?> Properties { get; private set; }

    public DateTimeOffset? Time { get; private set; }

    /// <param name="offset">
    /// An offset from this connector, from the Java connector that it replaces, or from a user.
    /// </param>
    /// <exception cref="ConnectException">The offset is invalid.</exception>
    public static Position From(IReadOnlyDictionary<string, object?> offset)
    {
        var properties = offset.Where(pair => pair.Key != SeenName)
            .ToDictionary(
                pair => pair.Key,
                pair => Convert.ToString(pair.Value, System.Globalization.CultureInfo.InvariantCulture));
        if (properties.GetValueOrDefault(TimeName) is { } time && !Moments.TryRead(time, TimeZoneInfo.Utc, out _))
        {
            throw new ConnectException(
                $"The offset's {TimeName} is '{time}'. It must be a time such as 2026-01-31T12:00:00Z.");
        }

        var hashes = offset.GetValueOrDefault(SeenName) is string seen ? Item.ReadHashes(seen) : null;
        return new Position(properties, hashes);
    }

    /// <summary>How many records equal to this one were seen with this timestamp.</summary>
    public int CountSeen(Item item)
    {
        if (_countsByHash.TryGetValue(item.Hash, out var count))
        {
            return count;
        }

        // An offset without hashes names only the key of its last record.
        var isLastRecord = _seenKey is not null && item.Key == _seenKey;
        return isLastRecord ? 1 : 0;
    }

    /// <summary>
    /// Whether the item has this position's timestamp or, if there are no timestamps, the same properties.
    /// </summary>
    public bool IsAt(Item item)
    {
        if (item.Time is { } time)
        {
            return time == Time;
        }

        return Time is null
            && item.Properties.Count > 0
            && item.Properties.All(property => Properties.GetValueOrDefault(property.Key) == property.Value);
    }

    /// <returns>This position with the item added, or a new position if the item is past it.</returns>
    public Position AdvanceTo(Item item)
    {
        var properties = new Dictionary<string, string?>(item.Properties) { [KeyName] = item.Key };
        if (item.Time is { } time)
        {
            properties[TimeName] = Moments.Write(time);
        }

        var next = IsAt(item) ? this : new Position(NoProperties) { Time = item.Time };
        next.Properties = properties;
        next.AddHash(item.Hash);
        return next;
    }

    /// <summary>A snapshot to store with a record. It does not change when the position advances.</summary>
    public IReadOnlyDictionary<string, object?> ToOffset() => new Offset(Properties, _seenHashes, _seenCount);

    private void AddHash(long hash)
    {
        if (_seenCount == _seenHashes.Length)
        {
            Array.Resize(ref _seenHashes, Math.Max(4, 2 * _seenCount));
        }

        _seenHashes[_seenCount++] = hash;
        _countsByHash[hash] = _countsByHash.GetValueOrDefault(hash) + 1;
    }

    /// <summary>
    /// An offset that encodes its hashes only when it is stored, because every record has an offset but few are stored.
    /// </summary>
    /// <param name="seen">Shared with the position. Its first entries, up to the count, never change.</param>
    private sealed class Offset(IReadOnlyDictionary<string, string?> properties, long[] seen, int count)
        : IReadOnlyDictionary<string, object?>
    {
        private Dictionary<string, object?>? _entries;

        public int Count => Entries.Count;

        public IEnumerable<string> Keys => Entries.Keys;

        public IEnumerable<object?> Values => Entries.Values;

        private Dictionary<string, object?> Entries => _entries ??= BuildEntries();

        public object? this[string key] => Entries[key];

        public bool ContainsKey(string key) => Entries.ContainsKey(key);

        public bool TryGetValue(string key, out object? value) => Entries.TryGetValue(key, out value);

        public IEnumerator<KeyValuePair<string, object?>> GetEnumerator() => Entries.GetEnumerator();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

        private Dictionary<string, object?> BuildEntries()
        {
            var entries = properties.ToDictionary(property => property.Key, property => (object?)property.Value);
            if (count > 0)
            {
                var first = Math.Max(0, count - MaxStoredHashes);
                entries[SeenName] = Item.WriteHashes(seen.AsSpan(first, count - first));
            }

            return entries;
        }
    }
}
