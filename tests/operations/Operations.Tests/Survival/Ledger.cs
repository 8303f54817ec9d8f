namespace Milena.Operations.Tests.Survival;

/// <summary>Knows how often each order of one application must be booked: once, unless an event excuses it.</summary>
internal sealed class Ledger(ResultKind result)
{
    private readonly List<Entry> _entries = [];

    public List<Order> AddOrders(int count)
    {
        var orders = Enumerable.Range(_entries.Count, count).Select(id => new Order(id)).ToList();
        _entries.AddRange(orders.Select(order => new Entry(order.Id)));
        return orders;
    }

    public void MarkBooked() => _entries.ForEach(entry => entry.IsBooked = true);

    /// <summary>No later crash or loss excuses the orders so far.</summary>
    public void MarkSafe() => _entries.ForEach(entry => entry.IsSafe = true);

    public void AllowRepeats()
    {
        foreach (var entry in _entries.Where(entry => !entry.IsSafe))
        {
            entry.Max = int.MaxValue;
        }
    }

    /// <param name="survivors">The orders that have reached the new site's topic.</param>
    public void AcceptLoss(IReadOnlyCollection<int> survivors)
    {
        foreach (var entry in _entries.Where(entry => !entry.IsSafe && !survivors.Contains(entry.Id)))
        {
            if (result == ResultKind.Derived)
            {
                entry.Forbid();
            }
            else if (result == ResultKind.Stored || (result == ResultKind.External && !entry.IsBooked))
            {
                entry.Min = 0;
            }
        }
    }

    /// <summary>All orders so far are deleted from the topic.</summary>
    public void AcceptDeletion()
    {
        foreach (var entry in _entries)
        {
            entry.IsDeleted = true;
            if (!entry.IsBooked || result is ResultKind.Derived or ResultKind.Imported)
            {
                entry.Forbid();
            }
        }
    }

    /// <summary>The operator has had the result computed again from the orders that remain.</summary>
    public void AcceptRebuild() => _entries.FindAll(entry => entry.IsDeleted).ForEach(entry => entry.Forbid());

    /// <returns>Null if the result is right.</returns>
    public string? FindMistakes(IEnumerable<int> booked)
    {
        var counts = booked.CountBy(id => id).ToDictionary();
        var missing = _entries.Where(entry => counts.GetValueOrDefault(entry.Id) < entry.Min)
            .Select(entry => entry.Id)
            .ToList();
        var surplus = counts.Keys.Where(id => counts[id] > (_entries.ElementAtOrDefault(id)?.Max ?? 0)).ToList();
        if (missing.Count == 0 && surplus.Count == 0)
        {
            return null;
        }

        return $"Of {_entries.Count} orders, missing: [{string.Join(',', missing)}]; "
            + $"booked too often: [{string.Join(',', surplus.Order())}].";
    }

    private sealed class Entry(int id)
    {
        public int Id => id;

        public int Min { get; set; } = 1;

        public int Max { get; set; } = 1;

        public bool IsBooked { get; set; }

        public bool IsSafe { get; set; }

        public bool IsDeleted { get; set; }

        public void Forbid()
        {
            Min = 0;
            Max = 0;
        }
    }
}
