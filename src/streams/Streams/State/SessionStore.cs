using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using Milena.Client;

namespace Milena.Streams;

/// <summary>A value for each key and session. Safe to read while the task writes.</summary>
public interface IReadOnlySessionStore<TKey, TValue> : IStateStore
{
    /// <summary>Gets the value of a key in one session. False if there is none with exactly these bounds.</summary>
    /// <param name="session">The timestamps of the session's first and last record.</param>
    bool TryGet(TKey key, Window session, [MaybeNullWhen(false)] out TValue value);

    /// <summary>The sessions of a key that overlap a time range, the earliest first.</summary>
    IEnumerable<KeyValuePair<Window, TValue>> Fetch(TKey key, DateTimeOffset from, DateTimeOffset to);
}

/// <summary>A value for each key and session.</summary>
/// <remarks>
/// A key's sessions never overlap, so their ends are unique. Entries are therefore indexed by the end, and store the
/// start in front of the value. So the time that <see cref="WindowEntries"/> calls <c>StartMs</c> is the session's end
/// here.
/// </remarks>
internal sealed class SessionStore<TKey, TValue>(
    string name, WindowEntries entries, ISerde<TKey> keys, ISerde<TValue> values, Changelog? changelog)
    : ExpiringStore(entries, changelog), IReadOnlySessionStore<TKey, TValue>, IPersistentStore
{
    private const int TimeBytes = sizeof(long);

    /// <summary>The suffix of a changelog key: the end of the session, and its beginning.</summary>
    private const int WindowBytes = 2 * TimeBytes;

    private readonly SerdeBytes<TKey> _keys = new(keys, changelog?.Topic ?? name, isKey: true);
    private readonly SerdeBytes<TValue> _values = new(values, changelog?.Topic ?? name, isKey: false);

    public string Name => name;

    public Maybe<TValue> Get(TKey key, Window session)
    {
        using var bytes = _keys.Write(key);
        if (Entries.Get(bytes.Span, session.EndMs) is not { } entry || ReadStartMs(entry) != session.StartMs)
        {
            return default;
        }

        return new Maybe<TValue>(ReadValue(entry));
    }

    /// <summary>The sessions of a key that overlap a time range, the earliest first.</summary>
    public IReadOnlyList<(Window Window, TValue Value)> Find(TKey key, long fromMs, long toMs)
    {
        using var bytes = _keys.Write(key);
        var sessions = new List<(Window Window, TValue Value)>();
        foreach (var (endMs, entry) in Entries.Fetch(bytes.Span, fromMs, long.MaxValue))
        {
            var startMs = ReadStartMs(entry);
            if (startMs > toMs)
            {
                break;
            }

            sessions.Add((new Window(startMs, endMs), ReadValue(entry)));
        }

        return sessions;
    }

    /// <summary>
    /// All sessions that end within an inclusive time range, sorted by end, then by start, then by key bytes.
    /// </summary>
    public IEnumerable<(Windowed<TKey> Key, Maybe<TValue> Value)> FetchAll(long fromMs, long toMs) =>
        Entries.FetchAll(fromMs, toMs)
            .OrderBy(entry => entry.StartMs)
            .ThenBy(entry => ReadStartMs(entry.Value))
            .Select(entry => DecodeSession(entry.Key, endMs: entry.StartMs, entry.Value));

    /// <param name="value">A missing value removes the session.</param>
    public void Put(TKey key, Window session, in Maybe<TValue> value, long timestampMs)
    {
        using var keyBytes = _keys.Write(key);
        byte[]? entry = null;
        if (value.Has)
        {
            using var valueBytes = _values.Write(value.Value);
            entry = CreateEntry(session.StartMs, valueBytes.Span);
        }

        Entries.Put(keyBytes.Span, session.EndMs, entry);
        if (Changelog is not null)
        {
            var sessionKey = new byte[keyBytes.Span.Length + WindowBytes];
            keyBytes.Span.CopyTo(sessionKey);
            BinaryPrimitives.WriteInt64BigEndian(sessionKey.AsSpan(keyBytes.Span.Length), session.EndMs);
            BinaryPrimitives.WriteInt64BigEndian(sessionKey.AsSpan(keyBytes.Span.Length + TimeBytes), session.StartMs);
            // Use at least the session's end as the timestamp: the changelog is purged by record timestamps, and a
            // session expires by its end.
            Changelog.Write(sessionKey, entry?.AsMemory(TimeBytes), Math.Max(timestampMs, session.EndMs));
        }
    }

    public void Restore(ReadOnlySpan<byte> key, byte[]? value, long timestampMs)
    {
        var keyBytes = key[..^WindowBytes];
        var end = BinaryPrimitives.ReadInt64BigEndian(key[^WindowBytes..]);
        var start = BinaryPrimitives.ReadInt64BigEndian(key[^TimeBytes..]);
        if (value is not null)
        {
            Entries.Put(keyBytes, end, CreateEntry(start, value));
        }
        else if (Entries.Get(keyBytes, end) is { } found && ReadStartMs(found) == start)
        {
            // The start must match too: a session that has grown backwards has the same end as the deleted one.
            Entries.Put(keyBytes, end, null);
        }
    }

    bool IReadOnlySessionStore<TKey, TValue>.TryGet(TKey key, Window session, [MaybeNullWhen(false)] out TValue value)
    {
        var found = Get(key, session);
        value = found.Value;
        return found.Has;
    }

    IEnumerable<KeyValuePair<Window, TValue>> IReadOnlySessionStore<TKey, TValue>.Fetch(
        TKey key, DateTimeOffset from, DateTimeOffset to) =>
        Find(key, from.ToUnixTimeMilliseconds(), to.ToUnixTimeMilliseconds())
            .Select(entry => KeyValuePair.Create(entry.Window, entry.Value));

    private static byte[] CreateEntry(long startMs, ReadOnlySpan<byte> value)
    {
        var entry = GC.AllocateUninitializedArray<byte>(TimeBytes + value.Length);
        BinaryPrimitives.WriteInt64BigEndian(entry, startMs);
        value.CopyTo(entry.AsSpan(TimeBytes));
        return entry;
    }

    private static long ReadStartMs(byte[] entry) => BinaryPrimitives.ReadInt64BigEndian(entry);

    private (Windowed<TKey> Key, Maybe<TValue> Value) DecodeSession(byte[] key, long endMs, byte[] entry)
    {
        var windowedKey = new Windowed<TKey>(_keys.Read(key), new Window(ReadStartMs(entry), endMs));
        return (windowedKey, new Maybe<TValue>(ReadValue(entry)));
    }

    private TValue ReadValue(byte[] entry) => _values.Read(entry.AsSpan(TimeBytes));
}
