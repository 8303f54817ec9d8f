using Microsoft.Extensions.Logging;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>The logs of this broker's replicas: makes, flushes, truncates, checkpoints, deletes and closes them.</summary>
/// <remarks>Safe for several threads. Methods that return a task wait for the disk on a thread for that; the others say it when they block.</remarks>
public sealed class ReplicaLogs(ReplicaMetadata metadata, LogDirectories directories, DirectoryCordons cordons, DiskSpace space, ILogger logger) : IDisposable
{
    private readonly Flusher _flusher = new();

    /// <summary>A follower takes up no other role until its log is truncated, so that does not queue behind the flushes of other logs.</summary>
    private readonly WorkThread _truncating = new("milena.truncate");

    /// <summary>Every open log of this broker, also of replicas that do not run. Any of them may be closed at any moment, because its replica is deleted or has moved.</summary>
    public IEnumerable<Log> All => directories.All.SelectMany(directory => directory.Logs.Values);

    /// <summary>Null where the replica has no log, or the metadata does not know its topic.</summary>
    public Log? Find(ReplicaId id) => metadata.Current.FindTopic(id.TopicId) is { } topic ? directories.Find(new TopicPartition(topic.Name, id.Partition), id.TopicId) : null;

    /// <summary>The log of a replica, made where it is missing. Only the replica's actor writes it. Blocks for the disk where it is made.</summary>
    /// <exception cref="InvalidOperationException">The committed metadata has no such topic.</exception>
    /// <exception cref="LogIOException">The disk refused.</exception>
    public Log Open(ReplicaId id)
    {
        var image = metadata.Current;
        var topic = image.FindTopic(id.TopicId) ?? throw new InvalidOperationException($"There is no topic with the id {id.TopicId}.");
        var wanted = topic.Find(id.Partition)?.DirectoryOf(metadata.BrokerId) ?? DirectoryIds.Unassigned;
        return directories.Open(new TopicPartition(topic.Name, id.Partition), id.TopicId, metadata.SettingsOf(topic.Name), wanted, Avoided(image));
    }

    /// <summary>The directories that take a new replica only where no other one is left.</summary>
    private IReadOnlySet<string> Avoided(MetadataImage image) =>
        space.Shortages is { Count: > 0 } shortages ? cordons.PathsIn(image).Union(shortages.Select(one => one.Directory)).ToHashSet() : cordons.PathsIn(image);

    /// <summary>Makes the log of a replica whose actor is about to begin, so that the actor finds it there: actors share their threads, and making a log waits for the disk.</summary>
    public Task PrepareAsync(ReplicaId id) => directories.RunAsync(() =>
    {
        try
        {
            Open(id);
        }
        catch (Exception e) when (e is LogIOException or InvalidOperationException)
        {
            // The replica's actor meets the same error, and reports it.
        }
    });

    /// <summary>Closes the log of a replica that has ended, and deletes its folder.</summary>
    /// <returns>Fails with <see cref="LogIOException"/> when the disk refuses.</returns>
    public Task DeleteAsync(TopicPartition partition, Guid topicId) => directories.RunAsideAsync(() =>
    {
        if (directories.Find(partition, topicId) is { } log)
        {
            directories.Of(log).DeleteLog(partition);
        }
    });

    /// <summary>Has the log flushed soon, when its topic's settings ask for it.</summary>
    public void FlushIfDue(Log log)
    {
        if (log.FlushDue && log.Failure is null)
        {
            _ = _flusher.Enqueue(log);
        }
    }

    /// <summary>Makes all that the log holds now durable.</summary>
    /// <returns><inheritdoc cref="Flusher.Enqueue" path="/returns"/></returns>
    public Task FlushAsync(Log log) => _flusher.Enqueue(log);

    /// <inheritdoc cref="Log.AdoptPurgedOffset"/>
    public Task AdoptPurgedOffsetAsync(Log log, long ofLeader) => directories.RunAsync(() => log.AdoptPurgedOffset(ofLeader));

    /// <summary>
    /// Removes records from a log so that no crash brings them back: what the leader sends next may take the same offsets, and the epochs
    /// that are noted for the old records would vouch for the new ones.
    /// </summary>
    /// <returns>Fails with <see cref="LogIOException"/> when the disk refuses.</returns>
    /// <exception cref="InvalidOperationException">The node ends.</exception>
    public Task TruncateAsync(Log log, Action<Log> truncation)
    {
        var task = new Task(
            () =>
            {
                truncation(log);
                log.Flush();
                directories.Of(log).LowerCheckpoints(log);
            },
            TaskCreationOptions.RunContinuationsAsynchronously);
        return _truncating.Enqueue(task.RunSynchronously) ? task : throw new InvalidOperationException("The node ends: no log is truncated any more.");
    }

    /// <summary>Writes the checkpoint files from which the next start goes on.</summary>
    public Task WriteCheckpointsAsync() => directories.RunAsync(() =>
    {
        foreach (var directory in directories.All.Where(directory => !directories.IsOffline(directory.FullPath)))
        {
            WriteCheckpoints(directory);
        }
    });

    /// <summary>Writes the checkpoint files of one directory. Blocks for the disk.</summary>
    public void WriteCheckpoints(LogDirectory directory)
    {
        try
        {
            directory.WriteCheckpoints();
        }
        catch (LogIOException e)
        {
            ReplicationEvents.CheckpointFailed(logger, directory.FullPath, e);
        }
    }

    /// <summary>Closes all logs, and marks each directory that works as cleanly closed. No replica's actor may run any more.</summary>
    /// <param name="brokerEpoch">Of the process that ends, -1 where it is not known; the next process names it when it registers.</param>
    public void Close(long brokerEpoch)
    {
        foreach (var directory in directories.All)
        {
            if (directories.IsOffline(directory.FullPath))
            {
                directory.Dispose();
                continue;
            }

            try
            {
                directory.Close(brokerEpoch);
            }
            catch (LogIOException e)
            {
                // The directory is closed all the same, without the mark.
                ReplicationEvents.CheckpointFailed(logger, directory.FullPath, e);
            }
        }
    }

    /// <summary>Finishes the truncations and flushes that are due, and ends their threads. The logs stay open.</summary>
    public void Dispose()
    {
        _truncating.Dispose();
        _flusher.Dispose();
    }
}
