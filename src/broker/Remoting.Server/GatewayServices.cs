using Microsoft.Extensions.Logging;
using Milena.Network;

namespace Milena.Remoting.Server;

/// <summary>
/// What a gateway gets from its node: the same dispatcher, memory and disk threads that the listeners for Kafka clients
/// have.
/// </summary>
/// <param name="ListenerName">
/// The listener name under which brokers register their Akka remoting addresses. Responses name those addresses.
/// </param>
/// <param name="Limits">The limits for one request, and for each client's requests in progress.</param>
/// <param name="Memory">The budget that the requests of all clients share.</param>
/// <param name="OnDiskThread">Runs work that may block on a disk on a dedicated thread.</param>
public sealed record GatewayServices(
    IRequestDispatcher Dispatcher,
    string ListenerName,
    NetworkSettings Limits,
    ByteBudget Memory,
    Func<Action, Task> OnDiskThread,
    TimeProvider Time,
    ILogger Log)
{
    /// <summary>
    /// Returns why sessions without TLS must be rejected, or null if they are accepted. These are not authenticated,
    /// and the client's address is not verified.
    /// </summary>
    public Func<string?> Closed { get; init; } = () => null;

    /// <summary>The most sessions in total. More are refused, with a reason that the client sees.</summary>
    public int MaxSessions { get; init; } = 1000;

    /// <summary>
    /// The maximum number of concurrent requests per client. All of a client's consumers share one session, and each
    /// may have both a fetch and a group request waiting.
    /// </summary>
    public int MaxRequests { get; init; } = 1024;

    /// <summary>
    /// How many sessions get the full <see cref="Remoting.SessionSettings.Window"/> in each direction. Further sessions
    /// get a small window, so that memory stays bounded.
    /// </summary>
    public int MaxWideSessions { get; init; } = 64;
}
