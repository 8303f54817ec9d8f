using Microsoft.Extensions.Logging;
using Milena.Network;

namespace Milena.Broker.Tests.Network;

/// <summary>
/// Tests of a listener that run twice: with this system's own socket path, and in <see cref="PortableSocketTests"/>.
/// </summary>
public abstract class SocketTest
{
    protected virtual bool UsesPortableSockets => false;

    private protected Task<Server> StartServerAsync(
        NetworkSettings? settings = null,
        ConnectionLimits? limits = null,
        ILoggerFactory? logs = null,
        bool open = true) =>
        StartServerAsync(
            _ => settings ?? new NetworkSettings { MaxIdle = Timeout.InfiniteTimeSpan }, logs, limits, open);

    private protected Task<Server> StartServerAsync(
        Func<TimeProvider, NetworkSettings> settingsOf,
        ILoggerFactory? logs,
        ConnectionLimits? limits = null,
        bool open = true) =>
        Server.StartAsync(
            time => settingsOf(time) with { UsesPortableSockets = UsesPortableSockets }, logs, limits, open);
}
