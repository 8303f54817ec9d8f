using System.Collections.Concurrent;
using Milena.Model;
using Milena.Platform;

namespace Milena.Storage;

/// <remarks>
/// A replica that moves into this directory (a future replica) is kept in a folder <c>…-future</c> until it replaces
/// the original. The folder is loaded again after a restart.
/// </remarks>
public sealed partial class LogDirectory
{
    private readonly ConcurrentDictionary<TopicPartition, Log> _futures = new();

    /// <summary>The replicas that are moving in from other directories. Each is written only by its move.</summary>
    public IReadOnlyDictionary<TopicPartition, Log> Futures => _futures;

    /// <summary>
    /// Creates the log of a future replica, or returns the existing one. A future log left by a deleted topic with the
    /// same name is deleted.
    /// </summary>
    public Log OpenFuture(TopicPartition topicPartition, Guid topicId, LogSettings settings) => GuardDiskAccess(() =>
    {
        lock (_openLock)
        {
            if (_futures.TryGetValue(topicPartition, out var existingLog) && existingLog.TopicId == topicId)
            {
                return existingLog;
            }

            DeleteFuture(topicPartition);
            var folder = _folders.ChooseFuturePath(topicPartition);
            Log? log = null;
            try
            {
                log = Log.Open(folder, settings, _environment, new LogRecovery(CleanShutdown: true));
                log.WriteTopicId(topicId);
                _topicIds.Record(topicPartition.Topic, topicId);
                _environment.Disk.SyncFolder(FullPath);
                _futures[topicPartition] = log;
                return log;
            }
            catch (Exception error) when (error.IsShortage())
            {
                log?.Dispose();
                if (_environment.Disk.FolderExists(folder))
                {
                    _folders.Delete(topicPartition, folder);
                }

                throw;
            }
        }
    });

    /// <summary>Closes and deletes the future replica, if there is one, because its move is cancelled.</summary>
    public void DeleteFuture(TopicPartition topicPartition)
    {
        if (!_futures.TryRemove(topicPartition, out var log))
        {
            return;
        }

        log.Dispose();
        GuardDiskAccess(() => _folders.Delete(topicPartition, log.Folder));
    }

    /// <summary>
    /// Makes a future replica the partition's log in this directory. It is made durable before it gets the partition's
    /// name.
    /// </summary>
    /// <param name="source">
    /// The log that was copied, which is no longer written. Its producer state is taken over, because the files record
    /// neither each producer's last marker nor which markers are not committed yet.
    /// </param>
    /// <returns>A new <see cref="Log"/> with the same records; the future log is closed.</returns>
    public Log PromoteFuture(Log source, LogSettings settings) => GuardDiskAccess(() =>
    {
        lock (_openLock)
        {
            var topicPartition = source.TopicPartition;
            var future = _futures[topicPartition];
            future.Close();
            var folder = _folders.ChoosePath(topicPartition);
            _checkpoints.RemoveStaleEntries(topicPartition);
            _folders.Move(future.Folder, folder);
            _futures.TryRemove(topicPartition, out _);
            try
            {
                _environment.Disk.SyncFolder(FullPath);
                return OpenPromotedLog(folder, future, source, settings);
            }
            catch (Exception error) when (error.IsShortage())
            {
                // The source remains the partition's log.
                _folders.Delete(topicPartition, folder);
                throw;
            }
        }
    });

    private Log OpenPromotedLog(string folder, Log future, Log source, LogSettings settings)
    {
        var recovery = new LogRecovery(
            CleanShutdown: true, future.LogEndOffset, future.LogStartOffset, future.HighWatermark)
        { IsReplica = true };
        var log = Log.Open(folder, settings, _environment, recovery, replaced: source);
        try
        {
            if (source.Completeness.MayBeIncomplete)
            {
                log.Completeness.InheritLoss(source.Completeness);
            }

            // Assign the latest epoch again in case it has no records yet: epochs that are rebuilt from the batches
            // would lack it.
            if (future.LeaderEpochs.Latest is { } latest)
            {
                log.AssignLeaderEpoch(latest);
            }

            // This directory must know the log start offset before the source's directory drops it.
            log.OnStartCheckpointed(0);
            _logs[log.TopicPartition] = log;
            _checkpoints.PersistStart(log);
            return log;
        }
        catch
        {
            _logs.TryRemove(log.TopicPartition, out _);
            log.Dispose();
            throw;
        }
    }

    private void LoadFutureLog(string folder, Func<TopicPartition, LogSettings> settings)
    {
        LogFiles.TryParseFolder(Path.GetFileName(folder), out var partition, out _);
        // A future log has no checkpoint, so after a crash every batch is checked. That is cheaper than copying it
        // again.
        var log = Log.Open(folder, settings(partition), _environment, new LogRecovery(WasCleanShutdown));
        if (_futures.TryAdd(partition, log))
        {
            return;
        }

        log.Dispose();
        _folders.Delete(partition, folder);
    }
}
