namespace Milena.Remoting;

/// <summary>The flow control and timing settings for both ends of a session.</summary>
public sealed record SessionSettings
{
    /// <summary>
    /// The message versions that this program understands. A change that older programs cannot ignore needs a new
    /// version.
    /// </summary>
    public const short MinVersion = 1;

    /// <inheritdoc cref="MinVersion"/>
    public const short MaxVersion = 1;

    /// <summary>The name of the gateway's actor, under <c>/user</c> on every node.</summary>
    public const string GatewayName = "gateway";

    /// <summary>
    /// How many unconsumed bytes the other side may send. A larger window keeps a fast network busy, but costs more
    /// memory with a slow reader.
    /// </summary>
    public int Window { get; init; } = 2 * 1024 * 1024;

    /// <summary>The interval at which each side sends a heartbeat.</summary>
    public TimeSpan SignOfLife { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long the other side may be silent. This detects an unreachable machine; a process that ends is noticed at
    /// once by its closed connections.
    /// </summary>
    public TimeSpan MaxSilence { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a node may take to respond to a client that has reached it.</summary>
    public TimeSpan OpenTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long a client waits before it asks again for a session.</summary>
    public TimeSpan OpenInterval { get; init; } = TimeSpan.FromMilliseconds(250);
}
