using System.Globalization;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>
/// Saves the stores of cleanly closed tasks on the local disk, so that the next start restores only the later changes.
/// </summary>
/// <remarks>
/// The changelog remains the source of truth. An error here is only logged, and costs just the time for a full restore.
/// </remarks>
internal sealed partial class LocalState(ApplicationSetup setup)
{
    /// <summary>How long a closing task waits for the end offsets of its changelogs.</summary>
    private static readonly TimeSpan EndOffsetsTimeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The minimum time to keep the local state of tasks that run on other instances (<c>state.cleanup.delay.ms</c>).
    /// </summary>
    private static readonly TimeSpan CleanupDelay = TimeSpan.FromMinutes(10);

    /// <summary>Null if no state is saved.</summary>
    private readonly StateFolder? _folder = CreateFolder(setup);

    /// <summary>The tasks that have state on the local disk.</summary>
    public IReadOnlyCollection<TaskId> FindSavedTasks()
    {
        try
        {
            var stores = _folder?.FindSaved(setup.Subtopologies.SelectMany(subtopology => subtopology.Stores)) ?? [];
            var tasks =
                from saved in stores
                from subtopology in setup.Subtopologies
                where subtopology.Stores.Contains(saved.Store)
                select new TaskId(subtopology.Id, saved.Partition);
            return [.. tasks.Distinct()];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            NotUsed(setup.Logger, setup.ApplicationId, "its tasks", e.Message);
            return [];
        }
    }

    /// <summary>
    /// Loads a task's stores from the local disk if their changelogs can continue from there, and records the offsets
    /// in the task.
    /// </summary>
    /// <param name="starts">The start offsets of the changelogs.</param>
    /// <param name="ends">The end offsets of the changelogs.</param>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task LoadAsync(
        ThreadTask task,
        IReadOnlyDictionary<TopicPartition, long> starts,
        IReadOnlyDictionary<TopicPartition, long> ends,
        CancellationToken cancellation)
    {
        var stores = GetPersistentStores(task);
        if (stores.Count == 0)
        {
            return;
        }

        var histories = await setup.Client.Admin.DescribeLogHistoriesAtLeadersAsync(stores.Keys, cancellation);
        foreach (var (partition, store) in stores)
        {
            var topicId = ChangelogIdentity.Compute(histories[partition]);
            task.TopicIds[partition] = topicId;
            // Do not load state that is older than the standby copy that the task may already have.
            var minOffset = Math.Max(starts[partition], task.Positions.GetValueOrDefault(partition));

            async Task<bool> CanResumeFromAsync(StoreCheckpoint checkpoint)
            {
                var isSameTopic = checkpoint.TopicId == topicId && topicId != Guid.Empty;
                if (!isSameTopic || checkpoint.Offset < minOffset || checkpoint.Offset > ends[partition])
                {
                    return false;
                }

                var isUpToDate = checkpoint.Offset == ends[partition];
                return isUpToDate || await HasTombstonesSinceAsync(partition.Topic, checkpoint.At, cancellation);
            }

            try
            {
                if (await _folder!.TakeAsync(store, partition.Partition, CanResumeFromAsync) is { } loaded)
                {
                    task.Positions[partition] = loaded.Offset;
                }
            }
            catch (Exception e) when (!cancellation.IsCancellationRequested)
            {
                NotUsed(setup.Logger, setup.ApplicationId, partition.ToString(), e.Message);
                store.Close();
                task.Positions.Remove(partition);
            }
        }
    }

    /// <summary>
    /// Finds the changelog offsets that the stores of the given tasks correspond to. The tasks must have just
    /// committed, and must process nothing more.
    /// </summary>
    /// <returns>The positions by changelog partition, without stores that cannot be saved.</returns>
    public async Task<Dictionary<TopicPartition, StoreCheckpoint>> CreateCheckpointsAsync(
        IEnumerable<ThreadTask> tasks, MembershipCheck membership)
    {
        var topicIds = tasks.SelectMany(task => task.TopicIds).ToDictionary();
        if (topicIds.Count == 0)
        {
            return [];
        }

        using var timeout = new CancellationTokenSource(EndOffsetsTimeout);
        try
        {
            var now = setup.Options.Time.GetUtcNow();
            var ends =
                await setup.Client.Admin.ListOffsetsAsync(
                    topicIds.ToDictionary(id => id.Key, _ => OffsetSpec.Latest), cancellation: timeout.Token);
            // Check the membership after reading the offsets: if the thread is still a member, no other instance has
            // written to these changelogs.
            await membership.QueryMembershipAsync(timeout.Token);
            return topicIds.ToDictionary(
                id => id.Key, id => new StoreCheckpoint(id.Value, ends[id.Key].Offset ?? -1, now));
        }
        catch (Exception e) when (e is ClientException or TasksTakenException or OperationCanceledException)
        {
            NotKept(setup.Logger, setup.ApplicationId, string.Join(", ", topicIds.Keys), e.Message);
            return [];
        }
    }

    /// <summary>Called before the stores of a task are closed.</summary>
    public void Save(ThreadTask task, Dictionary<TopicPartition, StoreCheckpoint> positions)
    {
        foreach (var (partition, store) in GetPersistentStores(task).Where(store => positions.ContainsKey(store.Key)))
        {
            try
            {
                _folder!.Save(store, partition.Partition, positions[partition]);
            }
            catch (Exception e)
            {
                NotKept(setup.Logger, setup.ApplicationId, partition.ToString(), e.Message);
            }
        }
    }

    /// <summary>
    /// Periodically deletes the state of tasks that have not returned to this instance, until cancelled.
    /// </summary>
    /// <param name="hasItsTasks">Whether this instance's tasks have loaded their local state.</param>
    public async Task CleanUpAsync(Func<bool> hasItsTasks, CancellationToken stopping)
    {
        while (_folder is not null)
        {
            await Task.Delay(CleanupDelay, setup.Options.Time, stopping);
            if (hasItsTasks())
            {
                _folder.DeleteOlder(setup.Options.Time.GetUtcNow() - CleanupDelay);
            }
        }
    }

    private static StateFolder? CreateFolder(ApplicationSetup setup)
    {
        const int AllReplicas = -1;
        var directory = setup.Options.StateDirectory ?? setup.Options.Disk?.Folder;
        // Without acks=all, a changelog's end offset may not include all written records.
        if (directory is null || setup.Options.Producer.Acks != AllReplicas)
        {
            return null;
        }

        try
        {
            UnescapedStateFolders.Rename(directory, setup.ApplicationId, setup.Topology.Stores.Keys);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            NotUsed(setup.Logger, setup.ApplicationId, "its tasks", e.Message);
        }

        return new StateFolder(directory, setup.ApplicationId);
    }

    private Dictionary<TopicPartition, IPersistentStore> GetPersistentStores(ThreadTask task)
    {
        if (_folder is null)
        {
            return [];
        }

        return task.GetLoggedStores(setup)
            .Where(store => store.Value is IPersistentStore { Shape: not null })
            .ToDictionary(store => store.Key, store => (IPersistentStore)store.Value);
    }

    /// <summary>
    /// Whether compaction cannot yet have removed any tombstone written since the given time. Allows only half of
    /// <c>delete.retention.ms</c>, to leave time for reading the topic.
    /// </summary>
    private async Task<bool> HasTombstonesSinceAsync(string topic, DateTimeOffset time, CancellationToken cancellation)
    {
        var settings = await setup.Client.Admin.DescribeConfigsAsync(ConfigResource.Topic(topic), cancellation);
        var retention = settings.GetValueOrDefault("delete.retention.ms")?.Value;
        if (!long.TryParse(retention, CultureInfo.InvariantCulture, out var retentionMs))
        {
            return false;
        }

        var age = (setup.Options.Time.GetUtcNow() - time).Duration();
        return age.TotalMilliseconds < retentionMs / 2;
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The application {Application} cannot use the local state of {What}, and fetches it: {Reason}")]
    private static partial void NotUsed(ILogger logger, string application, string what, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The application {Application} keeps no local state of {What}, and fetches it next time: {Reason}")]
    private static partial void NotKept(ILogger logger, string application, string what, string reason);
}
