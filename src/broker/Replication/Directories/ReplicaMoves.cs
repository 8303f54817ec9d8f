using System.Collections.Concurrent;
using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Platform;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>
/// Moves replicas between this broker's log directories (KIP-113), on its own threads, copying a piece of each replica
/// in turn.
/// </summary>
/// <remarks>
/// The replica keeps working while a copy grows in the new directory. When the copy has caught up, the new directory is
/// reported to the controller. When the controller has accepted it, the replica's actor pauses while the rest is copied
/// and the copy replaces the log. A crash leaves either one complete log and an unfinished copy, which is resumed, or
/// two identical logs. The quota slows the copying, but not the last step of a move.
/// </remarks>
internal sealed class ReplicaMoves : IDisposable
{
    private const int PieceBytes = 1 << 20;

    /// <summary>Pauses are short, because the quota may be raised or removed meanwhile.</summary>
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(1);

    private readonly ReplicaMetadata _metadata;
    private readonly ReplicaDirectory _replicas;
    private readonly ReplicaLogs _logs;
    private readonly LogDirectories _directories;
    private readonly DiskSpace _space;
    private readonly DirectoryAssignments _assignments;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly ConcurrentDictionary<TopicPartition, ReplicaMove> _moves = new();
    private readonly Lock _beginLock = new();
    private readonly ImmutableArray<MoveThread> _threads;
    private volatile bool _stopping;

    public ReplicaMoves(
        ReplicaMetadata metadata,
        ReplicaDirectory replicas,
        ReplicaLogs logs,
        LogDirectories directories,
        DiskSpace space,
        DirectoryAssignments assignments,
        ReplicationSettings settings,
        TimeProvider time,
        ILogger logger)
    {
        _metadata = metadata;
        _replicas = replicas;
        _logs = logs;
        _directories = directories;
        _space = space;
        _assignments = assignments;
        _time = time;
        _logger = logger;
        Quota = new ReplicationQuota(time, settings.MoveQuotaWindows, settings.MoveQuotaWindow);
        var threads = settings.MoveThreads ?? directories.Paths.Count();
        _threads =
            [.. Enumerable.Range(0, Math.Max(1, threads)).Select(number => new MoveThread(directories.Threads, number))];
    }

    /// <summary>Limits the bytes copied (<c>replica.alter.log.dirs.io.max.bytes.per.second</c>).</summary>
    public ReplicationQuota Quota { get; }

    public ReplicaMove? Find(TopicPartition partition) => _moves.GetValueOrDefault(partition);

    /// <summary>
    /// Starts moving a replica to the target, and cancels its move to any other directory. A replica that is already in
    /// the target stays there.
    /// </summary>
    public void Begin(Replica replica, LogDirectory target)
    {
        lock (_beginLock)
        {
            var previousMove = Find(replica.TopicPartition);
            if (previousMove is not null)
            {
                if (previousMove.Target == target && previousMove.Replica == replica && !previousMove.IsCancelled)
                {
                    return;
                }

                _ = CancelAsync(replica.TopicPartition);
            }

            if (GetDirectoryPath(replica) == target.FullPath)
            {
                return;
            }

            // Use the thread of the cancelled move, so that its cleanup runs first.
            var moveThread = previousMove?.Thread ?? _threads.MinBy(thread => thread.Moves)!;
            var move = new ReplicaMove(replica, target, moveThread);
            move.Thread.OnMoveStarted();
            _moves[replica.TopicPartition] = move;
            ReplicationEvents.MoveBegins(_logger, replica.TopicPartition, GetDirectoryPath(replica), target.FullPath);
            move.Thread.Enqueue(() => CopyNextPiece(move));
        }
    }

    /// <summary>Continues a move that an earlier process or actor started, if there is one.</summary>
    public void Resume(Replica replica)
    {
        var move = Find(replica.TopicPartition);
        var belongsToEarlierActor = move is not null && move.Replica != replica && !move.IsCancelled;
        if (move is not null && !belongsToEarlierActor)
        {
            return;
        }

        var target = move?.Target ?? _directories.FindMoveTarget(replica.TopicPartition);
        if (target is not null)
        {
            Begin(replica, target);
        }
    }

    /// <returns>Completes when the move is cleaned up.</returns>
    public Task CancelAsync(TopicPartition partition)
    {
        if (Find(partition) is not { } move)
        {
            return Task.CompletedTask;
        }

        move.Cancel();
        var isQueued = move.Thread.Enqueue(() => CleanUpCancelledMove(move));
        return isQueued ? move.Ended : Task.CompletedTask;
    }

    /// <summary>Cancels the moves into a failed directory. Their replicas stay where they are.</summary>
    public void DirectoryFailed(string path)
    {
        foreach (var move in _moves.Values.Where(move => move.Target.FullPath == path))
        {
            _ = CancelAsync(move.Replica.TopicPartition);
        }
    }

    /// <summary>
    /// Reports the replica's directory to the controller, unless the metadata already shows it. Once a move has
    /// reported its target, the target counts as the replica's directory.
    /// </summary>
    public void ReportDirectory(Replica replica)
    {
        if (_metadata.RegistrationOf(replica.Id) is not { } registration
            || !registration.Replicas.Contains(_metadata.BrokerId))
        {
            return;
        }

        var move = replica.Leadership.IsOffline ? null : Find(replica.TopicPartition);
        var directory = move is { IsTargetReported: true, IsCancelled: false }
            ? move.Target
            : _directories.Of(replica.Log);
        var directoryId = directory.Identity.DirectoryId;
        if (registration.DirectoryOf(_metadata.BrokerId) == directoryId)
        {
            _assignments.ResolveFromMetadata(replica.Id, directoryId);
        }
        else
        {
            _ = _assignments.SubmitAsync(replica.Id, directoryId);
        }
    }

    /// <summary>Replaces the replica's log with the copy. The replica's actor must do nothing else meanwhile.</summary>
    public Task SwapAsync(ReplicaMove move)
    {
        var task = new Task(() => ReplaceLogWithCopy(move), TaskCreationOptions.RunContinuationsAsynchronously);
        var isQueued = move.Thread.Enqueue(task.RunSynchronously);
        return isQueued ? task : Task.CompletedTask;
    }

    /// <summary>Starts no more steps; running disk operations finish.</summary>
    public void Stop() => _stopping = true;

    public void Dispose()
    {
        Stop();
        foreach (var thread in _threads)
        {
            thread.Dispose();
        }
    }

    private static string GetDirectoryPath(Replica replica) => Path.GetDirectoryName(replica.Log.Folder)!;

    private void CopyNextPiece(ReplicaMove move) => RunMoveStep(move, () =>
    {
        // A move waits for the quota, and for free space in the target directory. It no longer waits once the target
        // is reported, because the metadata already shows the replica there.
        var pause = move.IsTargetReported ? TimeSpan.Zero : GetCopyPause(move);
        if (pause > TimeSpan.Zero)
        {
            _ = CopyNextPieceLaterAsync(move, pause);
            return;
        }

        var replica = move.Replica;
        var copy = move.Target.OpenFuture(
            replica.TopicPartition, replica.Id.TopicId, _metadata.SettingsOf(replica.TopicPartition));
        var copier = new LogCopy(replica.Log, copy);
        var hasMore = copier.CopyNextBatches(PieceBytes);
        Quota.Record(copier.CopiedBytes);
        // Count the copied bytes like an append, because a move fills a disk faster than any producer.
        _ = _space.ShortageFor(copy, (int)copier.CopiedBytes);
        if (hasMore)
        {
            if (copy.FlushDue)
            {
                copy.Flush();
            }

            move.Thread.Enqueue(() => CopyNextPiece(move));
            return;
        }

        copy.Flush();
        if (move.IsTargetReported)
        {
            replica.Actor.Tell(new ReplicaActor.Move(move), Akka.Actor.ActorRefs.NoSender);
            return;
        }

        move.IsTargetReported = true;
        _ = SupervisedLoop.Ends(error => AbandonMove(move, error.Message))
            .RunAsync(() => ReportTargetToControllerAsync(move), CancellationToken.None);
    });

    private TimeSpan GetCopyPause(ReplicaMove move)
    {
        if (_space.ShortageOf(move.Target) is not null)
        {
            return MaxBackoff;
        }

        var quotaPause = Quota.Pause;
        return quotaPause < MaxBackoff ? quotaPause : MaxBackoff;
    }

    private async Task CopyNextPieceLaterAsync(ReplicaMove move, TimeSpan pause)
    {
        await Task.Delay(pause, _time).ConfigureAwait(false);
        move.Thread.Enqueue(() => CopyNextPiece(move));
    }

    private async Task ReportTargetToControllerAsync(ReplicaMove move)
    {
        var replica = move.Replica;
        do
        {
            try
            {
                var response =
                    await _assignments.SubmitAsync(replica.Id, move.Target.Identity.DirectoryId).ConfigureAwait(false);
                if (response == ErrorCode.None)
                {
                    move.Thread.Enqueue(() => CopyNextPiece(move));
                    return;
                }

                AbandonMove(move, response.ToString());
                return;
            }
            catch (OperationCanceledException)
            {
                // Another report replaced this one: the replica has failed or left this broker, or its actor reported
                // the old directory just before this move reported its target.
                continue;
            }
        }
        while (!move.IsCancelled && !replica.Leadership.IsOffline
            && ReferenceEquals(_replicas.Find(replica.Id.TopicId, replica.Id.Partition), replica));

        AbandonMove(move, reason: null);
    }

    /// <param name="reason">Null if the move has not failed but is no longer wanted.</param>
    private void AbandonMove(ReplicaMove move, string? reason)
    {
        if (reason is not null)
        {
            ReplicationEvents.MoveFailed(_logger, move.Replica.TopicPartition, move.Target.FullPath, reason);
        }

        move.Cancel();
        move.Thread.Enqueue(() => CleanUpCancelledMove(move));
    }

    private void ReplaceLogWithCopy(ReplicaMove move) => RunMoveStep(move, () =>
    {
        var replica = move.Replica;
        var partition = move.Replica.TopicPartition;
        var source = _directories.Find(GetDirectoryPath(replica))!;
        var copy = move.Target.Futures[partition];
        var copier = new LogCopy(replica.Log, copy);
        copier.Finish(PieceBytes);
        Quota.Record(copier.CopiedBytes);
        copy.OnHighWatermark(replica.HighWatermark);
        var log = move.Target.PromoteFuture(replica.Log, _metadata.SettingsOf(partition));
        log.OnHighWatermark(replica.HighWatermark);
        replica.Log = log;
        // Checkpoint the log's offsets in the new directory before the old directory drops them.
        _logs.WriteCheckpoints(move.Target);
        _moves.TryRemove(KeyValuePair.Create(partition, move));
        move.End();
        ReplicationEvents.Moved(_logger, partition, source.FullPath, move.Target.FullPath, log.LogEndOffset);
        // If the new directory has just failed, keep the old log: it is complete, so no records are lost.
        if (_directories.IsOffline(move.Target.FullPath))
        {
            return;
        }

        var folder = source.MarkDeleted(partition);
        if (folder is not null)
        {
            move.Thread.Enqueue(() => DeleteOldLog(source, folder));
        }
    });

    /// <summary>Runs after the actor has continued, because deleting a large log is slow.</summary>
    private void DeleteOldLog(LogDirectory directory, string folder)
    {
        try
        {
            directory.DeleteMarked(folder);
        }
        catch (LogIOException e)
        {
            ReplicationEvents.FolderStays(_logger, folder, e);
        }

        _replicas.Changed.Notify();
    }

    /// <summary>
    /// Runs a step of a move. A disk error or a damaged batch ends the move, and the replica stays where it is.
    /// </summary>
    private void RunMoveStep(ReplicaMove move, Action action)
    {
        if (_stopping || move.IsCancelled)
        {
            return;
        }

        try
        {
            RunOrStartOver(move, action);
        }
        catch (Exception e) when (e is LogIOException or InvalidDataException or ObjectDisposedException)
        {
            ReplicationEvents.MoveFailed(_logger, move.Replica.TopicPartition, move.Target.FullPath, e.Message);
            move.Cancel();
            CleanUpCancelledMove(move);
        }

        _replicas.Changed.Notify();
    }

    /// <summary>After a resource shortage the move begins again, with a new copy.</summary>
    /// <remarks>
    /// A move is not restarted when disk space ran out, because each attempt would fill the disk again.
    /// </remarks>
    private void RunOrStartOver(ReplicaMove move, Action step)
    {
        try
        {
            step();
        }
        catch (Exception e)
            when (Shortages.Classify(e) is not (Shortage.None or Shortage.Space) || move.Replica.Log.IsInterrupted)
        {
            ReplicationEvents.MoveStartsOver(_logger, move.Replica.TopicPartition, e.Message);
            // After the swap, the copy is the replica's log.
            if (GetDirectoryPath(move.Replica) == move.Target.FullPath)
            {
                return;
            }

            move.Target.DeleteFuture(move.Replica.TopicPartition);
            _ = CopyNextPieceLaterAsync(move, MaxBackoff);
        }
    }

    private void CleanUpCancelledMove(ReplicaMove move)
    {
        var partition = move.Replica.TopicPartition;
        if (move.Ended.IsCompleted)
        {
            return;
        }

        try
        {
            // If the replica's own disk has failed, keep the copy. The move continues when that disk works again.
            if (!_directories.IsOffline(GetDirectoryPath(move.Replica)))
            {
                move.Target.DeleteFuture(partition);
            }
        }
        catch (LogIOException e)
        {
            ReplicationEvents.MoveFailed(_logger, partition, move.Target.FullPath, e.Message);
        }

        // Remove the move only after the deletion, so that Resume does not find the copy that is being deleted.
        _moves.TryRemove(KeyValuePair.Create(partition, move));
        move.End();
        ReportDirectory(move.Replica);
        _replicas.Changed.Notify();
    }
}
