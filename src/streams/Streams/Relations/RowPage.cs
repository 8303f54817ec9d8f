using System.Buffers;

namespace Milena.Streams;

/// <summary>A row in a <see cref="RowTree{T}"/>, or in an inner page the lowest row of a child.</summary>
internal sealed class StoredRow<T>(byte[] bytes)
{
    public byte[] Bytes => bytes;

    /// <summary>The copies of the row. In an inner page, the id of the child.</summary>
    public long Count { get; set; }

    /// <summary>For a join: how many rows of the other side match it.</summary>
    public long Matches { get; set; }

    /// <summary>For window functions: the values that were emitted with its copies.</summary>
    public byte[] Emitted { get; set; } = [];

    /// <summary>Decoded when it is first needed.</summary>
    public Maybe<T> Row { get; set; }

    public RowPage<T>? Page { get; set; }
}

/// <summary>A node of a <see cref="RowTree{T}"/>.</summary>
/// <remarks>In <see cref="StateBytes"/>: whether it is inner, the last id given out (in the root), and the four fields of each row.</remarks>
internal sealed class RowPage<T>(long id)
{
    public long Id => id;

    public bool IsInner { get; set; }

    public long LastId { get; set; }

    /// <summary>Changed only by the methods here, which keep <see cref="RowBytes"/>.</summary>
    public List<StoredRow<T>> Rows { get; } = [];

    /// <summary>The bytes of all its rows.</summary>
    public long RowBytes { get; private set; }

    public bool IsChanged { get; set; }

    /// <summary>The length of its value in the store; 0 if it is not there.</summary>
    public int StoredLength { get; private init; }

    public static RowPage<T> Read(long id, ReadOnlySpan<byte> bytes)
    {
        var page = new RowPage<T>(id) { StoredLength = bytes.Length };
        page.IsInner = StateBytes.ReadNumber(ref bytes) == 1;
        page.LastId = StateBytes.ReadNumber(ref bytes);
        while (!bytes.IsEmpty)
        {
            page.Insert(page.Rows.Count, new StoredRow<T>(StateBytes.ReadBytes(ref bytes).ToArray())
            {
                Count = StateBytes.ReadNumber(ref bytes),
                Matches = StateBytes.ReadNumber(ref bytes),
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

    /// <summary>Moves its rows from one on to an empty page.</summary>
    public void MoveTo(RowPage<T> empty, int first)
    {
        Rows[first..].ForEach(row => empty.Insert(empty.Rows.Count, row));
        Rows.RemoveRange(first, Rows.Count - first);
        RowBytes -= empty.RowBytes;
    }

    public void Write(ArrayBufferWriter<byte> to)
    {
        StateBytes.WriteNumber(to, IsInner ? 1 : 0);
        StateBytes.WriteNumber(to, LastId);
        foreach (var row in Rows)
        {
            StateBytes.WriteBytes(to, row.Bytes);
            StateBytes.WriteNumber(to, row.Count);
            StateBytes.WriteNumber(to, row.Matches);
            StateBytes.WriteBytes(to, row.Emitted);
        }
    }
}
