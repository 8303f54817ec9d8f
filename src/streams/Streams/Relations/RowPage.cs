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
    public long Id => id;

    public bool IsInner { get; set; }

    public long LastAllocatedId { get; set; }

    /// <summary>Change this list only through the page's methods, which update <see cref="RowBytes"/>.</summary>
    public List<StoredRow<T>> Rows { get; } = [];

    /// <summary>The total size of the serialized rows.</summary>
    public long RowBytes { get; private set; }

    public bool IsChanged { get; set; }

    /// <summary>The size of the page in the store; 0 for a page that is not stored yet.</summary>
    public int StoredLength { get; private init; }

    public static RowPage<T> Read(long id, ReadOnlySpan<byte> bytes)
    {
        var page = new RowPage<T>(id) { StoredLength = bytes.Length };
        page.IsInner = StateBytes.ReadNumber(ref bytes) == 1;
        page.LastAllocatedId = StateBytes.ReadNumber(ref bytes);
        while (!bytes.IsEmpty)
        {
            page.Insert(page.Rows.Count, new StoredRow<T>(StateBytes.ReadBytes(ref bytes).ToArray())
            {
                Count = StateBytes.ReadNumber(ref bytes),
                MatchCount = StateBytes.ReadNumber(ref bytes),
                Emitted = StateBytes.ReadBytes(ref bytes).ToArray(),
            });
        }

        return page;
    }

    public void Insert(int index, StoredRow<T> row)
    {
        Rows.Insert(index, row);
        row.Page = this;
        RowBytes += row.Bytes.Length;
    }

    public void RemoveAt(int index)
    {
        RowBytes -= Rows[index].Bytes.Length;
        Rows.RemoveAt(index);
    }

    /// <summary>Moves the rows from the given index onwards to an empty page.</summary>
    public void MoveRowsTo(RowPage<T> emptyPage, int firstIndex)
    {
        foreach (var row in Rows[firstIndex..])
        {
            emptyPage.Insert(emptyPage.Rows.Count, row);
        }

        Rows.RemoveRange(firstIndex, Rows.Count - firstIndex);
        RowBytes -= emptyPage.RowBytes;
    }

    public void Write(ArrayBufferWriter<byte> destination)
    {
        StateBytes.WriteNumber(destination, IsInner ? 1 : 0);
        StateBytes.WriteNumber(destination, LastAllocatedId);
        foreach (var row in Rows)
        {
            StateBytes.WriteBytes(destination, row.Bytes);
            StateBytes.WriteNumber(destination, row.Count);
            StateBytes.WriteNumber(destination, row.MatchCount);
            StateBytes.WriteBytes(destination, row.Emitted);
        }
    }
}
