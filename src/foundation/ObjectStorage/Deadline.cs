namespace Milena.ObjectStorage;

/// <summary>Limits the time of requests, and turns their errors into those of this project.</summary>
internal static class Deadline
{
    public static readonly TimeSpan ToConnect = TimeSpan.FromSeconds(10);

    /// <summary>Transfers slower than this time out.</summary>
    private const double MinBytesPerSecond = 50_000;

    /// <param name="least">The time for a request without bytes; null for no limit.</param>
    /// <param name="bytes">The most bytes that the request transfers.</param>
    /// <param name="explain">Gives null for errors that stay as they are.</param>
    public static async Task<T> WithinAsync<T>(
        Func<CancellationToken, Task<T>> work,
        TimeSpan? least,
        long bytes,
        string where,
        Func<Exception, IOException?> explain,
        CancellationToken cancellation)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var transferTime = TimeSpan.FromSeconds(bytes / MinBytesPerSecond);
        var timeout = least is { } baseTimeout ? baseTimeout + transferTime : Timeout.InfiniteTimeSpan;
        deadline.CancelAfter(timeout);
        try
        {
            return await work(deadline.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (deadline.IsCancellationRequested && !cancellation.IsCancellationRequested)
        {
            throw new StoreException(
                $"{where} has not responded within {timeout.TotalSeconds:0} seconds.", isTemporary: true, e);
        }
        catch (Exception e) when (!IsCanceledByCaller(e, cancellation) && explain(e) is { } reason)
        {
            throw reason;
        }
    }

    private static bool IsCanceledByCaller(Exception error, CancellationToken cancellation) =>
        error is OperationCanceledException && cancellation.IsCancellationRequested;
}
