using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Milena.Client;

namespace Milena.SchemaRegistry.Storage;

/// <summary>
/// Replays the topic's records into states. Every registry that reads the topic reaches the same states. No I/O.
/// </summary>
/// <remarks>
/// Several registries may write at once, and brokers have no conditional append. So each record carries the offset that
/// its writer expects it to get. If the record lands at a different offset, the writer had not seen the preceding
/// record, so every reader ignores the new one. The first of two writers wins, and the second retries on the new state.
/// <code>
/// offset   7           8           9
/// writer   A           B           B
/// expects  7           7           9
///          applied     ignored     applied
/// </code>
/// The check needs only the record itself, so compaction does not change its result. However, compaction keeps the last
/// record of a key, which may be an ignored one. Such a key is in <see cref="UnsettledKeys"/> until a registry rewrites
/// its correct value. The header also holds the topic id, so that the check is skipped in a copy of the topic, where
/// offsets differ. Records without the header, such as those of Confluent's registry, are always applied.
/// </remarks>
/// <param name="topicId">The topic that is read.</param>
internal sealed class TopicReplay(Guid topicId)
{
    private const string ExpectedOffsetHeader = "milena.offset";

    /// <summary>
    /// The bytes of keys that differ from <see cref="RecordKey.ToBytes"/>, as early versions wrote them.
    /// </summary>
    private ImmutableDictionary<RecordKey, byte[]> _nonCanonicalKeyBytes = ImmutableDictionary<RecordKey, byte[]>.Empty;

    public RegistryState State { get; private set; } = new();

    /// <summary>The keys whose last record was ignored, because it lost a write race.</summary>
    public ImmutableHashSet<RecordKey> UnsettledKeys { get; private set; } = [];

    /// <summary>Serializes a key exactly as it already appears in the topic, so that compaction matches it.</summary>
    public byte[] GetKeyBytes(RecordKey key) => _nonCanonicalKeyBytes.GetValueOrDefault(key) ?? key.ToBytes();

    public KeyValuePair<string, byte[]?> CreateExpectedOffsetHeader(long offset) =>
        new(ExpectedOffsetHeader, Encoding.ASCII.GetBytes($"{topicId:N}:{offset}"));

    /// <returns>Why the record was left out, where that is worth a line in the log; null otherwise.</returns>
    public string? Apply(ConsumedRecord<byte[], byte[]> record)
    {
        MoveTo(record.Offset);
        var problem = record.Key is null ? "it has no key" : Apply(record.Key, record.Value, record);
        State = State with { NextOffset = Math.Max(record.Offset + 1, State.NextOffset) };
        return problem;
    }

    /// <summary>Advances the state to an offset, past any gap that compaction or a loss has left.</summary>
    public void MoveTo(long offset)
    {
        if (offset > State.NextOffset)
        {
            State = State with { NextOffset = offset, LostIds = State.LostIds.AddGap(offset - State.NextOffset) };
        }
    }

    private string? Apply(byte[] keyBytes, byte[]? value, ConsumedRecord<byte[], byte[]> record)
    {
        if (RecordKey.Read(keyBytes) is not { } key)
        {
            return "its key is none of a schema registry";
        }

        if (!IsAtExpectedOffset(record))
        {
            UnsettledKeys = UnsettledKeys.Add(key);
            return null;
        }

        UnsettledKeys = UnsettledKeys.Remove(key);
        if (!keyBytes.AsSpan().SequenceEqual(key.ToBytes()))
        {
            _nonCanonicalKeyBytes = _nonCanonicalKeyBytes.SetItem(key, keyBytes);
        }

        try
        {
            State = State.ApplyRecord(key, value);
            return null;
        }
        catch (JsonException e)
        {
            return $"its value cannot be read: {e.Message}";
        }
    }

    private bool IsAtExpectedOffset(ConsumedRecord<byte[], byte[]> record)
    {
        foreach (var (name, value) in record.Headers)
        {
            if (name != ExpectedOffsetHeader || value is null)
            {
                continue;
            }

            var parts = Encoding.ASCII.GetString(value).Split(':');
            if (parts is [var topic, var offset] && topic == topicId.ToString("N"))
            {
                return offset == record.Offset.ToString(CultureInfo.InvariantCulture);
            }
        }

        return true;
    }
}
