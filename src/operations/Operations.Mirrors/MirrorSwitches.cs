using System.Globalization;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors.Positions;
using Milena.Wire;

namespace Milena.Operations.Mirrors;

/// <summary>The records that a partition may be missing after a forced cutover.</summary>
/// <param name="EndOffset">The local end offset; null if the partition's leader does not respond.</param>
/// <param name="Missing">How many more records the source had at its last response; null if unknown.</param>
/// <param name="Since">Records written to the source after this time may be missing; null if no bound is known.</param>
public sealed record MirrorGap(TopicPartition Partition, long? EndOffset, long? Missing, DateTimeOffset? Since)
{
    /// <summary>
    /// The first offset of the transactions that are open here, which the cutover aborts; null if there are none.
    /// </summary>
    public long? AbortedFrom { get; init; }

    /// <summary>The offsets that are known to be missing; null for none.</summary>
    public OffsetSpan? MissingOffsets => OffsetSpan.Of(EndOffset, EndOffset + Missing);

    /// <summary>Describes the missing records of one topic's partitions for the operator.</summary>
    public static string Summarize(IReadOnlyList<MirrorGap> gaps)
    {
        var sentences = new List<string>();
        if (gaps.Min(gap => gap.Since) is { } since)
        {
            sentences.Add(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"Records that the source got after {since.UtcDateTime:u} may be missing."));
        }

        if (gaps.Where(gap => gap.Missing > 0).ToList() is { Count: > 0 } known)
        {
            sentences.Add(
                $"At least {known.Sum(gap => gap.Missing)} are missing, in {FormatPartitions(known)}: offsets "
                    + $"{string.Join(", ", known.Select(gap => $"{gap.MissingOffsets?.First} to {gap.MissingOffsets?.Last}"))}.");
        }

        if (gaps.Where(gap => gap.AbortedFrom is not null).ToList() is { Count: > 0 } aborted)
        {
            sentences.Add(
                $"Transactions are aborted in {FormatPartitions(aborted)}, from offset {string.Join(", ", aborted.Select(gap => gap.AbortedFrom))}.");
        }

        if (gaps.Where(gap => gap.Since is null).ToList() is { Count: > 0 } unknown)
        {
            sentences.Add($"In {FormatPartitions(unknown)}, records of any time may be missing.");
        }

        return string.Join(' ', sentences);

        static string FormatPartitions(List<MirrorGap> partitionGaps) =>
            $"partition{(partitionGaps.Count == 1 ? "" : "s")} {string.Join(", ", partitionGaps.Select(gap => gap.Partition.Partition))}";
    }
}

/// <summary>
/// Client-side methods for a cutover. The cluster completes the cutover even if the caller disconnects.
/// </summary>
public static class MirrorSwitches
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    extension(AdminClient admin)
    {
        /// <summary>Cuts topics over together, and waits until the cutover has finished.</summary>
        /// <param name="now">True to force the cutover with the records mirrored so far.</param>
        /// <param name="timeout">How long the cluster waits for the last records.</param>
        /// <returns>The topics, which now accept writes.</returns>
        /// <exception cref="MirrorRejectedException">
        /// The cutover failed; the topics still follow the source.
        /// </exception>
        public async Task<IReadOnlyList<MirrorTopic>> SwitchMirrorAsync(
            string name,
            IEnumerable<string> topics,
            bool now,
            TimeSpan timeout,
            CancellationToken cancellation = default)
        {
            var names = topics.ToHashSet();
            var before = (await admin.DescribeMirrorsAsync(name, cancellation))[0].Topics.ToDictionary(
                topic => topic.Id, topic => topic.Epoch);
            await admin.BeginMirrorSwitchAsync(name, names, now, timeout, cancellation: cancellation);
            while (true)
            {
                var found = (await admin.DescribeMirrorsAsync(name, cancellation))[0].Topics.Where(
                    topic => names.Contains(topic.Name)).ToList();
                if (names.Except(found.Select(topic => topic.Name)).FirstOrDefault() is { } deleted)
                {
                    throw new MirrorRejectedException($"The topic '{deleted}' was deleted meanwhile.");
                }

                if (found.TrueForAll(topic => topic.State == MirrorState.Switched))
                {
                    return found;
                }

                // A broker that lags still shows the state from before the request.
                var rejected = found.Find(topic =>
                    topic.State is not (MirrorState.CatchingUp or MirrorState.Sealing or MirrorState.Switched)
                    && topic.Epoch > before.GetValueOrDefault(topic.Id));
                if (rejected is not null)
                {
                    throw new MirrorRejectedException(
                        rejected.Note ?? $"The topic '{rejected.Name}' is {rejected.State} by now.");
                }

                await Task.Delay(PollInterval, cancellation);
            }
        }

        /// <summary>Finds what each partition of some topics may lack.</summary>
        /// <param name="topics">A fresh description of the topics.</param>
        public async Task<IReadOnlyList<MirrorGap>> FindMirrorGapsAsync(
            IEnumerable<MirrorTopic> topics, CancellationToken cancellation = default)
        {
            var now = DateTimeOffset.UtcNow;
            var gaps = topics.SelectMany(topic => GetReportedGaps(topic, now)).ToList();
            var open = topics.SelectMany(topic => topic.Partitions.Where(partition => partition.HasOpenTransaction)
                .Select(partition => new TopicPartition(topic.Name, partition.Partition)));
            var stable = await admin.ListOffsetsAsync(
                open.ToDictionary(partition => partition, _ => OffsetSpec.Latest), readCommitted: true, cancellation);
            // A leader elected after the source was lost has never caught up, so use its newest record's timestamp.
            var newest = await admin.ListOffsetsAsync(
                gaps.Where(gap => gap is { Since: null, EndOffset: > 0 })
                    .ToDictionary(gap => gap.Partition, _ => OffsetSpec.MaxTimestamp),
                cancellation: cancellation);
            return gaps.ConvertAll(gap => gap with
            {
                Since = gap.Since ?? newest.Values.GetValueOrDefault(gap.Partition)?.Timestamp,
                AbortedFrom = gap.AbortedFrom ?? stable.Values.GetValueOrDefault(gap.Partition)?.Offset,
            });
        }
    }

    private static IEnumerable<MirrorGap> GetReportedGaps(MirrorTopic topic, DateTimeOffset now)
    {
        var reported = topic.Partitions.ToDictionary(partition => partition.Partition);
        var forcedEnds = topic.HasLeftSource() ? ForcedEnds.Find(topic) : null;
        foreach (var index in Enumerable.Range(0, topic.PartitionCount))
        {
            var progress = reported.GetValueOrDefault(index);
            var end = progress?.EndOffset;
            long? abortedFrom = null;
            if (forcedEnds is not null && index < forcedEnds.Count)
            {
                var forced = forcedEnds[index];
                end = forced.End;
                abortedFrom = forced.Stable < forced.End ? forced.Stable : null;
            }

            long? missing = null;
            if (progress?.SourceEndOffset is { } sourceEnd && end is { } localEnd)
            {
                missing = Math.Max(0, sourceEnd - localEnd);
            }

            yield return new MirrorGap(new TopicPartition(topic.Name, index), end, missing, now - progress?.CaughtUpAgo)
            {
                AbortedFrom = abortedFrom,
            };
        }
    }
}
