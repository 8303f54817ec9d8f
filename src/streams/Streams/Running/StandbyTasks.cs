using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>
/// Keeps standby copies of the state of other instances' tasks, so that this instance can take over a task at once.
/// </summary>
/// <param name="rejoin">Triggers a rebalance.</param>
internal sealed partial class StandbyTasks(ApplicationSetup setup, TaskFactory factory, Action rejoin) : IDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly SemaphoreSlim _mutex = new(1, 1);
    private readonly Dictionary<TaskId, ThreadTask> _copies = [];
    private readonly Dictionary<TopicPartition, (ThreadTask Copy, IManagedStore Store)> _stores = [];

    /// <summary>
    /// Partitions of removed copies that the consumer still reads. They are unassigned first, because a new copy may
    /// need the same partition from its start.
    /// </summary>
    private readonly HashSet<TopicPartition> _partitionsToUnassign = [];
    private volatile bool _mustPlan;

    /// <summary>The <see cref="ChangelogIdentity"/> of each changelog from which the copies are made.</summary>
    private HashSet<Guid> _changelogIds = [];

    /// <summary>
    /// Whether other members have more tasks than this instance, perhaps because it had no copies of them.
    /// </summary>
    private bool _isUnderloaded;

    /// <summary>The tasks that have a standby copy on this instance. Copy-on-write.</summary>
    private volatile IReadOnlyCollection<TaskId> _tasks = [];

    /// <summary>The tasks whose copies are within the acceptable lag. Copy-on-write.</summary>
    private volatile IReadOnlyCollection<TaskId> _caughtUpTasks = [];

    /// <summary>The value of <see cref="_caughtUpTasks"/> that was last sent to the group.</summary>
    private volatile IReadOnlyCollection<TaskId> _reportedTasks = [];

    /// <summary>A snapshot of the progress of the copies whose lag is known.</summary>
    public IReadOnlyCollection<RestoreProgress> Progress { get; private set; } = [];

    /// <summary>
    /// A snapshot of the copies in the last plan, including any that have since become active tasks. Their stores can
    /// be read while they are written.
    /// </summary>
    public IReadOnlyCollection<StreamTask> Planned { get; private set; } = [];

    /// <summary>The data that this instance sends to the group.</summary>
    public SubscriptionInfo Describe()
    {
        var tasks = _tasks;
        var caughtUpTasks = _caughtUpTasks;
        _reportedTasks = caughtUpTasks;
        return new(setup.Instance, setup.Options.ApplicationServer, tasks, caughtUpTasks)
        {
            Tags = [.. setup.Options.Tags.Select(SubscriptionInfo.FormatTag)],
        };
    }

    /// <summary>Whether the lag of a task's copy is at most <see cref="StreamsOptions.AcceptableLag"/>.</summary>
    public bool IsReady(TaskId task) => _caughtUpTasks.Contains(task);

    /// <summary>Call it after a rebalance, so that the copies are planned again.</summary>
    public void RequestReplan() => _mustPlan = true;

    /// <summary>Keeps the standby copies up to date until it is cancelled.</summary>
    /// <exception cref="ClientException">
    /// The cluster does not respond. Copies stay as they are, and continue with the next call.
    /// </exception>
    public async Task RunAsync(CancellationToken stopping)
    {
        if (setup.Options.StandbyReplicas == 0)
        {
            return;
        }

        await using var consumer = setup.Client.CreateConsumer<byte[], byte[]>(
            group: null, setup.ChangelogConsumerOptions, values: HeadroomBytes.Instance);
        while (true)
        {
            if (_mustPlan)
            {
                _mustPlan = false;
                await ReplanAsync(stopping);
            }

            var previousProgress = Progress;
            var previouslyCaughtUp = _caughtUpTasks;
            await _mutex.WaitAsync(stopping);
            try
            {
                await ApplyChangelogsAsync(consumer, stopping);
            }
            finally
            {
                _mutex.Release();
            }

            if (!previousProgress.SequenceEqual(Progress) || !previouslyCaughtUp.SequenceEqual(_caughtUpTasks))
            {
                setup.Changed.Notify();
            }

            // Once all copies have caught up, a rebalance can move their tasks here.
            if (_isUnderloaded && _caughtUpTasks.Count == _tasks.Count && _caughtUpTasks.Except(_reportedTasks).Any())
            {
                _isUnderloaded = false;
                rejoin();
            }

            if (_tasks.Count == 0)
            {
                await Task.Delay(PollInterval, stopping);
            }
        }
    }

    /// <summary>Hands over the copies of tasks that this instance now runs.</summary>
    /// <returns>The copies that exist for these tasks.</returns>
    public async Task<Dictionary<TaskId, ThreadTask>> TakeCopiesAsync(
        IReadOnlyCollection<TaskId> tasks, CancellationToken cancellation)
    {
        await _mutex.WaitAsync(cancellation);
        try
        {
            if (tasks.Any(_copies.ContainsKey))
            {
                await DropOutdatedCopiesAsync(cancellation);
            }

            var copies = new Dictionary<TaskId, ThreadTask>();
            foreach (var task in tasks.Where(_copies.ContainsKey))
            {
                copies.Add(task, RemoveCopy(task));
            }

            return copies;
        }
        finally
        {
            _mutex.Release();
        }
    }

    public void Dispose()
    {
        DropAllCopies();
        _mutex.Dispose();
    }

    /// <summary>Applies the fetched changelog records. Waits briefly if there are none.</summary>
    private async Task ApplyChangelogsAsync(Consumer<byte[], byte[]> consumer, CancellationToken stopping)
    {
        consumer.Unassign([.. _partitionsToUnassign]);
        _partitionsToUnassign.Clear();
        var added = _stores.Keys.Except(consumer.Assignment).ToList();
        if (added.Count > 0)
        {
            var starts = await consumer.BeginningOffsetsAsync(added, stopping);
            consumer.AssignMore(added);
            foreach (var partition in added)
            {
                var copiedOffset = _stores[partition].Copy.Positions.GetValueOrDefault(partition);
                consumer.Seek(partition, Math.Max(starts[partition], copiedOffset));
            }
        }

        if (_stores.Count == 0)
        {
            Progress = [];
            return;
        }

        foreach (var record in await consumer.NextBatchAsync(PollInterval, stopping))
        {
            var (copy, store) = _stores[record.TopicPartition];
            Changelog.Restore(store, record);
            copy.Positions[record.TopicPartition] = record.Offset + 1;
        }

        PublishProgress(consumer);
    }

    private void PublishProgress(Consumer<byte[], byte[]> consumer)
    {
        var progress = new List<RestoreProgress>();
        foreach (var (partition, (_, store)) in _stores)
        {
            var position = consumer.Position(partition);
            var lag = consumer.Lag(partition);
            if (position is not null && lag is not null)
            {
                progress.Add(
                    new RestoreProgress(
                        store.Name, partition.Partition, Start: 0, position.Value, End: position.Value + lag.Value));
            }
        }

        Progress = [.. progress];
        _caughtUpTasks = [.. _copies.Where(copy => IsCaughtUp(copy.Value)).Select(copy => copy.Key)];

        bool IsCaughtUp(ThreadTask copy) =>
            copy.GetLoggedStores(setup).Keys.All(partition => consumer.Lag(partition) <= setup.Options.AcceptableLag);
    }

    /// <summary>Whether a thread of another instance has at least two tasks more than a thread of this one.</summary>
    private bool IsUnderloaded(IEnumerable<MemberDescription> members)
    {
        var fewestHere = int.MaxValue;
        var mostElsewhere = 0;
        foreach (var member in members)
        {
            var isHere = TaskAssignor.ReadSubscriptionInfo(member.UserData)?.Instance == setup.Instance;
            var taskCount = member.Partitions.Select(setup.GetTaskId).Distinct().Count();
            if (isHere)
            {
                fewestHere = Math.Min(fewestHere, taskCount);
            }
            else
            {
                mostElsewhere = Math.Max(mostElsewhere, taskCount);
            }
        }

        return fewestHere < mostElsewhere - 1;
    }

    private async Task ReplanAsync(CancellationToken stopping)
    {
        var group = await setup.Client.Admin.DescribeGroupAsync(setup.ApplicationId, cancellation: stopping);
        if (group.State != "Stable")
        {
            // Try again later: some members have not received their assignment yet.
            _mustPlan = true;
            await Task.Delay(PollInterval, stopping);
            return;
        }

        _isUnderloaded = IsUnderloaded(group.Members);
        var planned = StandbyPlan.Compute(setup, group.Members).GetValueOrDefault(setup.Instance) ?? [];
        await _mutex.WaitAsync(stopping);
        try
        {
            await DropOutdatedCopiesAsync(stopping);
            foreach (var obsolete in _copies.Keys.Except(planned).ToList())
            {
                RemoveCopy(obsolete).Task.CloseStores();
            }

            foreach (var added in planned.Except(_copies.Keys).ToList())
            {
                var copy = factory.Create(added);
                _copies[added] = copy;
                foreach (var (partition, store) in copy.GetLoggedStores(setup))
                {
                    _stores.Add(partition, (copy, store));
                }
            }

            _tasks = [.. _copies.Keys];
            Planned = [.. _copies.Values.Select(copy => copy.Task)];
        }
        finally
        {
            _mutex.Release();
        }

        setup.Changed.Notify();
        HasPlanned(setup.Logger, setup.ApplicationId, string.Join(", ", planned));
    }

    /// <summary>Drops the copies if a changelog has forked or is a new topic: they may hold lost changes.</summary>
    private async Task DropOutdatedCopiesAsync(CancellationToken cancellation)
    {
        var histories = await ApplicationLogs.ReadHistoriesAsync(setup, setup.ChangelogTopics, cancellation);
        var current = histories.Values.Select(ChangelogIdentity.Compute).ToHashSet();
        if (!current.IsSupersetOf(_changelogIds))
        {
            Planned = [];
            DropAllCopies();
        }

        _changelogIds = current;
    }

    private void DropAllCopies()
    {
        foreach (var copy in _copies.Keys.ToList())
        {
            RemoveCopy(copy).Task.CloseStores();
        }
    }

    private ThreadTask RemoveCopy(TaskId task)
    {
        _copies.Remove(task, out var copy);
        foreach (var partition in copy!.GetLoggedStores(setup).Keys)
        {
            _stores.Remove(partition);
            _partitionsToUnassign.Add(partition);
        }

        _tasks = [.. _copies.Keys];
        _caughtUpTasks = [.. _caughtUpTasks.Where(_copies.ContainsKey)];
        return copy;
    }

    [LoggerMessage(
        Level = LogLevel.Debug, Message = "This instance of {Application} copies the state of the tasks {Tasks}")]
    private static partial void HasPlanned(ILogger logger, string application, string tasks);
}
