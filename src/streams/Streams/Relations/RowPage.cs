using System.Buffers;

namespace Milena.Streams;

/// <summary>
/// A row of a <see cref="RowTree{T}"/>. In an inner page, it is a separator: the lowest row of a child page.
/// </summary>
internal sealed class StoredRow<T>(byte[] bytes)
{
    public byte[] Bytes => bytes;

    /// <summary>In a leaf, the number of copies of the row. In an inner page, the id of the child page.</summary>
    public long Count { get; set; }

    /// <summary>For a join: how many rows of the other side match it.</summary>
    public long MatchCount { get; set; }

    /// <summary>For window functions: the values that were emitted with its copies.</summary>
    public byte[] Emitted { get; set; } = [];

    /// <summary>Decoded when it is first needed.</summary>
    public Maybe<T> Row { get; set; }

    public RowPage<T>? Page { get; set; }
}

/// <summary>A node of a <see cref="RowTree{T}"/>.</summary>
/// <remarks>
/// The stored page, encoded by <see cref="StateBytes"/>:
/// <code>
/// number  1 for an inner page, 0 for a leaf
/// number  the last page id that was allocated; used only in the root
/// for each row:
///   bytes   the row
///   number  Count
///   number  MatchCount
///   bytes   Emitted
/// </code>
/// </remarks>
internal sealed class RowPage<T>(long id)
{
    /// <summary>The estimated size of a row's stored fields, besides its bytes.</summary>
    private const int StoredRowBytes = 8;

    /// <summary>
    /// The rows that follow <see cref="Rows"/>, in their stored form. A page that only grows needs no object for each.
    /// </summary>
    private ArrayBufferWriter<byte>? _encodedRows;

    /// <summary>The total size of the serialized rows in <see cref="Rows"/>.</summary>
    private long _rowBytes;

    public long Id => id;

    public bool IsInner { get; set; }

    public long LastAllocatedId { get; set; }

    /// <summary>Complete after <see cref="DecodeRows"/>. Change this list only through the page's methods.</summary>
    public List<StoredRow<T>> Rows { get; } = [];

    public bool HasEncodedRows => _encodedRows is not null;

    public bool IsEmpty => Rows.Count == 0 && !HasEncodedRows;

    /// <summary>The estimated size of all rows in the store.</summary>
    public long Bytes => _rowBytes + (StoredRowBytes * Rows.Count) + (_encodedRows?.WrittenCount ?? 0);

    public bool IsChanged { get; set; }

    /// <summary>The size of the page in the store; 0 for a page that is not stored yet.</summary>
    public int StoredLength { get; private init; }

    public static RowPage<T> Read(long id, ReadOnlySpan<byte> bytes)
    {
        var page = new RowPage<T>(id) { StoredLength = bytes.Length };
        page.IsInner = StateBytes.ReadNumber(ref bytes) == 1;
        page.LastAllocatedId = StateBytes.ReadNumber(ref bytes);
        page._encodedRows = new ArrayBufferWriter<byte>(bytes.Length);
        page._encodedRows.Write(bytes);
        return page;
    }

    /// <returns>The number of rows that <see cref="Rows"/> has gained.</returns>
    public int DecodeRows()
    {
        var oldCount = Rows.Count;
        var bytes = _encodedRows is null ? [] : _encodedRows.WrittenSpan;
        while (!bytes.IsEmpty)
        {
            Insert(Rows.Count, new StoredRow<T>(StateBytes.ReadBytes(ref bytes).ToArray())
            {
                Count = StateBytes.ReadNumber(ref bytes),
                MatchCount = StateBytes.ReadNumber(ref bytes),
                Emitted = StateBytes.ReadBytes(ref bytes).ToArray(),
            });
        }

        _encodedRows = null;
        return Rows.Count - oldCount;
    }

    public void AppendEncoded(ReadOnlySpan<byte> row, long count, long matchCount)
    {
        _encodedRows ??= new ArrayBufferWriter<byte>();
        WriteRow(_encodedRows, row, count, matchCount, emitted: []);
    }

    public void Insert(int index, StoredRow<T> row)
    {
        Rows.Insert(index, row);
        row.Page = this;
        _rowBytes += row.Bytes.Length;
    }

    public void RemoveAt(int index)
    {
        _rowBytes -= Rows[index].Bytes.Length;
        Rows.RemoveAt(index);
    }

    /// <summary>Moves the rows from the given index onwards to an empty page.</summary>
    public void MoveRowsTo(RowPage<T> emptyPage, int firstIndex)
    {
        for (var index = firstIndex; index < Rows.Count; index++)
        {
            emptyPage.Insert(emptyPage.Rows.Count, Rows[index]);
        }

        Rows.RemoveRange(firstIndex, Rows.Count - firstIndex);
        _rowBytes -= emptyPage._rowBytes;
        emptyPage._encodedRows = _encodedRows;
        _encodedRows = null;
    }

    public void Write(ArrayBufferWriter<byte> destination)
    {
        StateBytes.WriteNumber(destination, IsInner ? 1 : 0);
        StateBytes.WriteNumber(destination, LastAllocatedId);
        foreach (var row in Rows)
        {
            WriteRow(destination, row.Bytes, row.Count, row.MatchCount, row.Emitted);
        }

        if (_encodedRows is not null)
        {
            destination.Write(_encodedRows.WrittenSpan);
        }
    }

    private static void WriteRow(
        ArrayBufferWriter<byte> destination,
        ReadOnlySpan<byte> row,
        long count,
        long matchCount,
        ReadOnlySpan<byte> emitted)
    {
        StateBytes.WriteBytes(destination, row);
        StateBytes.WriteNumber(destination, count);
        StateBytes.WriteNumber(destination, matchCount);
        StateBytes.WriteBytes(destination, emitted);
    }
}
