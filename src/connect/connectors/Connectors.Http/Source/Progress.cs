namespace Milena.Connectors.Http;

/// <summary>Which records of an answer count as new.</summary>
internal enum SeenFilter
{
    /// <summary>Those after the last time, and of that time those that have not come yet.</summary>
    Offset,

    /// <summary>Those after the last time.</summary>
    Time,

    /// <summary>All.</summary>
    None,
}

internal enum ListOrder
{
    /// <summary>By the times of an answer's first and last record.</summary>
    Implicit,
    Ascending,
    Descending,
}

/// <summary>A record that is new, and the offset that is stored when it has arrived.</summary>
internal readonly record struct NewItem(Item Item, IReadOnlyDictionary<string, object?> Offset);

/// <summary>Finds the new records of answers, and how far the source has come with each. No I/O.</summary>
/// <remarks>
/// Records of one answer are taken in the order of their times, so that each has an offset of its own. Where a list has several pages, later ones may have older records. Then all offsets but
/// that of the last record stay where the list began, and a source that is stopped in between reads the list again.
/// </remarks>
internal sealed class Progress(Position start, SeenFilter filter, ListOrder order)
{
    private Position _position = start;
    private Position _newest = start;
    private HashSet<long> _lastPage = [];
    private Item? _held;

    public IReadOnlyDictionary<string, string?> Properties => _position.Properties;

    /// <summary>The time of the newest record.</summary>
    public DateTimeOffset? Time => _position.Time;

    /// <summary>Whether a list with several pages is being read.</summary>
    public bool IsWithinList { get; private set; }

    /// <param name="hasMore">Whether another page of the same list follows, if this one does not show that the rest is known.</param>
    /// <param name="isComplete">Whether the rest of the list is known already.</param>
    public IReadOnlyList<NewItem> Take(IReadOnlyList<Item> items, bool hasMore, out bool isComplete)
    {
        isComplete = false;
        if (order == ListOrder.Ascending || (!hasMore && !IsWithinList))
        {
            IsWithinList = hasMore;
            return TakeInOrder(items);
        }

        isComplete = hasMore && order == ListOrder.Descending && items.Any(item => item.Time < _position.Time);
        return TakePage(items, hasMore && !isComplete);
    }

    /// <summary>Begins the list again: its pages cannot be read on.</summary>
    public void Restart() => (_newest, _held, _lastPage, IsWithinList) = (_position, null, [], false);

    private List<NewItem> TakeInOrder(IReadOnlyList<Item> items)
    {
        var result = new List<NewItem>(items.Count);
        foreach (var item in FindNew(InOrder(items)))
        {
            _position = _position.Move(item);
            result.Add(new NewItem(item, _position.ToOffset()));
        }

        _newest = _position;
        return result;
    }

    private List<NewItem> TakePage(IReadOnlyList<Item> items, bool hasMore)
    {
        IsWithinList = true;
        var page = new HashSet<long>(items.Select(item => item.Hash));
        var began = _position.ToOffset();
        var result = new List<NewItem>(items.Count + 1);
        // Records that are added meanwhile move others to the next page.
        foreach (var item in FindNew(InOrder(items)).Where(item => !_lastPage.Contains(item.Hash)).ToList())
        {
            if (_held is not null)
            {
                result.Add(new NewItem(_held, began));
            }

            _held = item;
            if (item.Time is null || _newest.Time is null || item.Time >= _newest.Time)
            {
                _newest = _newest.Move(item);
            }
        }

        // It outlives the answer that it stands in.
        _held = _held is null ? null : _held with { Value = _held.Value.Clone() };
        _lastPage = page;
        if (!hasMore)
        {
            _position = _newest;
            if (_held is not null)
            {
                result.Add(new NewItem(_held, _position.ToOffset()));
            }

            Restart();
        }

        return result;
    }

    private IEnumerable<Item> InOrder(IReadOnlyList<Item> items)
    {
        var isDescending = order == ListOrder.Descending || (order == ListOrder.Implicit && items.Count > 1 && items[0].Time > items[^1].Time);
        var ascending = isDescending ? items.Reverse() : items;
        return items.Any(item => item.Time is null) ? ascending : ascending.OrderBy(item => item.Time);
    }

    /// <summary>An answer may have known records again. Where it has more equal ones than there were, the rest is new.</summary>
    private List<Item> FindNew(IEnumerable<Item> items)
    {
        var again = new Dictionary<long, int>();
        return [.. items.Where(item =>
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

            var count = again[item.Hash] = again.GetValueOrDefault(item.Hash) + 1;
            return filter != SeenFilter.Time && count > _position.CountOf(item);
        })];
    }
}
