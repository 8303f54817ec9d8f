using System.Collections.Concurrent;
using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>Moves replicas between this broker's log directories (KIP-113), on threads of its own and a piece of each in turn.</summary>
/// <remarks>
/// A copy grows beside the replica in the new directory, which goes on as ever. When it has caught up, the controller is told where the replica
/// will lie; when it has said yes, the replica's actor stands still while the rest is copied and the copy takes the replica's place. A crash
/// leaves one of the two, whole, and the copy is gone on with; or both, which are equal then. A limit holds up the copies, and not the end of a move.
/// </remarks>
internal sealed class ReplicaMoves : IDisposable
{
    private const int PieceBytes = 1 << 20;

    /// <summary>The limit may be raised, or taken away, meanwhile.</summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    private readonly ReplicaMetadata _metadata;
    private readonly ReplicaDirectory _replicas;
    private readonly ReplicaLogs _logs;
    private readonly LogDirectories _directories;
    private readonly DiskSpace _space;
    private readonly DirectoryAssignments _assignments;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly ConcurrentDictionary<TopicPartition, ReplicaMove> _moves = new();
    private readonly Lock _beginning = new();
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
        (_metadata, _replicas, _logs, _directories, _space, _assignments, _time, _logger) = (metadata, replicas, logs, directories, space, assignments, time, logger);
        Quota = new ReplicationQuota(time, settings.MoveQuotaWindows, settings.MoveQuotaWindow);
        var threads = settings.MoveThreads ?? directories.Paths.Count();
        _threads = [.. Enumerable.Range(0, Math.Max(1, threads)).Select(number => new MoveThread(number))];
    }

    /// <summary>Of what is copied (<c>replica.alter.log.dirs.io.max.bytes.per.second</c>).</summary>
    public ReplicationQuota Quota { get; }

    public ReplicaMove? Find(TopicPartition partition) => _moves.GetValueOrDefault(partition);

    /// <summary>Moves a replica there, instead of to where it may be on its way to; where it lies already, it stays.</summary>
    public void Begin(Replica replica, LogDirectory target)
    {
        lock (_beginning)
        {
            var before = Find(replica.TopicPartition);
            if (before is not null)
            {
                if (before.Target == target && before.Replica == replica && !before.IsCancelled)
                {
                    return;
                }

                _ = CancelAsync(replica.TopicPartition);
            }

            if (FolderOf(replica) == target.FullPath)
            {
                return;
            }

            // What is left of a move that is called off goes first: on the same thread.
            var move = new ReplicaMove(replica, target, before?.Thread ?? _threads.MinBy(thread => thread.Moves)!);
            move.Thread.Begins();
            _moves[replica.TopicPartition] = move;
            ReplicationEvents.MoveBegins(_logger, replica.TopicPartition, FolderOf(replica), target.FullPath);
            move.Thread.Enqueue(() => Step(move));
        }
    }

    /// <summary>Goes on with what an earlier process began, if it began anything.</summary>
    public void Resume(Replica replica)
    {
        var move = Find(replica.TopicPartition);
        if ((move is null || (move.Replica != replica && !move.IsCancelled)) && _directories.Receiving(replica.TopicPartition) is { } target)
        {
            Begin(replica, target);
        }
    }

    /// <returns>Completes when nothing is left of it.</returns>
    public Task CancelAsync(TopicPartition partition)
    {
        if (Find(partition) is not { } move)
        {
            return Task.CompletedTask;
        }

        move.Cancel();
        return move.Thread.Enqueue(() => Drop(move)) ? move.Ended : Task.CompletedTask;
    }

    /// <summary>What moves into a directory that has failed stays where it is.</summary>
    public void DirectoryFailed(string path)
    {
        foreach (var move in _moves.Values.Where(move => move.Target.FullPath == path))
        {
            _ = CancelAsync(move.Replica.TopicPartition);
        }
    }

    /// <summary>Has the controller know in which directory the replica lies, if it does not know. From the moment when it is asked about a move, that is the new one.</summary>
    public void TellDirectory(Replica replica)
    {
        if (_metadata.RegistrationOf(replica.Id) is not { } registration || !registration.Replicas.Contains(_metadata.BrokerId))
        {
            return;
        }

        var move = replica.Leadership.IsOffline ? null : Find(replica.TopicPartition);
        var directory = (move is { IsPromised: true, IsCancelled: false } ? move.Target : _directories.Of(replica.Log)).Identity.DirectoryId;
        if (registration.DirectoryOf(_metadata.BrokerId) == directory)
        {
            _assignments.Settle(replica.Id, directory);
        }
        else
        {
            _ = _assignments.SubmitAsync(replica.Id, directory);
        }
    }

    /// <summary>Puts the copy in the replica's place, while the replica's actor does nothing else.</summary>
    public Task SwapAsync(ReplicaMove move)
    {
        var task = new Task(() => Swap(move), TaskCreationOptions.RunContinuationsAsynchronously);
        return move.Thread.Enqueue(task.RunSynchronously) ? task : Task.CompletedTask;
    }

    /// <summary>Begins nothing more; what is under way on the disk is finished.</summary>
    public void Stop() => _stopping = true;

    public void Dispose()
    {
        Stop();
        foreach (var thread in _threads)
        {
            thread.Dispose();
        }
    }

    private static string FolderOf(Replica replica) => Path.GetDirectoryName(replica.Log.Folder)!;

    private void Step(ReplicaMove move) => Guarded(move, () =>
    {
        // A move into a directory that is short of room waits there until it has some.
        // One that is promised ends at once: the metadata says already that the replica lies there.
        if (!move.IsPromised && (_space.ShortageOf(move.Target) is null ? Quota.Pause : LongestPause) is var pause && pause > TimeSpan.Zero)
        {
            _ = StepLaterAsync(move, pause < LongestPause ? pause : LongestPause);
            return;
        }

        var replica = move.Replica;
        var copy = move.Target.OpenFuture(replica.TopicPartition, replica.Id.TopicId, _metadata.SettingsOf(replica.TopicPartition.Topic));
        var copying = new LogCopy(replica.Log, copy);
        var isMore = copying.Step(PieceBytes);
        Quota.Record(copying.Copied);
        // Counted like an append: a move fills a disk faster than any producer.
        _ = _space.ShortageFor(copy, (int)copying.Copied);
        if (isMore)
        {
            if (copy.FlushDue)
            {
                copy.Flush();
            }

            move.Thread.Enqueue(() => Step(move));
            return;
        }

        copy.Flush();
        if (move.IsPromised)
        {
            replica.Actor.Tell(new ReplicaActor.Move(move), Akka.Actor.ActorRefs.NoSender);
            return;
        }

        move.IsPromised = true;
        _ = SupervisedLoop.Ends(error => GiveUp(move, error.Message)).RunAsync(() => PromiseAsync(move), CancellationToken.None);
    });

    private async Task StepLaterAsync(ReplicaMove move, TimeSpan pause)
    {
        await Task.Delay(pause, _time).ConfigureAwait(false);
        move.Thread.Enqueue(() => Step(move));
    }

    private async Task PromiseAsync(ReplicaMove move)
    {
        var replica = move.Replica;
        do
        {
            try
            {
                var answer = await _assignments.SubmitAsync(replica.Id, move.Target.Identity.DirectoryId).ConfigureAwait(false);
                if (answer == ErrorCode.None)
                {
                    move.Thread.Enqueue(() => Step(move));
                    return;
                }

                GiveUp(move, answer.ToString());
                return;
            }
            catch (OperationCanceledException)
            {
                // The controller was told another directory instead: the replica has failed or has left this broker, or its actor had looked before this move was promised.
                continue;
            }
        }
        while (!move.IsCancelled && !replica.Leadership.IsOffline && ReferenceEquals(_replicas.Find(replica.Id.TopicId, replica.Id.Partition), replica));

        GiveUp(move, reason: null);
    }

    /// <param name="reason">Null where the move has not failed, but is no longer wanted.</param>
    private void GiveUp(ReplicaMove move, string? reason)
    {
        if (reason is not null)
        {
            ReplicationEvents.MoveFailed(_logger, move.Replica.TopicPartition, move.Target.FullPath, reason);
        }

        move.Cancel();
        move.Thread.Enqueue(() => Drop(move));
    }

    private void Swap(ReplicaMove move) => Guarded(move, () =>
    {
        var (replica, partition) = (move.Replica, move.Replica.TopicPartition);
        var source = _directories.Find(FolderOf(replica))!;
        var copy = move.Target.Futures[partition];
        var copying = new LogCopy(replica.Log, copy);
        copying.Finish(PieceBytes);
        Quota.Record(copying.Copied);
        copy.OnHighWatermark(replica.HighWatermark);
        var log = move.Target.PromoteFuture(replica.Log, _metadata.SettingsOf(partition.Topic));
        log.OnHighWatermark(replica.HighWatermark);
        replica.Log = log;
        // Where the log starts is to be known in the new directory before the old one forgets it.
        _logs.WriteCheckpoints(move.Target);
        _moves.TryRemove(KeyValuePair.Create(partition, move));
        move.End();
        ReplicationEvents.Moved(_logger, partition, source.FullPath, move.Target.FullPath, log.LogEndOffset);
        // Where the new directory fails just now, the old log stays: it is whole, and the records are not lost.
        if (!_directories.IsOffline(move.Target.FullPath) && source.MarkDeleted(partition) is { } folder)
        {
            move.Thread.Enqueue(() => Delete(source, folder));
        }
    });

    /// <summary>After the actor goes on: a large log's files take their time.</summary>
    private void Delete(LogDirectory directory, string folder)
    {
        try
        {
            directory.DeleteMarked(folder);
        }
        catch (LogIOException e)
        {
            ReplicationEvents.CheckpointFailed(_logger, directory.FullPath, e);
        }
    }

    /// <summary>A disk that fails ends the move, and so does a damaged batch. The replica stays where it is.</summary>
    private void Guarded(ReplicaMove move, Action action)
    {
        if (_stopping || move.IsCancelled)
        {
            return;
        }

        try
        {
            action();
        }
        catch (Exception e) when (e is LogIOException or InvalidDataException or ObjectDisposedException)
        {
            ReplicationEvents.MoveFailed(_logger, move.Replica.TopicPartition, move.Target.FullPath, e.Message);
            move.Cancel();
            Drop(move);
        }
    }

    private void Drop(ReplicaMove move)
    {
        var partition = move.Replica.TopicPartition;
        if (move.Ended.IsCompleted)
        {
            return;
        }

        try
        {
            // Beside a replica whose own disk failed the copy is kept, and gone on with when the disk is well again.
            if (!_directories.IsOffline(FolderOf(move.Replica)))
            {
                move.Target.DeleteFuture(partition);
            }
        }
        catch (LogIOException e)
        {
            ReplicationEvents.MoveFailed(_logger, partition, move.Target.FullPath, e.Message);
        }

        // Only now: a move that is resumed looks for a copy, and must not find the one that is being deleted.
        _moves.TryRemove(KeyValuePair.Create(partition, move));
        move.End();
        TellDirectory(move.Replica);
    }
}
