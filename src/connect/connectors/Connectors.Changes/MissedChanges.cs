using System.Runtime.CompilerServices;

namespace Milena.Connectors.Changes;

/// <summary>
/// Handles changes that are missing from the log. Depending on the snapshot mode, the task fails or takes a new
/// snapshot.
/// </summary>
/// <param name="forget">Makes the source forget its position, so that its next read begins with a snapshot.</param>
internal sealed class MissedChanges(ChangeSettings settings, ISourceTaskContext context, Action forget)
{
    /// <summary>Says in the status that a snapshot takes the place of missed changes.</summary>
    public void Report(string reason) => context.ReportDataLoss(
        "missed",
        $"Changes are missed: {reason}. All rows were read again. Rows that were deleted meanwhile stay in their topics.");

    /// <param name="findReason">The reason, if an error of the server means that changes are missed.</param>
    public async IAsyncEnumerable<SourceRecord> WatchAsync(
        IAsyncEnumerable<SourceRecord> source,
        Func<Exception, string?>? findReason,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        await using var records = source.GetAsyncEnumerator(cancellation);
        while (await MoveNextCheckedAsync(records, findReason))
        {
            yield return records.Current;
        }
    }

    private async ValueTask<bool> MoveNextCheckedAsync(
        IAsyncEnumerator<SourceRecord> records, Func<Exception, string?>? findReason)
    {
        try
        {
            return await records.MoveNextAsync();
        }
        catch (Exception e) when (FindMissedChangesReason(e, findReason) is { } reason)
        {
            if (settings.Snapshot is not ("when_needed" or "always"))
            {
                throw new ConnectException(
                    $"Changes are missed: {reason}. {ChangeConfig.Snapshot}=when_needed reads all rows again; "
                    + "so does a connector whose offsets were deleted.",
                    e);
            }

            forget();
            Report(reason);
            throw new RetriableException($"Changes are missed: {reason}. All rows are read again.", e);
        }
    }

    private static string? FindMissedChangesReason(Exception error, Func<Exception, string?>? findReason) =>
        error is MissedChangesException ? error.Message : findReason?.Invoke(error);
}
