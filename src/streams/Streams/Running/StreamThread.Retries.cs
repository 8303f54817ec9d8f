using Microsoft.Extensions.Logging;
using Milena.Client;

namespace Milena.Streams;

// What a thread does when a record fails, and when it meets that record again.
internal sealed partial class StreamThread
{
    /// <remarks>After a failure in a rebalance callback, the tasks may belong to another instance.</remarks>
    private bool MayCommitAt(Exception error) => setup.Options.CommitsAtFailure && _failed is null
        && (error is StreamsException || (error is ClientException && _tasks.Values.Any(running => running.Made.Output.MayHaveLostRecords)));

    /// <summary>Commits the work before the record that has failed, so that the next attempt does not write its results again.</summary>
    /// <remarks>
    /// If the cluster has rejected a result, the tasks of other topics still commit. Otherwise they would fill their repartition topics again, and
    /// the aggregates behind those would count each record twice.
    /// </remarks>
    private async Task CommitAtFailureAsync()
    {
        await _producer.WriteAllAsync(CancellationToken.None);

        // The times of a task that holds results may count windows as emitted that were not sent.
        var tasks = _tasks.Values.Where(running => running.Made.Output is { IsHolding: false, MayHaveLostRecords: false }).ToList();
        tasks.ForEach(running => running.Task.Undo());
        try
        {
            await _commits.CommitAsync(tasks);
        }
        catch (Exception e) when (e is ClientException or TasksTakenException)
        {
            NotCommitted(setup.Logger, setup.ApplicationId, e.Message);
        }
    }

    /// <summary>Processes a record as <see cref="Retries"/> describes.</summary>
    private async ValueTask<bool> RetryAsync(RunningTask running)
    {
        var task = running.Task;
        if (task.FindNext() is not { Retried: { } failed } next || next.HeadOffset > failed.Offset)
        {
            return task.Process();
        }

        var offset = next.HeadOffset;
        if (offset == failed.Offset)
        {
            await _commits.CommitAsync(_tasks.Values);
            if (running.AwaitsCalls)
            {
                // The commit is put off, and has to come before this record.
                return false;
            }
        }

        var hasProcessed = offset == failed.Offset ? RunHeld(running, task.Process) : task.Process();
        task.Tell();
        await (failed.CommitsAfter(offset) ? _commits.CommitAsync(_tasks.Values) : Task.CompletedTask);
        return hasProcessed;
    }

    /// <summary>Runs work that may fail again after some of its results, and sends them only if it does not.</summary>
    private bool RunHeld(RunningTask running, Func<bool> work)
    {
        if (!setup.Options.CommitsAtFailure)
        {
            return work();
        }

        running.Made.Output.Hold();
        var result = work();
        try
        {
            running.Made.Output.Release();
        }
        catch (ClientException e)
        {
            // As when the record's own step sends a result that is too large.
            running.Task.Context.LeaveOut(e);
        }

        return result;
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "The application {Application} could not commit before its failure: {Reason}")]
    private static partial void NotCommitted(ILogger logger, string application, string reason);
}
