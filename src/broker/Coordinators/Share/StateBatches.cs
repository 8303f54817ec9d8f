namespace Milena.Coordinators.Share;

/// <summary>The delivery state of a range of records.</summary>
/// <param name="Last">Inclusive.</param>
/// <param name="State">One of <see cref="DeliveryStates"/>.</param>
/// <param name="DeliveryCount">How many times the records were delivered to a consumer.</param>
public readonly record struct StateBatch(long First, long Last, sbyte State, short DeliveryCount);

/// <summary>The delivery states that are stored in the log, with Kafka's numbers.</summary>
public static class DeliveryStates
{
    public const sbyte Available = 0;
    public const sbyte Acknowledged = 2;

    /// <summary>
    /// Not delivered again: the record was rejected or delivered too often, or the offset has no record.
    /// </summary>
    public const sbyte Archived = 4;

    public static bool IsKnown(sbyte state) => state is Available or Acknowledged or Archived;
}

/// <summary>Operations on lists of <see cref="StateBatch"/> that are sorted by offset and do not overlap.</summary>
public static class StateBatches
{
    /// <summary>
    /// Checks that a list from a request or a record is sorted, does not overlap and has valid values.
    /// </summary>
    public static bool AreInOrder(IReadOnlyList<StateBatch> batches)
    {
        var nextOffset = 0L;
        foreach (var batch in batches)
        {
            var hasValidRange = batch.First >= nextOffset && batch.Last >= batch.First && batch.Last != long.MaxValue;
            if (!hasValidRange || batch.DeliveryCount < 0 || !DeliveryStates.IsKnown(batch.State))
            {
                return false;
            }

            nextOffset = batch.Last + 1;
        }

        return true;
    }

    /// <summary>
    /// Merges two lists; <paramref name="newer"/> overrides <paramref name="older"/>. Offsets below the start offset
    /// are dropped.
    /// </summary>
    public static List<StateBatch> Merge(
        IReadOnlyList<StateBatch> older, IReadOnlyList<StateBatch> newer, long startOffset)
    {
        var merged = new List<StateBatch>(older.Count + newer.Count);
        var index = 0;
        // The part of older[index] that is not merged yet.
        var remainder = older.Count > 0 ? older[0] : default;
        foreach (var batch in newer)
        {
            while (index < older.Count && remainder.First < batch.First)
            {
                AppendOrCoalesce(
                    merged, remainder with { Last = Math.Min(remainder.Last, batch.First - 1) }, startOffset);
                AdvanceOlderTo(batch.First);
            }

            AppendOrCoalesce(merged, batch, startOffset);
            while (index < older.Count && remainder.First <= batch.Last)
            {
                AdvanceOlderTo(batch.Last + 1);
            }
        }

        while (index < older.Count)
        {
            AppendOrCoalesce(merged, remainder, startOffset);
            AdvanceOlderTo(remainder.Last + 1);
        }

        return merged;

        // Advances in the older batches to the given offset.
        void AdvanceOlderTo(long offset)
        {
            if (remainder.Last >= offset)
            {
                remainder = remainder with { First = offset };
                return;
            }

            index++;
            if (index < older.Count)
            {
                remainder = older[index];
            }
        }
    }

    /// <summary>
    /// Like <see cref="Merge"/>, but a finished record does not become available again: an update may arrive after its
    /// retry, and after later updates.
    /// </summary>
    internal static List<StateBatch> ApplyUpdate(
        IReadOnlyList<StateBatch> stored, IReadOnlyList<StateBatch> update, long startOffset)
    {
        var merged = Merge(stored, update, startOffset);
        if (update.All(IsFinished))
        {
            return merged;
        }

        var finished = Merge([.. stored.Where(IsFinished)], [.. update.Where(IsFinished)], startOffset);
        return Merge(merged, finished, startOffset);
    }

    private static bool IsFinished(StateBatch batch) => batch.State != DeliveryStates.Available;

    private static void AppendOrCoalesce(List<StateBatch> batches, StateBatch batch, long startOffset)
    {
        if (batch.Last < startOffset)
        {
            return;
        }

        batch = batch with { First = Math.Max(batch.First, startOffset) };
        if (batches is [.., var last] && CanCoalesce(last, batch))
        {
            batches[^1] = last with { Last = batch.Last };
        }
        else
        {
            batches.Add(batch);
        }
    }

    private static bool CanCoalesce(StateBatch first, StateBatch second) =>
        first.Last + 1 == second.First && first.State == second.State && first.DeliveryCount == second.DeliveryCount;
}
