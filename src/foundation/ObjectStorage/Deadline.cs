namespace Milena.ObjectStorage;

/// <summary>Applies timeouts to object store requests and translates their exceptions.</summary>
internal static class Deadline
{
    public static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Transfers slower than this time out.</summary>
    private const double MinBytesPerSecond = 50_000;

    /// <param name="least">The base timeout, to which the transfer time is added; null for no timeout.</param>
    /// <param name="bytes">The maximum number of bytes that the request transfers.</param>
    /// <param name="where">Describes the bucket in error messages.</param>
    /// <param name="explain">Translates an exception, or returns null to let it propagate unchanged.</param>
    public static async Task<T> RunWithTimeoutAsync<T>(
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
        catch (Exception e) when (!IsCanceledByCaller(e, cancellation) && explain(e) is { } translatedError)
        {
            throw translatedError;
        }
    }

    private static bool IsCanceledByCaller(Exception error, CancellationToken cancellation) =>
        error is OperationCanceledException && cancellation.IsCancellationRequested;
}
