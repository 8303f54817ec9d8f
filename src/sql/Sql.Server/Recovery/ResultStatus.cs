using System.Runtime.CompilerServices;
using Milena.Sql.Execution;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Recovery;

/// <summary>Tells the reader of a view or table that its rows are incomplete or out of date.</summary>
/// <remarks>Messages name only what the statement reads, because the user may not see what feeds it.</remarks>
/// <param name="checkTimeout">How long a reader waits for a starting query to check its state.</param>
internal sealed class ResultStatus(
    SharedCatalog catalog, IReadOnlyDictionary<string, PersistentQuery> running, TimeSpan checkTimeout)
{
    /// <summary>Makes a pull query fail if it overlaps a rebuild, and sets <see cref="ReadAccess.Warning"/>.</summary>
    public IAsyncEnumerable<T> Guard<T>(IAsyncEnumerable<T> rows, ReadAccess access) =>
        FindWriters(access).Count == 0 && FindMisplacedKeys(access) is null ? rows : GuardRowsAsync(rows, access);

    /// <returns>Null if nothing is known against the rows.</returns>
    public string? FindWarning(ReadAccess access)
    {
        if (FindWriters(access).Find(writer => ListInstances(writer).Any(IsHalted)) is not { } halted)
        {
            return FindMisplacedKeys(access);
        }

        return $"The rows of {halted.Sink.Name} may be out of date: its query, or one that feeds it, has failed or "
            + "waits. SHOW QUERIES EXTENDED has the details.";
    }

    private static bool IsHalted(PersistentQuery query) => query.HasFailed || query.Guard.Health is not null;

    private static void ThrowIfRebuilt(Plan? writer)
    {
        if (writer is not null)
        {
            throw SqlError.Of(
                SqlError.ObjectNotInPrerequisiteState,
                $"{writer.Sink.Name} is being rebuilt, so its rows are incomplete. "
                    + "Try again when SHOW QUERIES says that its query is running.");
        }
    }

    private string? FindMisplacedKeys(ReadAccess access)
    {
        var warnings =
            from writer in catalog.Queries
            where access.Topics.Contains(writer.Sink.Topic)
            from query in ListInstances(writer)
            where query.MisplacedKeys.Problem is not null
            select $"The rows of {writer.Sink.Name} may be wrong, because of its query or one that feeds it. "
                + query.MisplacedKeys.Problem;
        return warnings.FirstOrDefault();
    }

    private List<Plan> FindWriters(ReadAccess access) =>
        [.. catalog.Queries.Where(query => query.IsCumulative && access.Topics.Contains(query.Sink.Topic))];

    private IEnumerable<PersistentQuery> ListInstances(Plan writer) => catalog.FindUpstream(writer)
        .Append(writer)
        .Select(query => running.GetValueOrDefault(query.Id))
        .OfType<PersistentQuery>();

    private async IAsyncEnumerable<T> GuardRowsAsync<T>(
        IAsyncEnumerable<T> rows, ReadAccess access, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        var uncheckedWarning = await WaitForChecksAsync(access, cancellation);
        var writers = FindWriters(access);
        ThrowIfRebuilt(writers.Find(writer => writer.Rebuild is not null));
        access.Warning = FindWarning(access) ?? uncheckedWarning;
        await foreach (var row in rows.WithCancellation(cancellation))
        {
            yield return row;
        }

        ThrowIfRebuilt(writers.Find(HasChangedGroup));
    }

    private bool HasChangedGroup(Plan writer) =>
        catalog.Queries.Any(query => query.Id == writer.Id && query.Group != writer.Group);

    /// <returns>A warning if a check takes too long.</returns>
    private async ValueTask<string?> WaitForChecksAsync(ReadAccess access, CancellationToken cancellation)
    {
        if (FindUnchecked() is not { } writer)
        {
            return null;
        }

        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(checkTimeout);
        try
        {
            await catalog.WhenAsync(() => FindUnchecked() is null, limit.Token);
            return null;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return $"The rows of {writer.Sink.Name} may be out of date: its query has not started yet.";
        }

        Plan? FindUnchecked() =>
            FindWriters(access).Find(query => running.GetValueOrDefault(query.Id) is { IsChecking: true });
    }
}
