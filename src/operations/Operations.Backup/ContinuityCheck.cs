using Milena.Client;
using Milena.Model;
using Milena.Operations.Backup.Migrations;
using Milena.Operations.Records;
using Milena.Protocol;

namespace Milena.Operations.Backup;

/// <summary>Checks that a topic continues its saved copy, so that the copy lacks only the later records.</summary>
/// <remarks>
/// After an unclean election, a power cut or the return of an old disk, new records take the offsets of lost ones. The
/// end offset hides that as soon as enough records have followed.
/// </remarks>
internal sealed class ContinuityCheck(MilenaClient client, SourceTopic topic, BackupMoment moment)
{
    private const long UnknownOffset = -1;

    private readonly AdminClient _admin = client.Admin;

    /// <returns>Why the topic does not continue its saved copy; null if it does.</returns>
    public async Task<string?> FindConflictAsync(BackupTopic saved, CancellationToken cancellation)
    {
        if (saved.Id != topic.Entry.Id || saved.Partitions.Count > topic.Partitions.Count)
        {
            return "was deleted and created again";
        }

        foreach (var (number, partition) in saved.Partitions.Index())
        {
            if (HasForkedOrShrunk(saved, number))
            {
                return DescribeLoss(number);
            }

            if (HasRegainedRecords(partition, number))
            {
                return $"has regained records of its partition {number} that the backup lacks";
            }
        }

        // A deleted topic has no conflict: its copy reports the deletion.
        int? replaced = null;
        var exists = await new TopicDeletionWatch(_admin, topic.Entry)
            .TryRunAsync(
                async stop => replaced = await FindReplacedEndAsync(saved.Partitions, stop).ConfigureAwait(false),
                cancellation)
            .ConfigureAwait(false);
        return exists && replaced is { } lost ? DescribeLoss(lost) : null;
    }

    /// <summary>Repeats the check after a copy, because the loss may have come in between.</summary>
    /// <param name="saved">The partitions before that copy.</param>
    /// <exception cref="BackupException">The copy may have skipped records.</exception>
    public async Task ThrowIfReplacedAsync(IReadOnlyList<BackupPartition> saved, CancellationToken cancellation)
    {
        if (await FindReplacedEndAsync(saved, cancellation).ConfigureAwait(false) is { } number)
        {
            throw new BackupException(
                $"During the run, the topic '{topic.Name}' {DescribeLoss(number)}. The backup is as it was. "
                    + "Back up again.");
        }
    }

    private static string DescribeLoss(int number) =>
        $"has lost records of its partition {number} that the backup holds";

    private bool HasForkedOrShrunk(BackupTopic saved, int number)
    {
        var history = topic.Entry.History;
        var divergence = history.FindDivergence(
            number, OldManifests.GetSavedHistory(saved, history).GetVersion(number));

        // No transaction was open below the saved end, so the last stable offset can be lower only after a loss.
        var name = topic.Partitions[number];
        var stableEnd = Math.Min(moment.Ends[name], moment.StableEnds[name]);
        var savedEnd = saved.Partitions[number].End;
        return divergence < savedEnd || stableEnd < savedEnd;
    }

    /// <summary>A repair can bring back the start of a log. Purged records are of no use to their owner.</summary>
    private bool HasRegainedRecords(BackupPartition saved, int number) =>
        !topic.Entry.IsPurgedByOwner && moment.Starts[topic.Partitions[number]] < saved.CompleteFrom;

    /// <summary>
    /// Both comparisons are needed. Compaction can remove the records to compare, and a cluster that starts from an old
    /// copy of its disks uses leader epochs again.
    /// </summary>
    /// <returns>A partition that has other records at the end of its saved copy; null if there is none.</returns>
    private async Task<int?> FindReplacedEndAsync(IReadOnlyList<BackupPartition> saved, CancellationToken cancellation)
    {
        var tails = new Dictionary<int, SavedTail>();
        foreach (var (number, partition) in saved.Index())
        {
            if (partition.LastRecord is { } last && partition.End > moment.Starts[topic.Partitions[number]])
            {
                tails[number] = new SavedTail(last, partition.End);
            }
        }

        return await FindShortenedEpochAsync(tails, cancellation).ConfigureAwait(false)
            ?? await FindChangedTailAsync(tails, cancellation).ConfigureAwait(false);
    }

    /// <returns>A partition in which the last saved record's leader epoch now ends before that record.</returns>
    private async Task<int?> FindShortenedEpochAsync(Dictionary<int, SavedTail> tails, CancellationToken cancellation)
    {
        var withEpoch = tails.Where(tail => tail.Value.Last.LeaderEpoch >= 0).ToDictionary(
            tail => topic.Partitions[tail.Key], tail => tail.Value.Last);
        var epochEnds = await _admin.Calls.ForEachAsync<TopicPartition, long>(
            "read the leader epochs of",
            withEpoch.Keys,
            _admin.Calls.Routes.Leader<TopicPartition>(partition => partition),
            request => RequestEpochEndsAsync(request, withEpoch),
            cancellation).ConfigureAwait(false);
        epochEnds.ThrowIfFailed();
        return epochEnds.Values.Where(end => end.Value != UnknownOffset && end.Value <= withEpoch[end.Key].Offset)
            .Min(end => (int?)end.Key.Partition);
    }

    private async Task RequestEpochEndsAsync(
        AdminRequest<TopicPartition, long> request, Dictionary<TopicPartition, RecordFingerprint> records)
    {
        // Before version 3, only brokers may ask.
        const short FirstVersionForClients = 3;
        if (request.VersionOf(ApiKey.OffsetForLeaderEpoch) < FirstVersionForClients)
        {
            foreach (var partition in request.Keys)
            {
                request.SetResult(partition, ErrorCode.None, message: null, UnknownOffset);
            }

            return;
        }

        var partitions = request.Keys.Select(partition => new OffsetForLeaderEpochRequest.OffsetForLeaderPartition
        {
            Partition = partition.Partition,
            CurrentLeaderEpoch = -1,
            LeaderEpoch = records[partition].LeaderEpoch,
        });
        var query = new OffsetForLeaderEpochRequest
        {
            ReplicaId = -1,
            Topics = [new() { Topic = topic.Name, Partitions = [.. partitions] }],
        };
        var response = await request.RequestAsync(query).ConfigureAwait(false);
        foreach (var result in response.Topics.SelectMany(found => found.Partitions))
        {
            var partition = new TopicPartition(topic.Name, result.Partition);
            request.SetResult(partition, result.ErrorCode, message: null, result.EndOffset);
        }
    }

    /// <returns>A partition whose records from the last saved one to the saved end have changed.</returns>
    private async Task<int?> FindChangedTailAsync(Dictionary<int, SavedTail> tails, CancellationToken cancellation)
    {
        // A run that has nothing to copy from a tiered partition must not depend on the store.
        var compared = tails.Where(tail => !topic.IsTiered || HasNewOffsets(tail.Key, tail.Value)).ToDictionary();
        if (compared.Count == 0)
        {
            return null;
        }

        try
        {
            return await CompareTailsAsync(compared, cancellation).ConfigureAwait(false);
        }
        catch (ClientException e) when (e.Code == ErrorCode.TopicAuthorizationFailed)
        {
            // The saved copy stays as it is. If the topic has new records, their copy reports the missing permission.
            return null;
        }
    }

    private bool HasNewOffsets(int number, SavedTail tail) => moment.Ends[topic.Partitions[number]] > tail.End;

    private async Task<int?> CompareTailsAsync(Dictionary<int, SavedTail> tails, CancellationToken cancellation)
    {
        var windows = tails.ToDictionary(tail => tail.Key, tail => (tail.Value.Last.Offset, tail.Value.End));
        var withoutRecord = tails.Keys.ToHashSet();
        // A reader for many partitions makes its smallest fetches, and a tail is mostly one record.
        await using var reader =
            new WindowReader(client, topic.Name, partitions: int.MaxValue, readCommitted: true, reportsDeleted: true);
        var found = reader.StreamAsync(windows, _ => { }, cancellation);
        await foreach (var (record, damage) in found.ConfigureAwait(false))
        {
            // A placeholder for damaged or deleted records is no evidence of a change.
            withoutRecord.Remove(record.Partition);
            if (damage is null && RecordFingerprint.Create(record) != tails[record.Partition].Last)
            {
                return record.Partition;
            }
        }

        foreach (var number in withoutRecord)
        {
            if (await IsOffsetTakenAsync(number, tails[number].Last.Offset, cancellation).ConfigureAwait(false))
            {
                return number;
            }
        }

        return null;
    }

    /// <summary>Whether a marker or an aborted record has the offset. Compaction would have left it empty.</summary>
    private Task<bool> IsOffsetTakenAsync(int number, long offset, CancellationToken cancellation) =>
        new BatchScanner(_admin, topic.Partitions[number], topic.Entry.Id)
            .IsCompleteAsync(new OffsetSpan(offset, offset + 1), cancellation);

    /// <param name="End">The end of the saved copy. Markers and aborted records can lie between the two.</param>
    private sealed record SavedTail(RecordFingerprint Last, long End);
}
