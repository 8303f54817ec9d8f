using System.Buffers;

namespace Milena.Streams;

/// <summary>A sorted multiset of rows: a B+ tree whose pages are entries of a store.</summary>
/// <remarks>
/// An instance caches pages, and must not be used after <see cref="Save()"/>. A change reads and writes only the pages
/// on its path, however large the group is, and the underlying store need not be sorted. Empty pages are removed, but
/// underfull pages are not merged. Rows that compare equal are sorted by their bytes, so that results do not depend on
/// the order in which rows arrive.
/// </remarks>
/// <param name="slot">A number that distinguishes the trees of one group.</param>
/// <param name="order">Null to sort by bytes only.</param>
internal sealed partial class RowTree<T>(
    RelationStore store, byte[] prefix, int slot, SerdeBytes<T> rows, IComparer<T>? order)
{
    private const int MaxLeafBytes = 2 << 10;
    private const int MaxInnerBytes = 4 << 10;

    private const int MinLeafRowsToSplit = 2;
    private const int MinInnerRowsToSplit = 4;
    private const long RootId = 0;

    /// <summary>The estimated size of a row's objects in the cache.</summary>
    private const int CachedRowBytes = 128;

    /// <summary>
    /// A scan caches at most this many pages, so that it can read a group that does not fit into memory.
    /// </summary>
    private const int MaxScannedPages = 64;

    private RowPage<T>? _root;
    private Dictionary<long, RowPage<T>>? _cachedPages;

    /// <summary>Whether scans cache all pages. Needed if rows of several scans are changed afterwards.</summary>
    public bool CachesAllPages { get; init; }

    private RowPage<T> Root => DecodeRows(EncodedRoot);

    private RowPage<T> EncodedRoot => _root ??= ReadPage(RootId) ?? new RowPage<T>(RootId);

    public T GetRow(StoredRow<T> stored)
    {
        if (!stored.Row.Has)
        {
            stored.Row = new Maybe<T>(rows.Read(stored.Bytes));
        }

        return stored.Row.Value;
    }

    public int Compare(StoredRow<T> left, StoredRow<T> right)
    {
        if (ReferenceEquals(left, right))
        {
            return 0;
        }

        if (order is not null)
        {
            var comparison = order.Compare(GetRow(left), GetRow(right));
            if (comparison != 0)
            {
                return comparison;
            }
        }

        return left.Bytes.AsSpan().SequenceCompareTo(right.Bytes);
    }

    /// <summary>Adds or removes copies of a row.</summary>
    /// <returns>The row with its new count. If the count is zero, the row has been removed from the tree.</returns>
    /// <exception cref="StreamsException">The tree has fewer copies than are removed.</exception>
    public StoredRow<T> Add(T row, long count)
    {
        using var bytes = rows.Write(row);
        store.CachedBytes += CachedRowBytes + (2L * bytes.Span.Length);
        return ChangeSubtree(Root, new StoredRow<T>(bytes.Span.ToArray()) { Row = new Maybe<T>(row) }, count);
    }

    public void Remove(StoredRow<T> stored) => ChangeSubtree(Root, stored, -stored.Count);

    /// <summary>Notes that a field of a row has changed.</summary>
    public void MarkChanged(StoredRow<T> stored) => MarkChanged(stored.Page!);

    /// <summary>Scans forwards. The tree must not gain or lose rows meanwhile.</summary>
    /// <param name="first">The inclusive lower bound, which need not be in the tree; null for all rows.</param>
    public IEnumerable<StoredRow<T>> ScanFrom(StoredRow<T>? first = null)
    {
        if (first is null && !Root.IsInner)
        {
            return Root.Rows;
        }

        return ScanSubtree(Root, first, isReverse: false);
    }

    /// <summary>The rows before the given one, in descending order.</summary>
    /// <param name="end">Null for all rows.</param>
    public IEnumerable<StoredRow<T>> ScanBackBefore(StoredRow<T>? end = null) =>
        ScanSubtree(Root, end, isReverse: true);

    public void Save()
    {
        if (_root is not null)
        {
            Save(_root);
        }

        if (_cachedPages is null)
        {
            return;
        }

        foreach (var page in _cachedPages.Values)
        {
            Save(page);
        }
    }

    private static bool NeedsSplit(RowPage<T> page)
    {
        if (page.IsInner)
        {
            return page.Bytes > MaxInnerBytes && page.Rows.Count >= MinInnerRowsToSplit;
        }

        return page.Bytes > MaxLeafBytes && page.Rows.Count >= MinLeafRowsToSplit;
    }

    private StoredRow<T> ChangeSubtree(RowPage<T> page, StoredRow<T> row, long count)
    {
        var index = BinarySearchPage(page, row);
        StoredRow<T> changed;
        if (page.IsInner)
        {
            var childIndex = index >= 0 ? index : ~index - 1;
            changed = ChangeChild(page, childIndex, row, count);
        }
        else
        {
            changed = ChangeLeaf(page, index, row, count);
        }

        if (page.Id == RootId && count > 0 && NeedsSplit(page))
        {
            SplitChild(page, 0, MoveRootToChild(), changed);
        }

        return changed;
    }

    /// <summary>Adds a level to the tree. The root keeps its id, so its rows move to a new child.</summary>
    private RowPage<T> MoveRootToChild()
    {
        var child = MoveRowsToNewPage(EncodedRoot, 0);
        EncodedRoot.IsInner = true;
        EncodedRoot.Insert(0, new StoredRow<T>([]) { Count = child.Id });
        return child;
    }

    private StoredRow<T> ChangeLeaf(RowPage<T> page, int index, StoredRow<T> row, long count)
    {
        if (index < 0)
        {
            index = ~index;
            page.Insert(index, row);
        }

        var stored = page.Rows[index];
        stored.Count += count;
        if (stored.Count <= 0)
        {
            page.RemoveAt(index);
        }

        MarkChanged(page);
        if (stored.Count < 0)
        {
            throw RelationStore.CreateMissingRowError();
        }

        return stored;
    }

    private StoredRow<T> ChangeChild(RowPage<T> page, int index, StoredRow<T> row, long count)
    {
        var child = GetPage(page.Rows[index].Count, caches: true);
        var changed = ChangeSubtree(child, row, count);
        if (child.Rows.Count == 0)
        {
            page.RemoveAt(index);
            page.IsInner = page.Rows.Count > 0;
            MarkChanged(page);
        }
        else if (count > 0 && NeedsSplit(child))
        {
            SplitChild(page, index, child, changed);
        }

        return changed;
    }

    /// <summary>
    /// Moves the upper half of a child's rows to a new page. If the added row is the last one, only that row moves, so
    /// that inserts in ascending order leave full pages.
    /// </summary>
    private void SplitChild(RowPage<T> parent, int index, RowPage<T> child, StoredRow<T> added)
    {
        var splitIndex = ReferenceEquals(child.Rows[^1], added) ? child.Rows.Count - 1 : child.Rows.Count / 2;
        var sibling = MoveRowsToNewPage(child, splitIndex);
        var lowest = sibling.Rows[0];
        parent.Insert(index + 1, new StoredRow<T>(lowest.Bytes) { Row = lowest.Row, Count = sibling.Id });
        MarkChanged(child);
        MarkChanged(parent);
    }

    private RowPage<T> MoveRowsToNewPage(RowPage<T> source, int firstIndex)
    {
        var page = CreatePage(source.IsInner);
        source.MoveRowsTo(page, firstIndex);
        return page;
    }

    private RowPage<T> CreatePage(bool isInner)
    {
        EncodedRoot.LastAllocatedId++;
        var page = new RowPage<T>(EncodedRoot.LastAllocatedId) { IsInner = isInner };
        MarkChanged(EncodedRoot);
        MarkChanged(page);
        return page;
    }

    /// <summary>Searches one page. The first row of an inner page counts as lower than all rows.</summary>
    /// <returns>The row's index, or the bitwise complement of the index at which it would be inserted.</returns>
    private int BinarySearchPage(RowPage<T> page, StoredRow<T> row)
    {
        var low = page.IsInner ? 1 : 0;
        var high = page.Rows.Count - 1;
        while (low <= high)
        {
            var middle = (low + high) / 2;
            var comparison = Compare(page.Rows[middle], row);
            if (comparison == 0)
            {
                return middle;
            }

            if (comparison < 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle - 1;
            }
        }

        return ~low;
    }

    private IEnumerable<StoredRow<T>> ScanSubtree(RowPage<T> page, StoredRow<T>? bound, bool isReverse)
    {
        var step = isReverse ? -1 : 1;
        for (var index = FindScanStart(page, bound, isReverse); index >= 0 && index < page.Rows.Count; index += step)
        {
            if (!page.IsInner)
            {
                yield return page.Rows[index];
                continue;
            }

            var isCacheFull = _cachedPages is { Count: >= MaxScannedPages };
            var child = GetPage(page.Rows[index].Count, caches: CachesAllPages || !isCacheFull);
            foreach (var row in ScanSubtree(child, bound, isReverse))
            {
                yield return row;
            }

            // Only the first child can have rows on both sides of the bound.
            bound = null;
        }
    }

    private int FindScanStart(RowPage<T> page, StoredRow<T>? bound, bool isReverse)
    {
        if (bound is null)
        {
            return isReverse ? page.Rows.Count - 1 : 0;
        }

        var index = BinarySearchPage(page, bound);
        if (page.IsInner)
        {
            // The child whose range includes the bound.
            return index >= 0 ? index : ~index - 1;
        }

        var firstNotBelowBound = index >= 0 ? index : ~index;
        return isReverse ? firstNotBelowBound - 1 : firstNotBelowBound;
    }

    private void CachePage(RowPage<T> page)
    {
        _cachedPages ??= [];
        _cachedPages[page.Id] = page;
    }

    private void MarkChanged(RowPage<T> page)
    {
        if (!page.IsChanged && page.Id != RootId)
        {
            CachePage(page);
        }

        page.IsChanged = true;
    }

    private RowPage<T> DecodeRows(RowPage<T> page)
    {
        if (page.HasEncodedRows)
        {
            store.CachedBytes += (long)CachedRowBytes * page.DecodeRows();
        }

        return page;
    }

    private RowPage<T> GetPage(long id, bool caches) => DecodeRows(GetEncodedPage(id, caches));

    private RowPage<T> GetEncodedPage(long id, bool caches)
    {
        if (_cachedPages?.GetValueOrDefault(id) is not { } page)
        {
            page = ReadPage(id) ?? throw RelationStore.CreateMissingRowError();
            if (caches)
            {
                CachePage(page);
            }
        }

        return page;
    }

    private RowPage<T>? ReadPage(long id)
    {
        if (!store.TryRead(BuildPageKey(id), out var bytes))
        {
            return null;
        }

        store.CachedBytes += bytes.Length;
        return RowPage<T>.Read(id, bytes);
    }

    private void Save(RowPage<T> page)
    {
        if (page is { IsChanged: true, IsEmpty: false })
        {
            store.ValueBuffer.ResetWrittenCount();
            page.Write(store.ValueBuffer);
            store.Write(BuildPageKey(page.Id), store.ValueBuffer.WrittenSpan, page.StoredLength);
        }
        else if (page is { IsChanged: true, StoredLength: > 0 })
        {
            store.Remove(BuildPageKey(page.Id), page.StoredLength);
        }
    }

    private ReadOnlySpan<byte> BuildPageKey(long id)
    {
        var key = store.KeyBuffer;
        key.ResetWrittenCount();
        key.Write(prefix);
        StateBytes.WriteNumber(key, slot);
        StateBytes.WriteNumber(key, id);
        return key.WrittenSpan;
    }
}
