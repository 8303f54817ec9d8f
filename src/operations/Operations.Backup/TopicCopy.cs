using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Backup;

/// <summary>Extends the copy of one topic up to one moment.</summary>
internal sealed class TopicCopy
{
    private readonly AdminClient _admin;
    private readonly SourceTopic _topic;
    private readonly BackupMoment _moment;
    private readonly BackupPartition[] _initial;
    private readonly BackupPartition[] _partitions;

    /// <param name="saved">The copies of the partitions so far.</param>
    public TopicCopy(AdminClient admin, SourceTopic topic, BackupMoment moment, IReadOnlyList<BackupPartition> saved)
    {
        _admin = admin;
        _topic = topic;
        _moment = moment;
        _initial = [.. topic.Partitions.Select(name => SkipToLogStart(name, saved.ElementAtOrDefault(name.Partition)))];
        _partitions = [.. _initial];
        PartitionsWithGaps = saved.Where((partition, number) => _initial[number].End > partition.End).Count();
    }

    public string Name => _topic.Name;

    public IReadOnlyList<BackupPartition> Partitions => _partitions;

    /// <summary>How many partitions have lost records between the saved copy and this one.</summary>
    public int PartitionsWithGaps { get; }

    public long NewOffsets => _topic.Partitions.Sum(name => _moment.Ends[name] - _initial[name.Partition].End);

    public long NewRecords => _topic.Partitions.Sum(name => CountNewRecords(name.Partition));

    /// <summary>How the copy differs from its moment.</summary>
    public List<string> Warnings { get; } = [];

    /// <summary>Whether later work may have removed records of the moment before they were copied.</summary>
    public bool IsOvertaken { get; private set; }

    public async Task CopyRecordsAsync(RecordCopier copier, TransactionWait wait, CancellationToken cancellation)
    {
        if (_topic.Entry.IsPurgedByOwner)
        {
            // The owner purges right after a commit, so what is readable must not wait for that commit.
            var readable = _topic.Partitions.Select(name => Math.Min(_moment.StableEnds[name], _moment.Ends[name]));
            await copier.ExtendPartitionsAsync(_partitions, [.. readable], cancellation).ConfigureAwait(false);
        }

        var ends = await wait.WaitForEndsAsync(_topic, cancellation).ConfigureAwait(false);
        foreach (var (number, name) in _topic.Partitions.Index())
        {
            var uncommitted = await FindUncommittedAsync(name, ends[number], cancellation).ConfigureAwait(false);
            _partitions[number] = _partitions[number] with { Uncommitted = uncommitted };
        }

        await copier.ExtendPartitionsAsync(_partitions, ends, cancellation).ConfigureAwait(false);
        foreach (var (number, name) in _topic.Partitions.Index())
        {
            _partitions[number] = _moment.Groups.UpdateOffsets(name, _partitions[number]);
            if (ends[number] < _moment.Ends[name])
            {
                Warnings.Add(
                    $"{name} is in the backup up to offset {ends[number]}, where a transaction has begun that does not "
                        + "end. What groups have written behind that is missing, and they will not write it again.");
            }
        }

        IsOvertaken = IsOvertakenByPurge() || await IsOvertakenByCompactionAsync(cancellation).ConfigureAwait(false);
    }

    private BackupPartition SkipToLogStart(TopicPartition name, BackupPartition? saved)
    {
        var start = Math.Min(_moment.Starts[name], _moment.Ends[name]);
        saved ??= new BackupPartition(start, Files: [], new Dictionary<string, BackupOffset>());
        if (start > saved.End)
        {
            return saved with { Start = start, End = start, CompleteFrom = start, HasGap = true };
        }

        return saved with { Start = start, CompleteFrom = saved.CompleteFrom ?? start };
    }

    private async Task<List<OffsetSpan>> FindUncommittedAsync(
        TopicPartition name, long copiedEnd, CancellationToken cancellation)
    {
        var unstable = new OffsetSpan(_moment.StableEnds[name], _moment.Ends[name]);
        if (unstable.Start >= copiedEnd)
        {
            return [];
        }

        var open = await CreateScanner(name).FindOpenTransactionsAsync(unstable, cancellation).ConfigureAwait(false);
        // Any other transaction may have committed its group offsets already, so its records must stay.
        var confirmed = open.Where(producer => _moment.OpenProducers.Contains(producer.Key)).ToList();
        if (confirmed.Count < open.Count)
        {
            Warnings.Add(BackupReport.SplitTransactions);
        }

        return [.. confirmed.SelectMany(producer => producer.Value).OrderBy(span => span.Start)];
    }

    /// <summary>A purge matters only if it took records that the groups had yet to read at the moment.</summary>
    private bool IsOvertakenByPurge()
    {
        if (!_topic.Entry.IsPurgedByOwner)
        {
            return false;
        }

        return _partitions.Where((partition, number) => partition.Start > _initial[number].Start)
            .Any(partition => partition.Start > partition.Places.Select(place => place.Offset).DefaultIfEmpty().Min());
    }

    /// <summary>Compaction can have taken a key only if records are missing, and newer ones exist.</summary>
    private async Task<bool> IsOvertakenByCompactionAsync(CancellationToken cancellation)
    {
        if (!_topic.IsCompacted)
        {
            return false;
        }

        var sparse = _topic.Partitions.Where(name => HasOffsetsWithoutRecords(name.Partition));
        var ends = await _admin.FindOffsetsAsync(sparse, OffsetSpec.Latest, readCommitted: false, cancellation)
            .ConfigureAwait(false);
        foreach (var (name, _) in ends.Where(end => end.Value > _partitions[end.Key.Partition].End))
        {
            var copied = new OffsetSpan(_initial[name.Partition].End, _partitions[name.Partition].End);
            if (!await CreateScanner(name).IsCompleteAsync(copied, cancellation).ConfigureAwait(false))
            {
                return true;
            }
        }

        return false;
    }

    private bool HasOffsetsWithoutRecords(int number) =>
        CountNewRecords(number) < _partitions[number].End - _initial[number].End;

    private long CountNewRecords(int number) => _partitions[number].Records - _initial[number].Records;

    private BatchScanner CreateScanner(TopicPartition name) => new(_admin, name, _topic.Entry.Id);
}
