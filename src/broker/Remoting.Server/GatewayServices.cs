using Microsoft.Extensions.Logging;
using Milena.Network;

namespace Milena.Remoting.Server;

/// <summary>What a gateway gets from its node: the same dispatcher, memory and disk threads that the listeners for Kafka clients have.</summary>
/// <param name="ListenerName">Under which the brokers have registered their addresses for Akka remoting: answers name those.</param>
/// <param name="Limits">Of each request, and of each client's requests in work.</param>
/// <param name="Memory">For the requests of all clients.</param>
/// <param name="OnDiskThread">Runs what may wait for a disk on a thread that has nothing else to do.</param>
public sealed record GatewayServices(
    IRequestDispatcher Dispatcher, string ListenerName, NetworkSettings Limits, ByteBudget Memory, Func<Action, Task> OnDiskThread, TimeProvider Time, ILogger Log)
{
    /// <summary>Why no client is taken; null where clients are. A session has no login, and the client's address in it is the client's own word.</summary>
    public string? Closed { get; init; }

    /// <summary>Sessions of all clients. More are refused, with a reason that the client sees.</summary>
    public int MaxSessions { get; init; } = 1000;

    /// <summary>Requests of one client that are in work at once. It has one connection for all its consumers, each of which may wait for records and for its group.</summary>
    public int MaxRequests { get; init; } = 1024;

    /// <summary>Sessions that have the full window of <see cref="Remoting.SessionSettings.Window"/> in each direction. What more clients come get a small one, so that memory stays bounded.</summary>
    public int MaxWideSessions { get; init; } = 64;
}
