using System.Runtime.InteropServices;
using System.Text;
using Milena.Model;

namespace Milena.Storage;

/// <summary>The newest entries of a key index, in memory. Not thread-safe.</summary>
internal sealed class KeyTable(long from, long createdMs)
{
    private const int None = -1;
    private static readonly byte[] AppendIdHeader = Encoding.UTF8.GetBytes(KeyIndexes.AppendIdHeader);

    private readonly List<KeyEntry> _entries = [];

    /// <summary>For each entry, the index of the previous entry with the same hash.</summary>
    private readonly List<int> _previousIndexes = [];
    private readonly Dictionary<KeyHash, int> _lastIndexByHash = [];

    /// <summary>
    /// The last result of <see cref="FindLast"/>, so that iterating backwards does not restart at each step.
    /// </summary>
    private int _lastFoundIndex = None;

    public KeyRange Range { get; private set; } = new(From: from, To: from, LastEpoch: None, LastCrc: 0);

    public int Count => _entries.Count;

    /// <summary>Bytes of the batches that were added, which are read again after a restart.</summary>
    public long LogBytes { get; private set; }

    public long CreatedMs => createdMs;

    /// <summary>The value of a record's last append id header; empty if it has none.</summary>
    public static ReadOnlySpan<byte> AppendIdOf(scoped in RecordView record)
    {
        ReadOnlySpan<byte> appendId = default;
        var headers = record.Headers;
        while (headers.TryRead(out var name, out _, out var value))
        {
            if (name.SequenceEqual(AppendIdHeader))
            {
                appendId = value;
            }
        }
        return appendId;
    }

    /// <summary>Adds the records of the batch that follows the table's range.</summary>
    /// <exception cref="InvalidDataException">
    /// The records cannot be read. The table must not be used any more.
    /// </exception>
    public void Add(in RecordBatchHeader header, ReadOnlySpan<byte> batch, int position)
    {
        using var unpacked = KeyBatches.Unpack(header, batch);
        ReadOnlySpan<byte> records = [];
        if (!header.IsControl)
        {
            records = unpacked is null ? batch[RecordBatchHeader.Size..] : unpacked.Span;
        }

        var reader = new RecordReader(records);
        while (reader.TryRead(out var record))
        {
            var offset = header.BaseOffset + record.OffsetDelta;
            if (!record.HasKey || offset < Range.To)
            {
                continue;
            }

            var hash = KeyHash.Of(record.Key);
            var entry = new KeyEntry(hash, offset, record.OffsetDelta, position, batch.Length, header.IsTransactional);
            Add(RetiredKeys.IsRetiredBy(record) ? entry.AsRetiring() : entry);

            // A conditional append is never transactional. It may have a producer id, though: a restore and a failback
            // send its records again.
            if (!header.IsTransactional && AppendIdOf(record) is { IsEmpty: false } appendId)
            {
                Add(new KeyEntry(hash.WithAppendId(appendId), offset));
            }
        }
        if (reader.Failed)
        {
            throw new InvalidDataException($"The batch at offset {header.BaseOffset} holds a malformed record.");
        }

        Range = new KeyRange(from, header.NextOffset, header.LeaderEpoch, header.Crc);
        LogBytes += batch.Length;
    }

    /// <summary>Extends the range over offsets that have no batch.</summary>
    public void SkipTo(long offset) => Range = Range with { To = Math.Max(Range.To, offset) };

    public KeyEntry? FindLast(KeyHash hash, long below)
    {
        var canResume = _lastFoundIndex != None
            && _entries[_lastFoundIndex].Hash == hash
            && _entries[_lastFoundIndex].Offset >= below;
        var index = canResume ? _lastFoundIndex : _lastIndexByHash.GetValueOrDefault(hash, None);
        while (index != None && _entries[index].Offset >= below)
        {
            index = _previousIndexes[index];
        }

        _lastFoundIndex = index;
        return index == None ? null : _entries[index];
    }

    /// <summary>Adds the entries of a hash from an offset on to a list, ascending.</summary>
    public void Collect(KeyHash hash, long fromOffset, List<KeyEntry> found)
    {
        var first = found.Count;
        var index = _lastIndexByHash.GetValueOrDefault(hash, None);
        while (index != None && _entries[index].Offset >= fromOffset)
        {
            found.Add(_entries[index]);
            index = _previousIndexes[index];
        }
        found.Reverse(first, found.Count - first);
    }

    /// <summary>Whether a hash has an entry from an offset on.</summary>
    public bool HasEntryFrom(KeyHash hash, long fromOffset, bool onlyTransactional)
    {
        var index = _lastIndexByHash.GetValueOrDefault(hash, None);
        while (index != None && _entries[index].Offset >= fromOffset)
        {
            if (!onlyTransactional || _entries[index].MayBeAborted)
            {
                return true;
            }

            index = _previousIndexes[index];
        }
        return false;
    }

    /// <summary>A copy of the entries, by ascending offset.</summary>
    public KeyEntry[] ToArray() => [.. _entries];

    private void Add(in KeyEntry entry)
    {
        ref var lastIndex =
            ref CollectionsMarshal.GetValueRefOrAddDefault(_lastIndexByHash, entry.Hash, out var exists);
        _previousIndexes.Add(exists ? lastIndex : None);
        lastIndex = _entries.Count;
        _entries.Add(entry);
    }
}
