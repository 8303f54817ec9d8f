namespace Milena.Streams;

// A tree that is unordered and append-only grows only at its end. Its separators are empty, and its leaves are not
// decoded until they are scanned.
internal sealed partial class RowTree<T>
{
    private RowPage<T>? _lastLeaf;

    /// <summary>Appends a row at the end. Only for trees that are unordered and append-only.</summary>
    public void Append(T row, long count, long matchCount)
    {
        using var bytes = rows.Write(row);
        _lastLeaf ??= FindLastLeaf();
        if (!_lastLeaf.IsEmpty && _lastLeaf.Bytes + bytes.Span.Length > MaxLeafBytes)
        {
            _lastLeaf = AddLastLeaf();
        }

        var oldBytes = _lastLeaf.Bytes;
        _lastLeaf.AppendEncoded(bytes.Span, count, matchCount);
        MarkChanged(_lastLeaf);

        // A page's buffer grows by doubling.
        store.CachedBytes += 2 * (_lastLeaf.Bytes - oldBytes);
    }

    private RowPage<T> FindLastLeaf()
    {
        var page = EncodedRoot;
        while (page.IsInner)
        {
            page = GetLastChild(page);
        }

        return page;
    }

    private RowPage<T> GetLastChild(RowPage<T> page) => GetEncodedPage(DecodeRows(page).Rows[^1].Count, caches: true);

    private RowPage<T> AddLastLeaf()
    {
        var leaf = CreatePage(isInner: false);
        if (AttachLeaf(EncodedRoot, leaf) is { } sibling)
        {
            MoveRootToChild();
            AppendChild(EncodedRoot, sibling);
        }

        return leaf;
    }

    /// <returns>Null if the subtree has taken the leaf; otherwise a new subtree of equal height that has it.</returns>
    private RowPage<T>? AttachLeaf(RowPage<T> page, RowPage<T> leaf)
    {
        if (!page.IsInner)
        {
            return leaf;
        }

        if (AttachLeaf(GetLastChild(page), leaf) is not { } child)
        {
            return null;
        }

        if (page.Bytes < MaxInnerBytes)
        {
            AppendChild(page, child);
            return null;
        }

        var sibling = CreatePage(isInner: true);
        AppendChild(sibling, child);
        return sibling;
    }

    private void AppendChild(RowPage<T> parent, RowPage<T> child)
    {
        parent.Insert(parent.Rows.Count, new StoredRow<T>([]) { Count = child.Id });
        MarkChanged(parent);
    }
}
