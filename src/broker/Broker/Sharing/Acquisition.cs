namespace Milena.Broker.Sharing;

/// <summary>Gives free records to one consumer, until it has enough.</summary>
/// <remarks>
/// A record that crashes its consumers also fails the records that were delivered with it. So records that return
/// repeatedly are delivered in smaller numbers, and one by one for their last delivery. In the end only the bad record
/// is given up.
/// </remarks>
/// <param name="order">Says which records have to wait for others; null where none has to.</param>
/// <param name="giveUp">What becomes of a record that was delivered too often.</param>
internal sealed class Acquisition(
    string member,
    int maxRecords,
    bool isStrict,
    long nowMs,
    ShareLimits limits,
    KeyOrder? order,
    Func<InFlight, bool, InFlight> giveUp)
{
    private readonly int _suspectDeliveryCount = Math.Max(2, (limits.MaxDeliveries + 1) / 2);
    private bool _hasSuspectRecords;

    public List<AcquiredRange> Taken { get; } = [];

    public long Count { get; private set; }

    public bool IsFull => _hasSuspectRecords || Count >= maxRecords;

    /// <summary>
    /// There were records that had been delivered too often: the limit was lowered, or the dead-letter topic has not
    /// taken them.
    /// </summary>
    public bool HasGivenUp { get; private set; }

    /// <summary>Acquires as much of the range as possible.</summary>
    /// <param name="put">Receives the ranges that replace it, in order.</param>
    public void Take(InFlight range, Action<InFlight> put)
    {
        if (!range.IsFree(nowMs))
        {
            put(range);
            return;
        }

        if (range.Deliveries >= limits.MaxDeliveries)
        {
            HasGivenUp = true;
            put(giveUp(range, false));
            return;
        }

        if (order is null)
        {
            AcquireUpToCapacity(range, put);
            return;
        }

        for (var offset = range.First; offset <= range.Last; offset++)
        {
            var record = range with { First = offset, Last = offset };
            if (order.TryClaimKey(offset))
            {
                AcquireUpToCapacity(record, put);
            }
            else
            {
                put(record);
            }
        }
    }

    private void AcquireUpToCapacity(InFlight range, Action<InFlight> put)
    {
        var count = Math.Min(ClaimCapacity(range.Deliveries), range.Count);
        if (count > 0)
        {
            var taken = range with
            {
                Last = range.First + count - 1,
                State = DeliveryState.Acquired,
                Deliveries = (short)(range.Deliveries + 1),
                Member = member,
                UntilMs = nowMs + limits.LockMs
            };
            Count += count;
            AddOrMergeRange(new(taken.First, taken.Last, taken.Deliveries));
            put(taken);
        }

        if (count < range.Count)
        {
            put(range with { First = range.First + count });
        }
    }

    private long ClaimCapacity(short deliveries)
    {
        if (_hasSuspectRecords)
        {
            return 0;
        }

        if (deliveries < _suspectDeliveryCount)
        {
            return isStrict ? maxRecords - Count : long.MaxValue;
        }

        // Records that return repeatedly are never delivered together with others.
        if (Count > 0)
        {
            return 0;
        }

        _hasSuspectRecords = true;
        var isLastDelivery = deliveries == limits.MaxDeliveries - 1;
        if (isLastDelivery)
        {
            return 1;
        }

        var halvings = deliveries - _suspectDeliveryCount + 1;
        return Math.Max(1, maxRecords >> halvings);
    }

    private void AddOrMergeRange(in AcquiredRange range)
    {
        if (Taken is [.., var previous]
            && previous.Last + 1 == range.First
            && previous.DeliveryCount == range.DeliveryCount)
        {
            Taken[^1] = previous with { Last = range.Last };
        }
        else
        {
            Taken.Add(range);
        }
    }
}
