using System.Diagnostics.CodeAnalysis;
using Milena.Client;

namespace Milena.Streams;

/// <summary>A key-value store that also keeps each key's earlier values, for the length of the history.</summary>
internal sealed class VersionedStore<TKey, TValue>(
    string name,
    ByteMap latest,
    TimeSpan history,
    ISerde<TKey> keys,
    ISerde<TValue> values,
    TaskContext context,
    Changelog? changelog)
    : KeyValueStore<TKey, TValue>(name, latest, keys, values, context, changelog), IVersionedKeyValueStore<TKey, TValue>
{
    private readonly Versions _versions = new(
        (long)history.TotalMilliseconds,
        context.Memory.HasDisk ? new($"{name}-{context.Id}-history", context.Memory) : null);

    public override string? Shape { get; } = $"{latest.Shape} with a history of {history}";

    public override Stamped<TValue> GetAsOf(TKey key, long timestampMs)
    {
        using var bytes = Keys.Write(key);
        return _versions.Find(bytes.Span, timestampMs) is { } found ? DecodeEntry(found) : default;
    }

    public override IReadOnlyList<Versioned<TValue>> VersionsOf(
        TKey key, DateTimeOffset? from = null, DateTimeOffset? to = null)
    {
        using var bytes = Keys.Write(key);
        var fromMs = from?.ToUnixTimeMilliseconds() ?? long.MinValue;
        var toMs = to?.ToUnixTimeMilliseconds() ?? long.MaxValue;
        return _versions.FindBetween(bytes.Span, fromMs, toMs)
            .ConvertAll(version => DecodeVersion(version.Entry, version.UntilMs));
    }

    public override void RestoreBorrowed(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long timestampMs) =>
        RestoreWithHeadroom(key, HeadroomBytes.Instance.Read(value), timestampMs);

    public override void Save(StateWriter writer)
    {
        base.Save(writer);
        _versions.Save(writer);
    }

    public override void Load(StateReader reader)
    {
        base.Load(reader);
        _versions.Load(reader);
    }

    public override void Close()
    {
        _versions.Clear();
        base.Close();
    }

    void IVersionedKeyValueStore<TKey, TValue>.Put(TKey key, TValue value, DateTimeOffset timestamp) => Put(
        key, Maybe.Of(value), timestamp.ToUnixTimeMilliseconds());

    void IVersionedKeyValueStore<TKey, TValue>.Delete(TKey key, DateTimeOffset timestamp) =>
        Put(key, default, timestamp.ToUnixTimeMilliseconds());

    bool IVersionedKeyValueStore<TKey, TValue>.TryGet(
        TKey key, DateTimeOffset asOf, [MaybeNullWhen(false)] out TValue value)
    {
        var found = GetAsOf(key, asOf.ToUnixTimeMilliseconds());
        value = found.Value;
        return found.Has;
    }

    private protected override PutResult PutEntry(ReadOnlySpan<byte> key, byte[]? entry, long timestampMs) =>
        PutEntry(key, entry, timestampMs, isRestored: false);

    private protected override void RestoreEntry(ReadOnlySpan<byte> key, byte[]? entry, long timestampMs) =>
        PutEntry(key, entry, timestampMs, isRestored: true);

    private PutResult PutEntry(ReadOnlySpan<byte> key, byte[]? entry, long timestampMs, bool isRestored)
    {
        var result = _versions.Put(key, entry, timestampMs, isRestored);
        if (result != PutResult.Latest)
        {
            return result;
        }

        return base.PutEntry(key, entry, timestampMs);
    }

    private Versioned<TValue> DecodeVersion(byte[] entry, long? untilMs)
    {
        var stamped = DecodeEntry(entry);
        DateTimeOffset? until = untilMs is null ? null : DateTimeOffset.FromUnixTimeMilliseconds(untilMs.Value);
        return new Versioned<TValue>(
            stamped.Value, DateTimeOffset.FromUnixTimeMilliseconds(stamped.TimestampMs), until);
    }

    /// <summary>Bypasses the changelog's buffer, because the history needs every version, not only the last.</summary>
    private protected override void Log(
        Changelog changelog, ReadOnlyMemory<byte> key, byte[]? entry, long timestampMs, PutResult result)
    {
        changelog.WriteUnbuffered(key, entry?.AsMemory(TimeBytes), timestampMs);
        if (result != PutResult.Latest)
        {
            // Write the latest value again afterwards, because compaction keeps only a key's last record.
            var (fromMs, latest) = _versions.GetLatest(key.Span);
            changelog.WriteLast(key.Span, latest?.AsMemory(TimeBytes), fromMs);
        }
    }
}
