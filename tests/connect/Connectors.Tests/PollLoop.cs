using Milena.Connect.Api;
using Milena.Support;

namespace Milena.Connectors.Tests;

/// <summary>
/// Polls a source task like a worker. The loop needs no delay, because each poll waits for the next records.
/// </summary>
internal static class PollLoop
{
    /// <param name="isDone">Gets all records so far, before each poll.</param>
    /// <param name="status">The task's status, for the timeout's message.</param>
    public static async Task<List<SourceRecord>> RunAsync(
        Func<Task<IReadOnlyList<SourceRecord>>> poll,
        Func<List<SourceRecord>, bool> isDone,
        Func<IEnumerable<string?>> status)
    {
        using var timeout = new CancellationTokenSource(Wait.Timeout);
        var records = new List<SourceRecord>();
        while (!isDone(records))
        {
            if (timeout.IsCancellationRequested)
            {
                throw new TimeoutException(
                    $"Not within {Wait.Timeout}. {records.Count} records came. Status: {string.Join(' ', status())}");
            }

            records.AddRange(await poll());
        }

        return records;
    }
}
