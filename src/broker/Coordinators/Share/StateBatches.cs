namespace Milena.Coordinators.Share;

/// <summary>What became of some records that were given to consumers.</summary>
/// <param name="Last">Inclusive.</param>
/// <param name="State">One of <see cref="DeliveryStates"/>.</param>
/// <param name="DeliveryCount">How often they were given to a consumer.</param>
public readonly record struct StateBatch(long First, long Last, sbyte State, short DeliveryCount);

/// <summary>The states of records that are written down, in Kafka's numbers.</summary>
public static class DeliveryStates
{
    public const sbyte Available = 0;
    public const sbyte Acknowledged = 2;

    /// <summary>Given up: rejected, delivered too often, or no record at all.</summary>
    public const sbyte Archived = 4;

    public static bool IsKnown(sbyte state) => state is Available or Acknowledged or Archived;
}

/// <summary>Lists of <see cref="StateBatch"/> in order of their offsets, none of which is in two of them.</summary>
public static class StateBatches
{
    /// <summary>Whether a list that came from elsewhere is one.</summary>
    public static bool AreInOrder(IReadOnlyList<StateBatch> batches)
    {
        var next = 0L;
        foreach (var batch in batches)
        {
            if (batch.First < next || batch.Last < batch.First || batch.Last == long.MaxValue || batch.DeliveryCount < 0 || !DeliveryStates.IsKnown(batch.State))
            {
                return false;
            }

            next = batch.Last + 1;
        }

        return true;
    }

    /// <summary>What <paramref name="newer"/> says counts, and what <paramref name="older"/> says of other offsets; nothing below the start offset.</summary>
    public static List<StateBatch> Merge(IReadOnlyList<StateBatch> older, IReadOnlyList<StateBatch> newer, long startOffset)
    {
        var merged = new List<StateBatch>(older.Count + newer.Count);
        var index = 0;
        // What is left of the older batch at hand.
        var rest = older.Count > 0 ? older[0] : default;
        foreach (var batch in newer)
        {
            while (index < older.Count && rest.First < batch.First)
            {
                Add(merged, rest with { Last = Math.Min(rest.Last, batch.First - 1) }, startOffset);
                Skip(batch.First);
            }

            Add(merged, batch, startOffset);
            while (index < older.Count && rest.First <= batch.Last)
            {
                Skip(batch.Last + 1);
            }
        }

        while (index < older.Count)
        {
            Add(merged, rest, startOffset);
            Skip(rest.Last + 1);
        }

        return merged;

        // Goes on with what the older batches say from that offset on.
        void Skip(long offset)
        {
            if (rest.Last >= offset)
            {
                rest = rest with { First = offset };
            }
            else if (++index < older.Count)
            {
                rest = older[index];
            }
        }
    }

    private static void Add(List<StateBatch> batches, StateBatch batch, long startOffset)
    {
        if (batch.Last < startOffset)
        {
            return;
        }

        batch = batch with { First = Math.Max(batch.First, startOffset) };
        if (batches.Count > 0 && batches[^1] is var last && last.Last + 1 == batch.First && (last.State, last.DeliveryCount) == (batch.State, batch.DeliveryCount))
        {
            batches[^1] = last with { Last = batch.Last };
        }
        else
        {
            batches.Add(batch);
        }
    }
}
