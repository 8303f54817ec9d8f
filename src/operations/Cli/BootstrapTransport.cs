using System.Collections.Concurrent;
using Milena.Client;
using Milena.Operations;
using Milena.Wire;

namespace Milena.Cli;

/// <summary>Connects to brokers over TCP, and signals when none of the bootstrap brokers is reachable.</summary>
/// <remarks>
/// The client library keeps retrying, which suits a long-running service. A command-line user who mistyped an address,
/// or has not started a node, needs the error immediately.
/// </remarks>
/// <param name="server">The comma-separated bootstrap addresses.</param>
/// <param name="security">The TLS and authentication settings.</param>
/// <param name="failed">
/// Completed with an error message when all addresses have failed. Never completed after any broker has responded.
/// </param>
internal sealed class BootstrapTransport(
    string server, SecurityOptions security, TaskCompletionSource<string> failed, WaitIndicator waiting)
    : ITransport
{
    /// <summary>
    /// Long enough for even a busy broker to complete the handshake. The timeout detects a suspended broker, whose
    /// machine still accepts connections.
    /// </summary>
    private static readonly TimeSpan HandshakeTimeout = ResponseTimeout.FromSeconds(10);

    private readonly int _addressCount = server.Split(',', StringSplitOptions.RemoveEmptyEntries).Length;
    private readonly TcpTransport _inner = new(security);
    private readonly HashSet<(string Host, int Port)> _unreachable = [];
    private readonly ConcurrentDictionary<(string Host, int Port), TaskCompletionSource> _failures = new();
    private volatile bool _hasConnected;

    public bool RespondsInOrder => _inner.RespondsInOrder;

    /// <summary>
    /// Completes when a connection to the broker fails. Timeouts do not count, because the broker may only be busy.
    /// </summary>
    public Task WhenUnreachable(BrokerDescription broker) => GetFailureSignal(broker.Host, broker.Port).Task;

    public async Task<IBrokerConnection> ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation)
    {
        using var waitNotice = waiting.BeginWait($"{host}:{port}");
        var waitTimeout = timeout < HandshakeTimeout ? timeout : HandshakeTimeout;
        try
        {
            var connection =
                await _inner.ConnectAsync(host, port, clientId, waitTimeout, cancellation).ConfigureAwait(false);
            _hasConnected = true;
            return connection;
        }
        catch (IOException) when (_hasConnected)
        {
            GetFailureSignal(host, port).TrySetResult();
            throw;
        }
        catch (Exception e) when (!_hasConnected && e is IOException or TimeoutException or InvalidDataException)
        {
            lock (_unreachable)
            {
                _unreachable.Add((host, port));
                if (_unreachable.Count >= _addressCount)
                {
                    failed.TrySetResult(DescribeFailure(e, waitTimeout));
                }
            }

            throw;
        }
    }

    public ValueTask DisposeAsync() => _inner.DisposeAsync();

    private string DescribeFailure(Exception error, TimeSpan timeout) => error switch
    {
        LoginRefusedException => error.Message,
        LoginTimeoutException =>
            $"{error.Message} See whether the node is overloaded, or the identity provider or directory is slow.",
        TimeoutException =>
            $"No broker responds at {server}: nothing has come within {timeout.TotalSeconds} s. "
                + "See whether the node is suspended or overloaded, or name another broker with --server HOST:PORT.",
        _ when error.Message.Contains("security.protocol=", StringComparison.Ordinal) =>
            $"No broker responds at {server}: {error.Message.TrimEnd('.')}. Name a client's settings with --config FILE.",
        _ =>
            $"No broker responds at {server}: {error.Message.TrimEnd('.')}. Start a node with 'milena start', "
                + "or name a broker with --server HOST:PORT.",
    };

    private TaskCompletionSource GetFailureSignal(string host, int port) =>
        _failures.GetOrAdd((host, port), _ => new(TaskCreationOptions.RunContinuationsAsynchronously));
}
