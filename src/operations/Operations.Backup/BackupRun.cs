using System.Collections.Concurrent;
using Milena.Client;

namespace Milena.Operations.Backup;

/// <summary>Copies the selected topics up to one common moment.</summary>
/// <remarks>
/// Compaction and purges remove old records because of newer work. If that may have happened to a copy, the run takes
/// a later moment, and adds what is new. Each such round is shorter than the last. Other topics are copied only once.
/// </remarks>
/// <param name="previous">The manifest of the last run; null if there is none.</param>
/// <param name="time">The start of the run.</param>
internal sealed class BackupRun(
    MilenaClient client,
    IBackupStore store,
    TransactionBarrier barrier,
    BackupManifest? previous,
    DateTimeOffset time,
    BackupReport report)
{
    private const int MaxRounds = 20;

    /// <summary>Bounds the search for a moment in a cluster that creates topics all the time.</summary>
    private const int MaxListings = 3;

    /// <summary>A check reads little, and mostly waits for the cluster.</summary>
    private const int MaxConcurrentChecks = 32;

    private readonly AdminClient _admin = client.Admin;
    private readonly ILookup<string, BackupTopic> _saved =
        (previous?.AllGenerations ?? []).ToLookup(topic => topic.Name);

    private readonly Dictionary<string, (TopicBaseline Baseline, RecordCopier Copier)> _begun = [];
    private readonly Dictionary<string, BackupTopic> _copied = [];

    /// <summary>The topics that this run cannot copy any further.</summary>
    private readonly HashSet<string> _abandoned = [];

    public IReadOnlyCollection<BackupTopic> CopiedTopics => _copied.Values;

    public long NewRecords { get; private set; }

    public async Task CopyTopicsAsync(Func<string, bool> isWanted, CancellationToken cancellation)
    {
        for (var round = 1; ; round++)
        {
            var moment = await FindMomentAsync(isWanted, cancellation).ConfigureAwait(false);
            var wait = new TransactionWait(_admin, moment);
            // Purges come sooner than compaction.
            var byIsVolatile = moment.Topics.OrderByDescending(topic => topic.Entry.IsPurgedByOwner)
                .ToLookup(topic => topic.IsVolatile);
            var copies = await CopyUpToAsync(moment, byIsVolatile[true], wait, cancellation).ConfigureAwait(false);
            if (round == MaxRounds || !copies.Exists(copy => copy.IsOvertaken))
            {
                var others = await CopyUpToAsync(moment, byIsVolatile[false], wait, cancellation).ConfigureAwait(false);
                ReportFinalRound(moment, [.. copies, .. others]);
                return;
            }
        }
    }

    /// <summary>Lists the topics again afterwards, because a group may have written to a new partition.</summary>
    private async Task<BackupMoment> FindMomentAsync(Func<string, bool> isWanted, CancellationToken cancellation)
    {
        var topics = await SourceTopic.DescribeAllAsync(_admin, isWanted, time, cancellation).ConfigureAwait(false);
        for (var listing = 1; ; listing++)
        {
            var moment = await barrier.FindMomentAsync(ReadMomentAsync, cancellation).ConfigureAwait(false);
            topics = await SourceTopic.DescribeAllAsync(_admin, isWanted, time, cancellation).ConfigureAwait(false);
            if (listing == MaxListings || topics.TrueForAll(moment.HasOffsets))
            {
                return moment;
            }
        }

        Task<BackupMoment> ReadMomentAsync() =>
            BackupMoment.ReadAsync(_admin, topics, previous?.Topics ?? [], cancellation);
    }

    /// <returns>For each topic that does not continue its newest copy, the reason.</returns>
    private async Task<IReadOnlyDictionary<string, string>> FindConflictsAsync(
        BackupMoment moment, IEnumerable<SourceTopic> topics, CancellationToken cancellation)
    {
        var conflicts = new ConcurrentDictionary<string, string>();
        var readable = topics.Where(topic => !topic.IsRestoring && moment.HasOffsets(topic));
        var parallelism =
            new ParallelOptions { MaxDegreeOfParallelism = MaxConcurrentChecks, CancellationToken = cancellation };
        await Parallel.ForEachAsync(readable, parallelism, async (topic, stop) =>
        {
            var newest = _copied.GetValueOrDefault(topic.Name) ?? _saved[topic.Name].MaxBy(saved => saved.Generation);
            if (newest is null)
            {
                return;
            }

            var check = new ContinuityCheck(client, topic, moment);
            if (await check.FindConflictAsync(newest, stop).ConfigureAwait(false) is { } conflict)
            {
                conflicts[topic.Name] = conflict;
            }
        }).ConfigureAwait(false);
        return conflicts;
    }

    /// <returns>Those of the topics that can be copied.</returns>
    private async Task<List<SourceTopic>> PrepareTopicsAsync(
        BackupMoment moment, IEnumerable<SourceTopic> topics, CancellationToken cancellation)
    {
        var candidates = topics.Where(topic => !_abandoned.Contains(topic.Name)).ToList();
        var conflicts = await FindConflictsAsync(moment, candidates, cancellation).ConfigureAwait(false);
        var spellings = moment.Topics.Select(topic => topic.Name)
            .Union(_saved.Select(generations => generations.Key))
            .Union(_begun.Keys)
            .ToLookup(name => name, StringComparer.OrdinalIgnoreCase);
        foreach (var topic in candidates)
        {
            if (topic.IsRestoring)
            {
                _abandoned.Add(topic.Name);
                report.Failures.Add($"The topic '{topic.Name}' is not copied, because its restore is unfinished.");
            }
            else if (!moment.HasOffsets(topic))
            {
                AbandonDeletedTopic(topic.Name);
            }
            else if (!_copied.ContainsKey(topic.Name))
            {
                BeginTopic(topic, moment, conflicts.GetValueOrDefault(topic.Name), spellings[topic.Name].Count());
            }
            else if (conflicts.TryGetValue(topic.Name, out var conflict))
            {
                _abandoned.Add(topic.Name);
                report.Warnings.Add($"During the run, the topic '{topic.Name}' {conflict}. The next run copies it.");
            }
        }

        return candidates.FindAll(topic => !_abandoned.Contains(topic.Name));
    }

    private void BeginTopic(SourceTopic topic, BackupMoment moment, string? conflict, int spellings)
    {
        var baseline = TopicBaseline.Choose(topic, moment, _saved[topic.Name], conflict);
        if (!_begun.ContainsKey(topic.Name))
        {
            report.TotalOffsets += new TopicCopy(_admin, topic, moment, baseline.Partitions).NewOffsets;
        }

        var copyNumber = store.NumberOf(baseline.CopyNumber);
        _begun[topic.Name] = (baseline, new RecordCopier(client, store, topic.Entry, copyNumber, spellings, report));
    }

    private async Task<List<TopicCopy>> CopyUpToAsync(
        BackupMoment moment, IEnumerable<SourceTopic> topics, TransactionWait wait, CancellationToken cancellation)
    {
        var copies = new List<TopicCopy>();
        foreach (var topic in await PrepareTopicsAsync(moment, topics, cancellation).ConfigureAwait(false))
        {
            var (baseline, copier) = _begun[topic.Name];
            var saved = _copied.GetValueOrDefault(topic.Name)?.Partitions ?? baseline.Partitions;
            var copy = new TopicCopy(_admin, topic, moment, saved);
            var isCopied = await new TopicDeletionWatch(_admin, topic.Entry)
                .TryRunAsync(CopyAndCheckAsync, cancellation)
                .ConfigureAwait(false);
            if (isCopied)
            {
                KeepCopy(topic, baseline, copy);
                copies.Add(copy);
            }
            else
            {
                AbandonDeletedTopic(topic.Name);
            }

            async Task CopyAndCheckAsync(CancellationToken stop)
            {
                await copy.CopyRecordsAsync(copier, wait, stop).ConfigureAwait(false);
                if (copy.NewOffsets > 0)
                {
                    var check = new ContinuityCheck(client, topic, moment);
                    await check.ThrowIfReplacedAsync(saved, stop).ConfigureAwait(false);
                }
            }
        }

        return copies;
    }

    private void KeepCopy(SourceTopic topic, TopicBaseline baseline, TopicCopy copy)
    {
        _copied[topic.Name] = topic.Entry with { Partitions = copy.Partitions, Generation = baseline.Generation };
        NewRecords += copy.NewRecords;
        if (baseline.Conflict is { } conflict)
        {
            report.Warnings.Add(
                $"The topic '{topic.Name}' {conflict}, so it is copied anew. To get its earlier records, restore "
                    + $"with --topics {topic.Name} --generation {baseline.Generation - 1}.");
        }

        if (copy.PartitionsWithGaps > 0 && !topic.Entry.IsPurgedByOwner)
        {
            report.Warnings.Add(
                $"Records of the topic '{topic.Name}' were deleted before any run had copied them, in "
                    + $"{copy.PartitionsWithGaps} of its partitions. To keep such records, back up more often than "
                    + "the topic's retention.");
        }
    }

    private void AbandonDeletedTopic(string topic)
    {
        _abandoned.Add(topic);
        var isSaved = _saved.Contains(topic) || _copied.ContainsKey(topic);
        var outcome = isSaved ? "the backup has what was copied earlier" : "it is not in the backup";
        report.Warnings.Add($"The topic '{topic}' was deleted while it was copied: {outcome}.");
    }

    private void ReportFinalRound(BackupMoment moment, List<TopicCopy> copies)
    {
        report.Warnings.AddRange(moment.Groups.Warnings);
        report.Warnings.AddRange(copies.SelectMany(copy => copy.Warnings));
        if (moment.MaySplitTransactions)
        {
            report.Warnings.Add(BackupReport.SplitTransactions);
        }

        report.Failures.AddRange(copies.Where(copy => copy.IsOvertaken).Select(copy =>
            $"The topic '{copy.Name}' is compacted or purged faster than it is copied, so its copy may lack records. "
                + "Raise its min.compaction.lag.ms or its application's purge interval, and back up again."));
    }
}
