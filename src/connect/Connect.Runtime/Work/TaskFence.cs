using Milena.Client;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>Keeps tasks from writing that should have ended, such as those of a worker that the others take for dead.</summary>
/// <remarks>
/// A task has the transactional id of its number, so that each run of it fences the one before. When work is divided anew, a task may get what another one had: then all earlier tasks are fenced
/// before one of the new ones begins. The worker that runs the connector does that, and notes it in the topic of configurations, where the tasks wait for it.
/// </remarks>
internal sealed class TaskFence(MilenaClient client, ConnectStore store, string group)
{
    /// <summary>The transactional id of a task, as Kafka's workers call it.</summary>
    public string IdOf(string connector, int task) => $"{group}-{connector}-{task}";

    /// <summary>Fences the tasks of earlier divisions, unless that is done.</summary>
    /// <param name="always">Fences those of the newest division as well. For a connector that is stopped.</param>
    /// <exception cref="ClientException">The cluster does not answer.</exception>
    public async Task FenceAsync(string connector, bool always, CancellationToken cancellation)
    {
        await store.CatchUpAsync(cancellation);
        if (store.Connectors.GetValueOrDefault(connector) is not { } now || (now.FencedVersion >= now.TasksVersion && !always))
        {
            return;
        }

        // A single task that follows a single one fences it by itself.
        var zombies = always ? Math.Max(now.FencedTasks, now.Tasks.Length) : now.FencedTasks == 1 && now.Tasks.Length == 1 ? 0 : now.FencedTasks;
        if (zombies > 0)
        {
            (await client.Admin.FenceProducersAsync(Enumerable.Range(0, zombies).Select(task => IdOf(connector, task)), cancellation)).ThrowIfFailed();
        }

        await store.WriteConfigsAsync([ConfigReplay.Fenced(connector, now.Tasks.Length, now.TasksVersion)], cancellation);
        // Another worker may have divided the work anew, and noted that, before this.
        await FenceAsync(connector, always: false, cancellation);
    }

    /// <summary>Completes when no task of an earlier division can write.</summary>
    public async Task WaitAsync(TaskSetup task, CancellationToken cancellation)
    {
        while (true)
        {
            var changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            store.ConfigsChanged += Note;
            try
            {
                if (store.Connectors.GetValueOrDefault(task.Connector) is not { } now || now.FencedVersion >= task.Version)
                {
                    return;
                }

                await changed.Task.WaitAsync(cancellation);
            }
            finally
            {
                store.ConfigsChanged -= Note;
            }

            void Note() => changed.TrySetResult();
        }
    }

    /// <summary>Looks whether the task is still one of the newest division, after it has taken its transactional id over. From then on, a newer division fences it.</summary>
    /// <exception cref="ConnectException">It is not.</exception>
    public async Task CheckAsync(TaskSetup task, CancellationToken cancellation)
    {
        await store.CatchUpAsync(cancellation);
        if (store.Connectors.GetValueOrDefault(task.Connector)?.TasksVersion != task.Version)
        {
            throw new ConnectException($"The work of {task.Connector} has been divided anew: this task is replaced.");
        }
    }
}
