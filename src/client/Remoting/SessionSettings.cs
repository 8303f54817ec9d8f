namespace Milena.Remoting;

/// <summary>How both ends of a session treat each other.</summary>
public sealed record SessionSettings
{
    /// <summary>The versions of the messages that this program understands. A change that an older program cannot pass over gets a new one.</summary>
    public const short MinVersion = 1;

    /// <inheritdoc cref="MinVersion"/>
    public const short MaxVersion = 1;

    /// <summary>The name of the gateway's actor, under <c>/user</c> on every node.</summary>
    public const string GatewayName = "gateway";

    /// <summary>Bytes that the other side may have under way to this one: what it takes to keep a fast network busy, and what a slow reader costs in memory.</summary>
    public int Window { get; init; } = 2 * 1024 * 1024;

    /// <summary>How often each side says that it is alive.</summary>
    public TimeSpan SignOfLife { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>How long the other side may be silent. A process that ends closes its connections, and is noticed by that at once; this is for a machine that is cut off.</summary>
    public TimeSpan MaxSilence { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a node may take to answer a client that has reached it.</summary>
    public TimeSpan OpenTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long a client waits before it asks again for a session.</summary>
    public TimeSpan OpenInterval { get; init; } = TimeSpan.FromMilliseconds(250);
}
