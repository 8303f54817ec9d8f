using System.Globalization;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Milena.Client;
using Milena.Model;
using Milena.Protocol;
using Milena.Wire;
using Record = Milena.Client.ConsumedRecord<byte[], byte[]>;

namespace Milena.Operations.Mirrors.Failover;

/// <summary>Repeats the source's deliveries of schedules that a forced cutover has cut in half.</summary>
/// <remarks>
/// A delivery is a tombstone in the schedule topic and a record in its target, which arrive independently. If only the
/// record has arrived, the scheduler delivers again. If only the tombstone has, this class does.
/// </remarks>
internal sealed class LostDeliveries(MilenaClient client, MirrorTopic schedules, MirrorTopic target, OffsetSpec since)
{
    private const int MaxPendingSends = 500;

    /// <summary>Covers a delivery's transaction, and the difference between the sites' clocks.</summary>
    private static readonly TimeSpan Margin = TimeSpan.FromMinutes(1);

    /// <summary>The time of each delivery that is not found in the target yet, by its schedule's position.</summary>
    private readonly Dictionary<(int Partition, long Offset), DateTimeOffset> _missing = [];

    /// <summary>Stores since when targets may lack records. Their leaders know that only until the cutover.</summary>
    public static async Task PlanChecksAsync(
        MirrorContext context, IReadOnlyList<MirrorTopic> sealedTopics, CancellationToken cancellation)
    {
        var scheduleTopics = await ScheduleHandover.FindScheduleTopicsAsync(context, cancellation);
        foreach (var (schedules, target) in PairWithTargets(scheduleTopics, sealedTopics))
        {
            var gaps = await context.Own.Admin.FindMirrorGapsAsync([target], cancellation);
            var sinceMs = gaps.Min(gap => (gap.Since - Margin)?.ToUnixTimeMilliseconds() ?? 0);
            await StoreCheckAsync(
                context,
                target,
                new() { ScheduleTopicId = schedules.Id, SinceMs = Math.Max(0, sinceMs) },
                cancellation);
        }
    }

    /// <summary>Runs the planned checks of targets, once they and their schedule topics are cut over.</summary>
    public static async Task<List<MirrorNote>> RepeatAsync(MirrorContext context, CancellationToken cancellation)
    {
        var notes = new List<MirrorNote>();
        var writable = context.Topics.Where(topic => topic.State is MirrorState.Switched or MirrorState.Returning);
        var targets = writable.Where(topic => topic.IsForced && topic.Progress.DeliveryChecks.Count > 0).ToList();
        if (targets.Count == 0)
        {
            return notes;
        }

        var scheduleTopics = await ScheduleHandover.FindScheduleTopicsAsync(context, cancellation);
        scheduleTopics.RemoveAll(entry => entry.Topic.State < MirrorState.Switched);
        foreach (var (schedules, target) in PairWithTargets(scheduleTopics, targets))
        {
            if (await RepeatOnceAsync(context, schedules, target, cancellation) is > 0 and var count)
            {
                var text = $"{count} of its last deliveries may be missing in {target.Name}. They cannot be "
                    + "repeated, because compaction has removed their schedules.";
                notes.Add(new(schedules.Name, text));
            }
        }

        return notes;
    }

    private static IEnumerable<(MirrorTopic Schedules, MirrorTopic Target)> PairWithTargets(
        List<(MirrorTopic Topic, string Target)> scheduleTopics, IEnumerable<MirrorTopic> targets) =>
        from entry in scheduleTopics
        join target in targets on entry.Target equals target.Name
        select (entry.Topic, target);

    /// <returns>The number of deliveries that could not be checked.</returns>
    private static async Task<int> RepeatOnceAsync(
        MirrorContext context, MirrorTopic schedules, MirrorTopic target, CancellationToken cancellation)
    {
        var check = target.Progress.DeliveryChecks.Find(planned => planned.ScheduleTopicId == schedules.Id);
        if (check is not { SinceMs: >= 0 })
        {
            return check?.UncheckedCount ?? 0;
        }

        var since = DateTimeOffset.FromUnixTimeMilliseconds(check.SinceMs);
        var deliveries = new LostDeliveries(context.Own, schedules, target, OffsetSpec.At(since));
        await deliveries.ReadTombstonesAsync(cancellation);
        await deliveries.RemoveArrivedAsync(cancellation);
        await deliveries.SendMissingAsync(cancellation);
        var count = deliveries._missing.Count;
        await StoreCheckAsync(
            context, target, new() { ScheduleTopicId = schedules.Id, UncheckedCount = count }, cancellation);
        return count;
    }

    /// <summary>Replaces the target's check of a schedule topic. One that is done and complete is dropped.</summary>
    private static Task StoreCheckAsync(
        MirrorContext context,
        MirrorTopic target,
        MirrorTopicProgress.DeliveryCheck check,
        CancellationToken cancellation)
    {
        return context.UpdateProgressAsync([target], ReplaceCheck, cancellation);

        void ReplaceCheck(MirrorTopicProgress progress)
        {
            progress.DeliveryChecks.RemoveAll(other => other.ScheduleTopicId == check.ScheduleTopicId);
            if (check.SinceMs >= 0 || check.UncheckedCount > 0)
            {
                progress.DeliveryChecks.Add(check);
            }
        }
    }

    private static string HashContent(byte[]? key, byte[]? value) =>
        Convert.ToBase64String(SHA256.HashData([.. SHA256.HashData(key ?? []), .. value ?? []]));

    private async Task ReadTombstonesAsync(CancellationToken cancellation)
    {
        await foreach (var record in ReadTailAsync(schedules, cancellation))
        {
            var header = record.Headers.FirstOrDefault(header => header.Key == Schedules.SentHeader).Value;
            if (!record.HasValue && long.TryParse(header, NumberStyles.None, CultureInfo.InvariantCulture, out var at))
            {
                _missing[(record.Partition, at)] = record.Timestamp;
            }
        }
    }

    private async Task RemoveArrivedAsync(CancellationToken cancellation)
    {
        var byContent = new Dictionary<string, PriorityQueue<(int Partition, long Offset), DateTimeOffset>>();
        await foreach (var schedule in ReadMissingSchedulesAsync(cancellation))
        {
            var hash = HashContent(Schedules.GetDeliveredKey(schedule.Key, schedule.Headers), schedule.Value);
            var position = (schedule.Partition, schedule.Offset);
            byContent.TryAdd(hash, new());
            byContent[hash].Enqueue(position, _missing[position]);
        }

        if (byContent.Count == 0)
        {
            return;
        }

        // Equal schedules are common, so a record accounts for one delivery, and only for one that began before it.
        await foreach (var record in ReadTailAsync(target, cancellation))
        {
            var candidates = byContent.GetValueOrDefault(HashContent(record.Key, record.Value));
            if (candidates is not null && candidates.TryPeek(out _, out var time) && time <= record.Timestamp)
            {
                _missing.Remove(candidates.Dequeue());
            }
        }
    }

    private async Task SendMissingAsync(CancellationToken cancellation)
    {
        await using var producer = client.CreateProducer(new ProducerOptions { MaxRequestBytes = int.MaxValue });
        var sends = new List<Task>();
        await foreach (var schedule in ReadMissingSchedulesAsync(cancellation))
        {
            var key = Schedules.GetDeliveredKey(schedule.Key, schedule.Headers);
            var headers = ForwardedHeaders.SelectForDelivery(schedule.Headers, schedules.Name, target.Name);
            var send = producer.SendAsync(target.Name, key, schedule.Value, headers, cancellation: cancellation);
            sends.Add(send.AsTask());
            _missing.Remove((schedule.Partition, schedule.Offset));
            if (sends.Count == MaxPendingSends)
            {
                await Task.WhenAll(sends);
                sends.Clear();
            }
        }

        await Task.WhenAll(sends);
    }

    private async IAsyncEnumerable<Record> ReadMissingSchedulesAsync(
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        foreach (var offsets in _missing.Keys.ToLookup(position => position.Partition, position => position.Offset))
        {
            var end = Math.Min(offsets.Max() + 1, schedules.SwitchOffsets[offsets.Key]);
            await foreach (var record in client.ReadCommittedAsync(
                new(schedules.Name, offsets.Key), offsets.Min(), end, cancellation))
            {
                if (record.HasValue && _missing.ContainsKey((record.Partition, record.Offset)))
                {
                    yield return record;
                }
            }
        }
    }

    /// <summary>Reads the last records that came from the source.</summary>
    private async IAsyncEnumerable<Record> ReadTailAsync(
        MirrorTopic topic, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var starts = await client.Admin.ListOffsetsAsync(topic.Name, since, cancellation: cancellation);
        foreach (var (index, end) in topic.SwitchOffsets.Index())
        {
            await foreach (var record in client.ReadCommittedAsync(
                new(topic.Name, index), starts[index].Offset ?? end, end, cancellation))
            {
                yield return record;
            }
        }
    }
}
