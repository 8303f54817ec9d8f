using Milena.Client;
using Milena.Model;
using Milena.Operations.Records;

namespace Milena.Operations.Topics;

/// <summary>A record that waits in a schedule topic.</summary>
internal sealed record PendingSchedule(long DueMs, int Partition, long Offset, byte[] Key);

/// <summary>Finds the pending records of a schedule topic that are due first, by reading the topic.</summary>
/// <remarks>
/// Memory is bounded. Each pass over the topic keeps the earliest candidates and evicts the latest ones when memory is
/// full, so its result is complete up to the earliest evicted record. If cancellations and deliveries leave too few
/// results, another pass starts at that record with twice the memory.
/// </remarks>
/// <param name="firstPassBytes">The memory for the candidates of the first pass.</param>
internal sealed class PendingSchedules(MilenaClient client, string topic, int firstPassBytes = 32 << 20)
{
    private const int MaxPassBytes = 256 << 20;

    private static readonly Comparer<PendingSchedule> Order = Comparer<PendingSchedule>.Create(static (left, right) =>
        (left.DueMs, left.Partition, left.Offset).CompareTo((right.DueMs, right.Partition, right.Offset)));

    /// <exception cref="ClientException">
    /// The topic is missing, damaged or not a schedule topic, or the cluster does not respond.
    /// </exception>
    public async Task<List<PendingSchedule>> ReadAsync(int maxCount, CancellationToken cancellation)
    {
        var ends = await client.Admin.ListOffsetsAsync(topic, OffsetSpec.Latest, readCommitted: true, cancellation)
            .ConfigureAwait(false);
        var settings = await client.Admin.DescribeConfigsAsync(
            [ConfigResource.Topic(topic)], [Schedules.TargetSetting], cancellation: cancellation).ConfigureAwait(false);
        if (settings[ConfigResource.Topic(topic)].GetValueOrDefault(Schedules.TargetSetting)?.Value
            is not { Length: > 0 })
        {
            throw new ClientException(
                ErrorCode.InvalidRequest,
                $"The topic {topic} is no schedule topic: it has no {Schedules.TargetSetting}.");
        }

        var windows = ends.ToDictionary(end => end.Key, end => (From: 0L, To: end.Value.Offset ?? 0));
        var found = new List<PendingSchedule>();
        PendingSchedule? from = null;
        var maxBytes = firstPassBytes;
        do
        {
            var (pending, dropped) = await ScanTopicAsync(windows, from, maxBytes, cancellation).ConfigureAwait(false);
            from = dropped;
            found.AddRange(pending.Take(maxCount - found.Count));
            maxBytes = Math.Min(2 * maxBytes, MaxPassBytes);
        }
        while (from is not null && found.Count < maxCount);
        return found;
    }

    /// <returns>
    /// The pending records from <paramref name="from"/> on and before <c>Dropped</c>, which is null if nothing was
    /// dropped.
    /// </returns>
    private async Task<(SortedSet<PendingSchedule> Pending, PendingSchedule? Dropped)> ScanTopicAsync(
        Dictionary<int, (long From, long To)> windows,
        PendingSchedule? from,
        int maxBytes,
        CancellationToken cancellation)
    {
        var candidates = new SortedSet<PendingSchedule>(Order);
        var byKey = new Dictionary<(int Partition, string Key), PendingSchedule>();
        PendingSchedule? dropped = null;
        var bytes = 0;
        var reader = new WindowReader(client, topic, windows.Count, readCommitted: true);
        await using var closing = reader.ConfigureAwait(false);
        await foreach (var (record, damage) in reader.StreamAsync(windows, _ => { }, cancellation)
            .ConfigureAwait(false))
        {
            if (damage is not null)
            {
                throw new ClientException(ErrorCode.CorruptMessage, damage);
            }

            if (record.Key is not { } key)
            {
                continue;
            }

            var id = (record.Partition, Convert.ToBase64String(key));
            if (byKey.Remove(id, out var replaced))
            {
                candidates.Remove(replaced);
                bytes -= EstimateMemory(replaced);
            }

            if (!record.HasValue || !Schedules.TryFindDue(record.Headers, record.Timestamp, out var dueMs))
            {
                continue;
            }

            var schedule = new PendingSchedule(dueMs, record.Partition, record.Offset, key);
            var isInEarlierPass = from is not null && Order.Compare(schedule, from) < 0;
            var isInLaterPass = dropped is not null && Order.Compare(schedule, dropped) >= 0;
            if (!isInEarlierPass && !isInLaterPass)
            {
                candidates.Add(schedule);
                byKey[id] = schedule;
                bytes += EstimateMemory(schedule);
            }

            while (bytes > maxBytes && candidates.Count > 1)
            {
                dropped = candidates.Max!;
                candidates.Remove(dropped);
                byKey.Remove((dropped.Partition, Convert.ToBase64String(dropped.Key)));
                bytes -= EstimateMemory(dropped);
            }
        }

        return (candidates, dropped);
    }

    /// <summary>
    /// Estimates the overhead of two collection entries, plus the key as bytes and as a Base64 string.
    /// </summary>
    private static int EstimateMemory(PendingSchedule schedule) => 200 + (4 * schedule.Key.Length);
}
