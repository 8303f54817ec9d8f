using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Keeps standby copies of the state of other instances' tasks, so that this instance can take over a task at once.</summary>
/// <param name="rejoin">Triggers a rebalance.</param>
internal sealed partial class StandbyTasks(ApplicationSetup setup, TaskFactory factory, Action rejoin) : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(100);

    private readonly SemaphoreSlim _mutex = new(1, 1);
    private readonly Dictionary<TaskId, ThreadTask> _copies = [];
    private readonly Dictionary<TopicPartition, (ThreadTask Copy, IManagedStore Store)> _stores = [];

    /// <summary>
    /// Partitions of removed copies that the consumer still reads. They are unassigned first, because a new copy may need the same
    /// partition from its start.
    /// </summary>
    private readonly HashSet<TopicPartition> _left = [];
    private volatile bool _mustPlan;

    /// <summary>Whether other members have more tasks than this instance, perhaps because it had no copies of them.</summary>
    private bool _hasFewTasks;

    /// <summary>The tasks that have a copy here. The next field lists those that have caught up. Replaced, never changed.</summary>
    private volatile IReadOnlyCollection<TaskId> _tasks = [];
    private volatile IReadOnlyCollection<TaskId> _ready = [];

    /// <summary>The value of <see cref="_ready"/> that was last sent to the group.</summary>
    private volatile IReadOnlyCollection<TaskId> _reported = [];

    /// <summary>The progress of the copies whose lag is known. Replaced, never changed.</summary>
    public IReadOnlyCollection<RestoreProgress> Progress { get; private set; } = [];

    /// <summary>
    /// The copies of the last plan, including any that have become active tasks since. Their stores can be read while they are written.
    /// Replaced, never changed.
    /// </summary>
    public IReadOnlyCollection<StreamTask> Planned { get; private set; } = [];

    /// <summary>The data that this instance sends to the group.</summary>
    public SubscriptionInfo Describe() => new(setup.Instance, setup.Options.ApplicationServer, _tasks, _reported = _ready)
    {
        Tags = [.. setup.Options.Tags.Select(SubscriptionInfo.TagOf)],
    };

    /// <summary>Whether a copy lacks no more than <see cref="StreamsOptions.AcceptableLag"/>.</summary>
    public bool IsReady(TaskId task) => _ready.Contains(task);

    /// <summary>Call it after a rebalance, so that the copies are planned again.</summary>
    public void Plan() => _mustPlan = true;

    /// <summary>Copies until it is cancelled.</summary>
    /// <exception cref="ClientException">The cluster does not respond. Copies stay as they are, and continue with the next call.</exception>
    public async Task RunAsync(CancellationToken stopping)
    {
        if (setup.Options.StandbyReplicas == 0)
        {
            return;
        }

        await using var consumer = setup.Client.CreateConsumer<byte[], byte[]>(null, setup.ReadingStores, values: HeadroomBytes.Instance);
        while (true)
        {
            if (_mustPlan)
            {
                _mustPlan = false;
                await PlanAsync(stopping);
            }

            var progress = Progress;
            var ready = _ready;
            await _mutex.WaitAsync(stopping);
            try
            {
                await CopyAsync(consumer, stopping);
            }
            finally
            {
                _mutex.Release();
            }

            if (!progress.SequenceEqual(Progress) || !ready.SequenceEqual(_ready))
            {
                setup.Changed.Notify();
            }

            if (_hasFewTasks && _ready.Count == _tasks.Count && _ready.Except(_reported).Any())
            {
                _hasFewTasks = false;
                rejoin();
            }

            if (_tasks.Count == 0)
            {
                await Task.Delay(Timeout, stopping);
            }
        }
    }

    /// <summary>Hands over the copies of tasks that this instance now runs.</summary>
    /// <returns>The copies that exist for these tasks.</returns>
    public async Task<Dictionary<TaskId, ThreadTask>> TakeAsync(IReadOnlyCollection<TaskId> tasks, CancellationToken cancellation)
    {
        await _mutex.WaitAsync(cancellation);
        try
        {
            return tasks.Where(_copies.ContainsKey).ToDictionary(task => task, Remove);
        }
        finally
        {
            _mutex.Release();
        }
    }

    public void Dispose()
    {
        foreach (var copy in _copies.Keys.ToList())
        {
            Remove(copy).Task.CloseStores();
        }

        _mutex.Dispose();
    }

    /// <summary>Applies the fetched changelog records. Waits briefly if there are none.</summary>
    private async Task CopyAsync(Consumer<byte[], byte[]> consumer, CancellationToken stopping)
    {
        consumer.Unassign([.. _left]);
        _left.Clear();
        var added = _stores.Keys.Except(consumer.Assignment).ToList();
        if (added.Count > 0)
        {
            var starts = await consumer.BeginningOffsetsAsync(added, stopping);
            consumer.AssignMore(added);
            added.ForEach(
                partition => consumer.Seek(partition, Math.Max(starts[partition], _stores[partition].Copy.Positions.GetValueOrDefault(partition))));
        }

        if (_stores.Count == 0)
        {
            Progress = [];
            return;
        }

        foreach (var record in await consumer.NextBatchAsync(Timeout, stopping))
        {
            var (copy, store) = _stores[record.TopicPartition];
            Changelog.Restore(store, record);
            copy.Positions[record.TopicPartition] = record.Offset + 1;
        }

        Progress =
        [
            .. from one in _stores
               let position = consumer.Position(one.Key)
               let lag = consumer.Lag(one.Key)
               where position is not null && lag is not null
               select new RestoreProgress(one.Value.Store.Name, one.Key.Partition, 0, position.Value, position.Value + lag.Value),
        ];
        _ready = [.. _copies.Where(copy => copy.Value.LoggedStores(setup)
            .Keys.All(partition => consumer.Lag(partition) <= setup.Options.AcceptableLag)).Select(copy => copy.Key)];
    }

    private async Task PlanAsync(CancellationToken stopping)
    {
        var group = await setup.Client.Admin.DescribeGroupAsync(setup.ApplicationId, cancellation: stopping);
        if (group.State != "Stable")
        {
            // Try again later: some members have not received their assignment yet.
            _mustPlan = true;
            await Task.Delay(Timeout, stopping);
            return;
        }

        var counts = group.Members.ToLookup(member => TaskAssignor.InfoOf(member.UserData)?.Instance == setup.Instance,
            member => member.Partitions.Select(setup.TaskOf).Distinct().Count());
        _hasFewTasks = counts[true].DefaultIfEmpty(int.MaxValue).Min() < counts[false].DefaultIfEmpty(0).Max() - 1;
        var planned = StandbyPlan.Of(setup, group.Members).GetValueOrDefault(setup.Instance) ?? [];
        await _mutex.WaitAsync(stopping);
        try
        {
            foreach (var gone in _copies.Keys.Except(planned).ToList())
            {
                Remove(gone).Task.CloseStores();
            }

            foreach (var added in planned.Except(_copies.Keys).ToList())
            {
                var copy = _copies[added] = factory.Create(added);
                foreach (var (partition, store) in copy.LoggedStores(setup))
                {
                    _stores.Add(partition, (copy, store));
                }
            }

            (_tasks, Planned) = ([.. _copies.Keys], [.. _copies.Values.Select(copy => copy.Task)]);
        }
        finally
        {
            _mutex.Release();
        }

        setup.Changed.Notify();
        HasPlanned(setup.Logger, setup.ApplicationId, string.Join(", ", planned));
    }

    private ThreadTask Remove(TaskId task)
    {
        _copies.Remove(task, out var copy);
        foreach (var partition in copy!.LoggedStores(setup).Keys)
        {
            _stores.Remove(partition);
            _left.Add(partition);
        }

        (_tasks, _ready) = ([.. _copies.Keys], [.. _ready.Where(_copies.ContainsKey)]);
        return copy;
    }

    [LoggerMessage(Level = LogLevel.Debug, Message = "This instance of {Application} copies the state of the tasks {Tasks}")]
    private static partial void HasPlanned(ILogger logger, string application, string tasks);
}
