namespace Milena.Akka.Persistence.Storage;

/// <summary>
/// Runs the calls of each persistence id in their order, so that a restarted actor sees what it had begun to write.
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
            // The plug-in's actor serves all persistence ids, so it must not run their serializers.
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
