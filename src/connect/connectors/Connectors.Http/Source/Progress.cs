namespace Milena.Connectors.Http;

/// <summary>Which records of a response count as new.</summary>
internal enum SeenFilter
{
    /// <summary>Records after the last timestamp, and unseen records with that timestamp.</summary>
    Offset,

    /// <summary>Records after the last timestamp.</summary>
    Time,

    /// <summary>No filtering: every record counts as new.</summary>
    None,
}

internal enum ListOrder
{
    /// <summary>Inferred from the timestamps of a response's first and last record.</summary>
    Implicit,
    Ascending,
    Descending,
}

/// <summary>A new record, and the offset to store once the record has been written to the topic.</summary>
internal readonly record struct NewItem(Item Item, IReadOnlyDictionary<string, object?> Offset);

/// <summary>Finds the new records in responses, and the offset of each. No I/O.</summary>
/// <remarks>
/// The records of one response are taken in timestamp order, so that each has its own offset. In a list with several
/// pages, later pages may have older records. Then every offset except the last stays at the start of the list, and a
/// source that stops midway reads the list again.
/// </remarks>
internal sealed class Progress(Position start, SeenFilter filter, ListOrder order)
{
    private Position _position = start;
    private Position _newest = start;
    private HashSet<long> _previousPageHashes = [];

    /// <summary>
    /// The latest new record of a paged list. It is held back so that the list's last record can carry the new offset.
    /// </summary>
    private Item? _pendingItem;

    public IReadOnlyDictionary<string, string?> Properties => _position.Properties;

    /// <summary>The time of the newest record.</summary>
    public DateTimeOffset? Time => _position.Time;

    /// <summary>Whether a list with several pages is being read.</summary>
    public bool IsReadingPagedList { get; private set; }

    /// <param name="hasMore">Whether the service has another page of the same list.</param>
    /// <param name="isComplete">Whether this page shows that the remaining pages hold only known records.</param>
    public IReadOnlyList<NewItem> TakeNewItems(IReadOnlyList<Item> items, bool hasMore, out bool isComplete)
    {
        isComplete = false;
        var isSinglePage = !hasMore && !IsReadingPagedList;
        if (order == ListOrder.Ascending || isSinglePage)
        {
            IsReadingPagedList = hasMore;
            return TakeInOrder(items);
        }

        isComplete = hasMore && order == ListOrder.Descending && items.Any(item => item.Time < _position.Time);
        return TakePage(items, hasMore && !isComplete);
    }

    /// <summary>Ends the current list, so that the next request starts from its first page.</summary>
    public void Restart()
    {
        _newest = _position;
        _pendingItem = null;
        _previousPageHashes = [];
        IsReadingPagedList = false;
    }

    private List<NewItem> TakeInOrder(IReadOnlyList<Item> items)
    {
        var result = new List<NewItem>(items.Count);
        foreach (var item in FindNewItems(SortOldestFirst(items)))
        {
            _position = _position.AdvanceTo(item);
            result.Add(new NewItem(item, _position.ToOffset()));
        }

        _newest = _position;
        return result;
    }

    private List<NewItem> TakePage(IReadOnlyList<Item> items, bool hasMore)
    {
        IsReadingPagedList = true;
        var pageHashes = new HashSet<long>(items.Select(item => item.Hash));
        var listStartOffset = _position.ToOffset();
        var result = new List<NewItem>(items.Count + 1);
        // Skip records of the previous page: records that are added meanwhile push others onto the next page.
        foreach (var item in FindNewItems(SortOldestFirst(items))
            .Where(item => !_previousPageHashes.Contains(item.Hash))
            .ToList())
        {
            if (_pendingItem is not null)
            {
                result.Add(new NewItem(_pendingItem, listStartOffset));
            }

            _pendingItem = item;
            if (item.Time is null || _newest.Time is null || item.Time >= _newest.Time)
            {
                _newest = _newest.AdvanceTo(item);
            }
        }

        // Clone the held record, because it outlives the JSON document of its response.
        if (_pendingItem is not null)
        {
            _pendingItem = _pendingItem with { Value = _pendingItem.Value.Clone() };
        }

        _previousPageHashes = pageHashes;
        if (!hasMore)
        {
            _position = _newest;
            if (_pendingItem is not null)
            {
                result.Add(new NewItem(_pendingItem, _position.ToOffset()));
            }

            Restart();
        }

        return result;
    }

    private IEnumerable<Item> SortOldestFirst(IReadOnlyList<Item> items)
    {
        var isDescending = order switch
        {
            ListOrder.Descending => true,
            ListOrder.Implicit => items.Count > 1 && items[0].Time > items[^1].Time,
            _ => false,
        };
        var ascending = isDescending ? items.Reverse() : items;
        return items.Any(item => item.Time is null) ? ascending : ascending.OrderBy(item => item.Time);
    }

    /// <summary>
    /// Filters out known records. If a response has more equal records than were seen before, the extra ones are new.
    /// </summary>
    private List<Item> FindNewItems(IEnumerable<Item> items)
    {
        var occurrences = new Dictionary<long, int>();
        return [.. items.Where(IsNew)];

        bool IsNew(Item item)
        {
            if (filter == SeenFilter.None)
            {
                return true;
            }

            if (item.Time != _position.Time && item.Time is not null && _position.Time is not null)
            {
                return item.Time > _position.Time;
            }

            if (!_position.IsAt(item))
            {
                return true;
            }

            var count = occurrences.GetValueOrDefault(item.Hash) + 1;
            occurrences[item.Hash] = count;
            return filter != SeenFilter.Time && count > _position.CountSeen(item);
        }
    }
}
