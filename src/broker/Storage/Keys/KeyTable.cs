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

    /// <summary>For each entry, the one before it with the same hash.</summary>
    private readonly List<int> _previous = [];
    private readonly Dictionary<KeyHash, int> _last = [];

    /// <summary>What <see cref="FindLast"/> has found last, so that a walk back over many entries does not start over at each step.</summary>
    private int _found = None;

    public KeyRange Range { get; private set; } = new(from, from, None, 0);

    public int Count => _entries.Count;

    /// <summary>Bytes of the batches that were added, which are read again after a restart.</summary>
    public long LogBytes { get; private set; }

    public long CreatedMs => createdMs;

    /// <summary>The value of a record's last append id header; empty if it has none.</summary>
    public static ReadOnlySpan<byte> AppendIdOf(scoped in RecordView record)
    {
        ReadOnlySpan<byte> found = default;
        for (var headers = record.Headers; headers.TryRead(out var name, out _, out var value);)
        {
            if (name.SequenceEqual(AppendIdHeader)) found = value;
        }
        return found;
    }

    /// <summary>Adds the records of the batch that follows the table's range.</summary>
    /// <exception cref="InvalidDataException">The records cannot be read. The table must not be used any more.</exception>
    public void Add(in RecordBatchHeader header, ReadOnlySpan<byte> batch, int position)
    {
        using var unpacked = KeyBatches.Unpack(header, batch);
        var reader = new RecordReader(header.IsControl ? [] : unpacked is null ? batch[RecordBatchHeader.Size..] : unpacked.Span);
        while (reader.TryRead(out var record))
        {
            var offset = header.BaseOffset + record.OffsetDelta;
            if (!record.HasKey || offset < Range.To) continue;
            var hash = KeyHash.Of(record.Key);
            Add(new KeyEntry(hash, offset, record.OffsetDelta, position, batch.Length, header.IsTransactional));
            // A conditional append is in no transaction. A restore and a failback send its records again, with a producer id.
            if (!header.IsTransactional && AppendIdOf(record) is { IsEmpty: false } id) Add(new KeyEntry(hash.WithAppendId(id), offset));
        }
        if (reader.Failed) throw new InvalidDataException($"The batch at offset {header.BaseOffset} holds a malformed record.");
        Range = new KeyRange(from, header.NextOffset, header.LeaderEpoch, header.Crc);
        LogBytes += batch.Length;
    }

    /// <summary>Extends the range over offsets that have no batch.</summary>
    public void SkipTo(long offset) => Range = Range with { To = Math.Max(Range.To, offset) };

    public KeyEntry? FindLast(KeyHash hash, long below)
    {
        var at = _found != None && _entries[_found].Hash == hash && _entries[_found].Offset >= below ? _found : _last.GetValueOrDefault(hash, None);
        while (at != None && _entries[at].Offset >= below) at = _previous[at];
        _found = at;
        return at == None ? null : _entries[at];
    }

    /// <summary>Adds the entries of a hash from an offset on to a list, ascending.</summary>
    public void Collect(KeyHash hash, long fromOffset, List<KeyEntry> found)
    {
        var first = found.Count;
        for (var at = _last.GetValueOrDefault(hash, None); at != None && _entries[at].Offset >= fromOffset; at = _previous[at])
        {
            found.Add(_entries[at]);
        }
        found.Reverse(first, found.Count - first);
    }

    /// <summary>Whether a hash has an entry from an offset on.</summary>
    public bool Has(KeyHash hash, long fromOffset, bool onlyTransactional)
    {
        for (var at = _last.GetValueOrDefault(hash, None); at != None && _entries[at].Offset >= fromOffset; at = _previous[at])
        {
            if (!onlyTransactional || _entries[at].MayBeAborted) return true;
        }
        return false;
    }

    /// <summary>A copy of the entries, by ascending offset.</summary>
    public KeyEntry[] ToArray() => [.. _entries];

    private void Add(in KeyEntry entry)
    {
        ref var last = ref CollectionsMarshal.GetValueRefOrAddDefault(_last, entry.Hash, out var exists);
        _previous.Add(exists ? last : None);
        last = _entries.Count;
        _entries.Add(entry);
    }
}
