using System.Globalization;

namespace Milena.Operations;

/// <summary>Short timeouts after which a command, console page or mirror stops waiting for a server.</summary>
/// <remarks>
/// The runtime option <see cref="MinSecondsOption"/> lengthens all of them, for a process that shares its machine with
/// heavy work.
/// </remarks>
internal static class ResponseTimeout
{
    private const string MinSecondsOption = "Milena.Operations.MinResponseTimeoutSeconds";

    private static readonly int MinSeconds = Convert.ToInt32(
        AppContext.GetData(MinSecondsOption), CultureInfo.InvariantCulture);

    public static TimeSpan FromSeconds(int seconds) => TimeSpan.FromSeconds(Math.Max(seconds, MinSeconds));

    /// <returns>Null if the request takes longer than the timeout.</returns>
    public static async Task<T?> OrNullAsync<T>(
        Func<CancellationToken, Task<T?>> request, TimeSpan timeout, CancellationToken cancellation)
        where T : class
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(timeout);
        try
        {
            return await request(deadline.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return null;
        }
    }
}
