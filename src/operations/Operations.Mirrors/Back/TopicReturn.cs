using Milena.Client;
using Milena.Model;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Back;

/// <summary>
/// Runs the failback of one topic after its cutover. Until failback is requested, it only checks that failback is still
/// possible. After the request, it replays the local records to the source.
/// </summary>
internal sealed class TopicReturn(ByteRate rate, TimeProvider time)
{
    private static readonly TimeSpan WatchInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan CheckpointInterval = TimeSpan.FromSeconds(30);

    /// <summary>How long temporary errors last before an operator is warned.</summary>
    private static readonly TimeSpan TransientErrorWarningDelay = TimeSpan.FromMinutes(1);

    private readonly List<PartitionReturn> _partitions = [];
    private (int Epoch, long Since, TimeSpan Length) _pause;
    private long? _checkpointAt;
    private long? _failingSince;
    private TopicSetAside? _setAside;

    /// <summary>Whether all partitions passed the failback checks. No partition is replayed before that.</summary>
    private bool _isValidated;

    /// <summary>The status message from the last run.</summary>
    public MirrorNote? Note { get; private set; }

    /// <summary>At the end of a failback, what has not gone back to the source; null for nothing.</summary>
    public string? HandBackNote { get; private set; }

    /// <summary>Whether the last run has left work that the next can continue at once.</summary>
    public bool IsBusy { get; private set; }

    public bool IsDue(MirrorTopic topic) =>
        topic.Epoch != _pause.Epoch || time.GetElapsedTime(_pause.Since) >= _pause.Length;

    /// <param name="finalEnds">The local end offsets; null until writes are blocked and no transaction is open.</param>
    /// <returns>Whether the source has all records up to those ends.</returns>
    public async Task<bool> RunAsync(
        MirrorTopic topic, FailbackPass pass, IReadOnlyList<long>? finalEnds, CancellationToken cancellation)
    {
        var startedAt = time.GetTimestamp();
        var isRequested = topic.State != MirrorState.Switched;
        IsBusy = false;
        _pause = (topic.Epoch, startedAt, isRequested ? TimeSpan.Zero : WatchInterval);
        try
        {
            var blockers = new FailbackBlockers(topic, pass);
            ThrowIfBlocked(blockers.DeletedTopicError);
            AddPartitions(topic, pass);
            if (TopicSetAside.IsPermitted(topic))
            {
                await SetAsideAsync(topic, pass, cancellation);
            }
            else if (isRequested)
            {
                Note = await ReplayToSourceAsync(topic, pass, blockers, finalEnds, cancellation);
            }
            else
            {
                Note = await CheckFailbackPossibleAsync(topic, pass, blockers, cancellation);
            }

            _failingSince = null;
            if (finalEnds is null || !_isValidated)
            {
                return false;
            }

            var checks = new HandBackChecks(topic, pass);
            ThrowIfBlocked(await checks.FindSinkErrorAsync(cancellation));
            var isComplete = pass.Source.GetPartitionCount(topic.Name) >= finalEnds.Count
                && _partitions.Select(partition => partition.VerifiedOffset).SequenceEqual(finalEnds);
            HandBackNote = isComplete ? await checks.DescribeDifferencesAsync(cancellation) : null;
            return isComplete;
        }
        catch (Exception e) when (IsPermanent(e))
        {
            // Validation may scan all pending records, so back off for ten times the duration of this attempt.
            _isValidated = false;
            _pause = (topic.Epoch, startedAt, WatchInterval + (10 * time.GetElapsedTime(startedAt)));
            Note = new MirrorNote(topic.Name, $"Records cannot flow back. {e.Message}", IsWarning: isRequested);
            if (TopicSetAside.IsPermitted(topic))
            {
                await pass.Context.MoveAsync([topic], MirrorState.Switched, e.Message, cancellation);
            }
            else if (finalEnds is not null)
            {
                await pass.Context.MoveAsync(
                    [topic], MirrorState.Returning, $"It takes writes again. {Note.Text}", cancellation);
            }
        }
        catch (Exception e) when (e is ClientException || Errors.IsLostConnection(e))
        {
            var isWarning = false;
            if (isRequested)
            {
                _failingSince ??= startedAt;
                isWarning = time.GetElapsedTime(_failingSince.Value) > TransientErrorWarningDelay;
            }

            Note = new MirrorNote(topic.Name, $"Failback is delayed, and is retried. {e.Message}", isWarning);
        }
        finally
        {
            pass.Context.VerifiedEnds[topic.Id] = (topic.SwitchedAt,
                _partitions.ConvertAll(partition => partition.VerifiedOffset));
        }

        return false;
    }

    /// <summary>Whether retrying cannot help, because the error needs an operator or cannot be fixed at all.</summary>
    private static bool IsPermanent(Exception error) =>
        error is MirrorRejectedException or NotSupportedException or ClientException
        {
            Code: ErrorCode.TopicAuthorizationFailed or ErrorCode.TransactionalIdAuthorizationFailed
                or ErrorCode.ClusterAuthorizationFailed
                or ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge or ErrorCode.InvalidRecord
                or ErrorCode.InvalidTimestamp
                or ErrorCode.PolicyViolation or ErrorCode.UnsupportedVersion,
        };

    private static void ThrowIfBlocked(string? obstacle)
    {
        if (obstacle is not null)
        {
            throw new MirrorRejectedException(obstacle);
        }
    }

    private async Task SetAsideAsync(MirrorTopic topic, FailbackPass pass, CancellationToken cancellation)
    {
        if (_setAside?.Epoch != topic.Epoch)
        {
            _setAside = new TopicSetAside(topic);
        }

        // What is known about the source's log does not outlast its truncation.
        var partitions = _partitions.ToList();
        _partitions.Clear();
        _isValidated = false;
        await pass.RunWithConnectionsAsync(
            connectionSet => _setAside.RunAsync(partitions, pass, connectionSet, cancellation), cancellation);
        Note = new MirrorNote(topic.Name, "The records that only the source has are being set aside.");
        IsBusy = true;
    }

    private async Task<MirrorNote?> CheckFailbackPossibleAsync(
        MirrorTopic topic, FailbackPass pass, FailbackBlockers blockers, CancellationToken cancellation)
    {
        _isValidated = false;
        try
        {
            await ForEachPartitionAsync(pass, CheckPartitionAsync, cancellation);
        }
        catch (MirrorRejectedException e)
        {
            return new MirrorNote(
                topic.Name,
                $"The source differs from this cluster, so records cannot flow back. {e.Message}",
                IsWarning: true);
        }

        _partitions.ForEach(partition => ThrowIfBlocked(blockers.CheckRetention(partition.Name, partition.NextOffset)));
        if (CountPendingRecords(pass) == 0)
        {
            return null;
        }

        if (blockers.TimestampTypeError is { } timestampError)
        {
            return new MirrorNote(topic.Name, $"Records cannot flow back. {timestampError}");
        }

        return blockers.PredictBlockers();

        Task CheckPartitionAsync(PartitionReturn partition, int connectionSet)
        {
            if (pass.Source.GetEndOffset(partition.Name) == partition.NextOffset && !topic.IsForced)
            {
                return Task.CompletedTask;
            }

            return partition.CheckAsync(pass, connectionSet, finalEnd: null, cancellation);
        }
    }

    private async Task<MirrorNote> ReplayToSourceAsync(
        MirrorTopic topic,
        FailbackPass pass,
        FailbackBlockers blockers,
        IReadOnlyList<long>? finalEnds,
        CancellationToken cancellation)
    {
        if (!_isValidated)
        {
            await ForEachPartitionAsync(pass, CheckAndSurveyAsync, cancellation);
            await Services.ForkCopy.CopyToSourceAsync(pass.Context, topic.Name, cancellation);
            await pass.Context.StoreFailbackStartAsync(topic, cancellation);
            _isValidated = true;
        }

        var before = _partitions.Sum(partition => partition.NextOffset);
        if (pass.Source.GetPartitionCount(topic.Name) < _partitions.Count)
        {
            await pass.Source.Admin.CreatePartitionsAsync(topic.Name, _partitions.Count, cancellation);
        }

        await ForEachPartitionAsync(pass, CheckAndReplayAsync, cancellation);
        await SaveCheckpointAsync(topic, pass.Context, cancellation);
        var pendingRecords = CountPendingRecords(pass);
        var hasAdvanced = _partitions.Sum(partition => partition.NextOffset) > before;
        IsBusy = pendingRecords > 0 && (hasAdvanced || _partitions.Exists(partition => partition.HasMissedTurn));
        return new MirrorNote(topic.Name, (pendingRecords, topic.State) switch
        {
            ( > 0, _) => $"Records flow back. The source is {pendingRecords} behind.",
            (_, MirrorState.Returning) =>
                $"The source is in sync. To finish the failback: milena mirror back {pass.Context.Name} {topic.Name} --finish",
            _ => "The source is in sync. The topic follows it again when all leaders here have stopped, and all transactions have ended.",
        });

        async Task CheckAsync(PartitionReturn partition, int connectionSet)
        {
            var index = partition.Name.Partition;
            long? finalEnd = index < finalEnds?.Count ? finalEnds[index] : null;
            await partition.CheckAsync(pass, connectionSet, finalEnd, cancellation);
            var isInTransaction = partition.VerifiedOffset < partition.NextOffset;
            ThrowIfBlocked(blockers.CheckRetention(partition.Name, partition.NextOffset, isInTransaction));
            if (partition.NextOffset < pass.Local.GetEndOffset(partition.Name))
            {
                ThrowIfBlocked(blockers.TimestampTypeError);
            }
        }

        async Task CheckAndSurveyAsync(PartitionReturn partition, int connectionSet)
        {
            await CheckAsync(partition, connectionSet);
            if (blockers.NeedsSurvey)
            {
                var survey = await partition.SurveyAsync(pass, connectionSet, cancellation);
                ThrowIfBlocked(blockers.CheckSurvey(partition.Name, survey));
            }
        }

        async Task CheckAndReplayAsync(PartitionReturn partition, int connectionSet)
        {
            // Skip a partition that was just created in the source. The next pass's snapshot will include it.
            if (partition.Name.Partition < pass.Source.GetPartitionCount(topic.Name))
            {
                await CheckAsync(partition, connectionSet);
                await partition.ReplayAsync(pass, connectionSet, blockers, cancellation);
            }
        }
    }

    private long CountPendingRecords(FailbackPass pass) =>
        _partitions.Sum(partition => Math.Max(0, pass.Local.GetEndOffset(partition.Name) - partition.NextOffset));

    /// <summary>
    /// Runs the work for all partitions in random order and waits for all. Permanent errors are thrown in preference to
    /// transient ones.
    /// </summary>
    private async Task ForEachPartitionAsync(
        FailbackPass pass, Func<PartitionReturn, int, Task> work, CancellationToken cancellation)
    {
        var all = Task.WhenAll(
            _partitions.Shuffle()
                .Select(
                    partition => pass.RunWithConnectionsAsync(
                        connectionSet => work(partition, connectionSet), cancellation)));
        await all.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var permanentError =
            all.Exception?.InnerExceptions.Where(IsPermanent).MinBy(error => error.Message, StringComparer.Ordinal);
        await (permanentError is null ? all : Task.FromException(permanentError));
    }

    private void AddPartitions(MirrorTopic topic, FailbackPass pass)
    {
        if (pass.Local.Topics[topic.Name].Id != topic.Id)
        {
            throw new ClientException(ErrorCode.UnknownTopicId, "The topic was deleted here.");
        }

        var checkpoints = topic.Progress.FailbackCheckpoints;
        for (var index = _partitions.Count; index < pass.Local.GetPartitionCount(topic.Name); index++)
        {
            // A checkpoint left from an earlier cutover is below the current cutover offset, so it has no effect.
            _partitions.Add(new PartitionReturn(
                new TopicPartition(topic.Name, index),
                topic.SwitchOffsets.ElementAtOrDefault(index),
                checkpoints.ElementAtOrDefault(index),
                new Pace(rate, time),
                topic.IsForced));
        }
    }

    private async Task SaveCheckpointAsync(MirrorTopic topic, MirrorContext context, CancellationToken cancellation)
    {
        if (_checkpointAt is { } last && time.GetElapsedTime(last) < CheckpointInterval)
        {
            return;
        }

        var checkpoints = _partitions.ConvertAll(partition => partition.VerifiedOffset);
        if (!checkpoints.SequenceEqual(topic.Progress.FailbackCheckpoints))
        {
            await context.UpdateProgressAsync(
                [topic], progress => progress.FailbackCheckpoints = checkpoints, cancellation);
        }

        _checkpointAt = time.GetTimestamp();
    }
}
