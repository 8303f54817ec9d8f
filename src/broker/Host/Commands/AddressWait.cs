using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;

namespace Milena.Host.Commands;

/// <summary>
/// Repeats a start that fails because a name does not resolve, or the machine lacks an address. At boot both pass.
/// </summary>
/// <remarks>
/// Both can also be typing errors, so the wait is limited. The process then ends with a code that is restarted, and
/// late enough for systemd's limit on quick restarts.
/// </remarks>
internal sealed partial class AddressWait(NodeWait wait, ILogger logger, TimeProvider time)
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(2);

    public static bool MayPass(Exception? error) =>
        error is SocketException
        {
            SocketErrorCode: SocketError.HostNotFound or SocketError.TryAgain or SocketError.NoData
                or SocketError.NoRecovery or SocketError.AddressNotAvailable or SocketError.NetworkDown
                or SocketError.NetworkUnreachable,
        }
        || (error is not null && MayPass(error.InnerException));

    /// <exception cref="StartupException">The start has failed for another reason, or for too long.</exception>
    public async Task<T> RetryAsync<T>(Func<Task<T>> start, CancellationToken stopping)
    {
        long? failedAt = null;
        while (true)
        {
            try
            {
                var started = await start();
                wait.End();
                return started;
            }
            catch (StartupException error) when (MayPass(error))
            {
                if (failedAt is null)
                {
                    failedAt = time.GetTimestamp();
                    WaitsForAddress(logger, Timeout.TotalSeconds, error.Message);
                }

                if (time.GetElapsedTime(failedAt.Value) >= Timeout)
                {
                    throw;
                }

                wait.Report(error.Message.TrimEnd('.'), logger, time);
                await Task.Delay(RetryDelay, time, stopping);
            }
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "This node waits up to {Seconds} s for the network: {Reason}")]
    private static partial void WaitsForAddress(ILogger log, double seconds, string reason);
}
