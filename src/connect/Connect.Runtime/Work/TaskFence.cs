using Milena.Client;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>Keeps zombie tasks from writing, such as those of a worker that the others consider dead.</summary>
/// <remarks>
/// A task's transactional ID is derived from its index, so a restarted task fences its own previous instance. After a
/// reconfiguration, however, a task may take over another task's work, so all previous tasks must be fenced before any
/// new one starts. The worker that runs the connector fences them, and then writes a fencing record to the config
/// topic. The new tasks wait for that record.
/// </remarks>
internal sealed class TaskFence(MilenaClient client, ConnectStore store, string group)
{
    /// <summary>The transactional id of a task, as Kafka's workers call it.</summary>
    public string GetTransactionalId(string connector, int task) => $"{group}-{connector}-{task}";

    /// <summary>Fences the tasks of earlier task sets, unless that is already done.</summary>
    /// <param name="always">Also fences the newest task set. Used for a stopped connector.</param>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task FenceAsync(string connector, bool always, CancellationToken cancellation)
    {
        await store.CatchUpAsync(cancellation);
        if (store.Connectors.GetValueOrDefault(connector) is not { } config)
        {
            return;
        }

        var isFenced = config.FencedVersion >= config.TasksVersion;
        if (isFenced && !always)
        {
            return;
        }

        var zombieCount = CountTasksToFence(config, includeNewest: always);
        if (zombieCount > 0)
        {
            var transactionalIds = Enumerable.Range(0, zombieCount).Select(task => GetTransactionalId(connector, task));
            var result = await client.Admin.FenceProducersAsync(transactionalIds, cancellation);
            result.ThrowIfFailed();
        }

        await store.WriteConfigsAsync(
            [ConfigReplay.CreateFencingRecord(connector, config.Tasks.Length, config.TasksVersion)], cancellation);
        // Check again: another worker may have written a newer task set and its fencing record before this write.
        await FenceAsync(connector, always: false, cancellation);
    }

    /// <summary>Completes when no task of an earlier task set can write.</summary>
    public async Task WaitAsync(TaskSetup task, CancellationToken cancellation)
    {
        while (true)
        {
            var changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            store.ConfigsChanged += OnConfigsChanged;
            try
            {
                if (store.Connectors.GetValueOrDefault(task.Connector) is not { } config
                    || config.FencedVersion >= task.Version)
                {
                    return;
                }

                await changed.Task.WaitAsync(cancellation);
            }
            finally
            {
                store.ConfigsChanged -= OnConfigsChanged;
            }

            void OnConfigsChanged() => changed.TrySetResult();
        }
    }

    /// <summary>
    /// Checks that the task still belongs to the newest task set. Call it after the task has taken over its
    /// transactional id: from then on, a newer set fences it.
    /// </summary>
    /// <exception cref="ConnectException">The task was replaced.</exception>
    public async Task CheckAsync(TaskSetup task, CancellationToken cancellation)
    {
        await store.CatchUpAsync(cancellation);
        if (store.Connectors.GetValueOrDefault(task.Connector)?.TasksVersion != task.Version)
        {
            throw new ConnectException($"The work of {task.Connector} has been reassigned: this task is replaced.");
        }
    }

    private static int CountTasksToFence(ConnectorConfig config, bool includeNewest)
    {
        if (includeNewest)
        {
            return Math.Max(config.FencedTasks, config.Tasks.Length);
        }

        // If one task replaces one task, it fences its predecessor itself.
        var isSingleTask = config.FencedTasks == 1 && config.Tasks.Length == 1;
        return isSingleTask ? 0 : config.FencedTasks;
    }
}
