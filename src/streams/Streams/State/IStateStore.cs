using System.Diagnostics.CodeAnalysis;
using Milena.Client;

namespace Milena.Streams;

/// <summary>The local state of a task. It is backed by a changelog topic, so that it survives the task.</summary>
public interface IStateStore
{
    /// <summary>The name that the store has in its topology.</summary>
    string Name { get; }
}

/// <summary>A value for each key. Safe to read while the task writes.</summary>
public interface IReadOnlyKeyValueStore<TKey, TValue> : IStateStore
{
    /// <summary>The number of entries.</summary>
    long Count { get; }

    /// <summary>Gets the value of a key. False if there is none.</summary>
    bool TryGet(TKey key, [MaybeNullWhen(false)] out TValue value);

    /// <summary>All entries, in the order of their keys' bytes.</summary>
    IEnumerable<KeyValuePair<TKey, TValue>> All();

    /// <summary>
    /// The entries from one key to another, both included, in the order of their bytes: negative numbers sort after the
    /// others.
    /// </summary>
    IEnumerable<KeyValuePair<TKey, TValue>> Range(TKey from, TKey to);

    /// <summary>As <see cref="All"/>, the last key first.</summary>
    IEnumerable<KeyValuePair<TKey, TValue>> ReverseAll() => All().Reverse();

    /// <summary>
    /// As <see cref="Range"/>, the last key first. <paramref name="from"/> is the lower key here too.
    /// </summary>
    IEnumerable<KeyValuePair<TKey, TValue>> ReverseRange(TKey from, TKey to) => Range(from, to).Reverse();

    /// <summary>The entries whose serialized keys start with the serialized prefix, sorted by key bytes.</summary>
    /// <param name="format">
    /// Writes the prefix; null for the default format of its type, which is UTF-8 for a string.
    /// </param>
    /// <exception cref="NotSupportedException">
    /// The store is not one of this library's, and does not know the bytes of its keys.
    /// </exception>
    IEnumerable<KeyValuePair<TKey, TValue>> WithPrefix<TPrefix>(TPrefix prefix, ISerde<TPrefix>? format = null) =>
        throw new NotSupportedException($"{GetType().Name} does not know the bytes of its keys.");
}

/// <summary>A value for each key, for processors.</summary>
public interface IKeyValueStore<TKey, TValue> : IReadOnlyKeyValueStore<TKey, TValue>
{
    /// <summary>Sets the value of a key, with the timestamp of the current record.</summary>
    void Put(TKey key, TValue value);

    /// <summary>Removes the entry of a key, if there is one.</summary>
    void Delete(TKey key);
}

/// <summary>
/// Stores the values of each key over time, for processors. Operations without a timestamp use the latest value.
/// </summary>
public interface IVersionedKeyValueStore<TKey, TValue> : IReadOnlyKeyValueStore<TKey, TValue>
{
    /// <summary>
    /// The value that was valid at a time. For a time before the store's history, only the key's latest value can be
    /// found.
    /// </summary>
    bool TryGet(TKey key, DateTimeOffset asOf, [MaybeNullWhen(false)] out TValue value);

    /// <summary>
    /// Sets the value from the timestamp until the key's next version. Ignored if it is older than the store's history.
    /// </summary>
    void Put(TKey key, TValue value, DateTimeOffset timestamp);

    /// <summary>Marks the key as deleted from the timestamp until the key's next version.</summary>
    void Delete(TKey key, DateTimeOffset timestamp);
}

/// <summary>A value, and the period during which it was valid.</summary>
/// <param name="From">The timestamp of the record that set it.</param>
/// <param name="Until">When it was replaced or deleted; null for the latest value.</param>
public sealed record Versioned<TValue>(TValue Value, DateTimeOffset From, DateTimeOffset? Until);

/// <summary>
/// The values of a table with their times. A table without a history knows only the latest. Safe to read while the task
/// writes.
/// </summary>
public interface IReadOnlyVersions<TKey, TValue> : IStateStore
{
    /// <summary>
    /// Returns the values of a key that were valid at any time in an inclusive range, the earliest first.
    /// </summary>
    /// <param name="from">
    /// Null for the beginning of the history. Values that ended before the history are not returned.
    /// </param>
    /// <param name="to">Null for no limit.</param>
    IReadOnlyList<Versioned<TValue>> VersionsOf(TKey key, DateTimeOffset? from = null, DateTimeOffset? to = null);
}

/// <summary>A value for each key and window. Safe to read while the task writes.</summary>
public interface IReadOnlyWindowStore<TKey, TValue> : IStateStore
{
    /// <summary>Gets the value of a key in one window. False if there is none, or it has expired.</summary>
    /// <param name="start">When the window begins.</param>
    bool TryGet(TKey key, DateTimeOffset start, [MaybeNullWhen(false)] out TValue value);

    /// <summary>The windows of a key that begin between two times, both included, the earliest first.</summary>
    IEnumerable<KeyValuePair<DateTimeOffset, TValue>> Fetch(TKey key, DateTimeOffset from, DateTimeOffset to);

    /// <summary>The windows of all keys that begin between two times, both included, the earliest first.</summary>
    IEnumerable<KeyValuePair<Windowed<TKey>, TValue>> FetchAll(DateTimeOffset from, DateTimeOffset to);
}

/// <summary>A store that lists its keys without decoding its entries.</summary>
internal interface IRawKeys
{
    IEnumerable<byte[]> RawKeys { get; }
}

/// <summary>The operations that a task uses to restore and close any kind of store.</summary>
internal interface IManagedStore : IStateStore
{
    /// <summary>Applies a changelog record.</summary>
    /// <param name="value">Null if the entry is gone.</param>
    void Restore(ReadOnlySpan<byte> key, byte[]? value, long timestampMs);

    /// <summary>
    /// Applies a changelog record whose value <see cref="HeadroomBytes"/> has read. The store may keep the array.
    /// </summary>
    void RestoreWithHeadroom(ReadOnlySpan<byte> key, byte[]? value, long timestampMs) =>
        Restore(key, value?[HeadroomBytes.Headroom..], timestampMs);

    /// <summary>Applies a changelog record with a value whose bytes are valid only during the call.</summary>
    void RestoreBorrowed(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long timestampMs) =>
        Restore(key, value.ToArray(), timestampMs);

    /// <summary>
    /// Starts a bulk restore. The store is not read or saved until <see cref="EndRestore"/>, but it may be closed.
    /// </summary>
    void BeginRestore()
    {
    }

    /// <summary>Applies the changelog records that the store has held back.</summary>
    void EndRestore()
    {
    }

    void Close();
}
