namespace Milena.Akka.Persistence.Storage;

/// <summary>
/// Runs the calls for each persistence id one at a time and in order, so that the recovery of a restarted actor sees
/// the writes that were pending before the restart.
/// </summary>
internal sealed class KeyQueue
{
    private readonly Lock _lock = new();

    /// <summary>Has only the ids with a call in progress.</summary>
    private readonly Dictionary<string, Task> _lastCallById = [];

    public async Task<T> RunAsync<T>(string persistenceId, Func<Task<T>> call)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task previous;
        lock (_lock)
        {
            previous = _lastCallById.GetValueOrDefault(persistenceId, Task.CompletedTask);
            _lastCallById[persistenceId] = done.Task;
        }

        try
        {
            // Always yield, so that serializers do not run on the plug-in's actor, which serves all persistence ids.
            await previous.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            return await call().ConfigureAwait(false);
        }
        finally
        {
            lock (_lock)
            {
                if (_lastCallById[persistenceId] == done.Task)
                {
                    _lastCallById.Remove(persistenceId);
                }
            }

            done.SetResult();
        }
    }

    public Task RunAsync(string persistenceId, Func<Task> call) => RunAsync(persistenceId, async () =>
    {
        await call().ConfigureAwait(false);
        return true;
    });
}
