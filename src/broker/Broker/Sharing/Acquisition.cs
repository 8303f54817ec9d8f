namespace Milena.Broker.Sharing;

/// <summary>Acquires available records for one fetch of a share consumer, up to the consumer's record limit.</summary>
/// <remarks>
/// A poison record that crashes its consumer also fails the records that were delivered with it. Records that have been
/// redelivered several times are therefore "suspect": they are delivered in ever smaller groups, and alone on their
/// last attempt. That way, only the poison record exceeds the delivery limit.
/// </remarks>
/// <param name="isStrict">Whether the record limit applies even in the middle of a batch.</param>
/// <param name="order">Enforces per-key ordering; null if the group is unordered.</param>
/// <param name="giveUp">
/// Returns the new state of a range that will not be delivered again. The flag says whether a consumer rejected it.
/// </param>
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

    public List<AcquiredRange> AcquiredRanges { get; } = [];

    public long Count { get; private set; }

    public bool IsFull => _hasSuspectRecords || Count >= maxRecords;

    /// <summary>
    /// Whether available records had already reached the delivery limit and were abandoned. This happens if the limit
    /// was lowered, or if an earlier write to the dead-letter topic failed.
    /// </summary>
    public bool HasGivenUp { get; private set; }

    /// <summary>Acquires as much of the range as possible.</summary>
    /// <param name="put">Receives the ranges that replace it, in order.</param>
    public void AcquireRange(InFlight range, Action<InFlight> put)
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

    /// <summary>Returns how many records with this delivery count may still be acquired.</summary>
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

        // Suspect records are never delivered together with other records.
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
        if (AcquiredRanges is [.., var previous]
            && previous.Last + 1 == range.First
            && previous.DeliveryCount == range.DeliveryCount)
        {
            AcquiredRanges[^1] = previous with { Last = range.Last };
        }
        else
        {
            AcquiredRanges.Add(range);
        }
    }
}
