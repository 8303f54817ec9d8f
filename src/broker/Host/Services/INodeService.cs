namespace Milena.Host.Services;

/// <summary>One part of a node, such as its metadata or its listeners.</summary>
/// <remarks>
/// A node starts its services one after the other, drains all of them before it stops the first, and stops them in
/// reverse (<see cref="ServiceList"/>).
/// </remarks>
public interface INodeService
{
    /// <summary>Unique within the node. Other services and error messages refer to this service by it.</summary>
    string Name { get; }

    /// <summary>The names of the services that must run before this one starts, and until it has stopped.</summary>
    /// <remarks>Services without dependencies start in the order in which they are listed.</remarks>
    IReadOnlyList<string> After => [];

    /// <summary>How long the node waits for <see cref="DrainAsync"/> before it continues.</summary>
    TimeSpan DrainTimeout => TimeSpan.FromSeconds(10);

    /// <summary>How long the node waits for <see cref="StopAsync"/> before it continues.</summary>
    TimeSpan StopTimeout => TimeSpan.FromSeconds(30);

    /// <summary>Why clients should use another node now, in a sentence without a full stop; null if healthy.</summary>
    /// <remarks>Asked at any time and from any thread, also before the start and after the stop.</remarks>
    string? Problem => null;

    /// <summary>Completes when the services that come after this one may use it.</summary>
    /// <param name="stopping">Ends waits that have no bound of their own, such as the wait for other nodes.</param>
    Task StartAsync(CancellationToken stopping);

    /// <summary>Hands over to other nodes what they can take, while every service of this node still runs.</summary>
    Task DrainAsync() => Task.CompletedTask;

    /// <summary>Stops what <see cref="StartAsync"/> has started, also when that failed halfway.</summary>
    Task StopAsync() => Task.CompletedTask;

    /// <summary>
    /// Cuts the service off from the cluster while <see cref="StopAsync"/> still runs after its timeout. Otherwise it
    /// could go on working beside its successor, when the node starts again within its process.
    /// </summary>
    Task AbortAsync() => Task.CompletedTask;

    /// <summary>
    /// Ends what <see cref="StartAsync"/> has started as a kill of the process would: nothing is written any more, and
    /// nothing is sent to other nodes.
    /// </summary>
    Task KillAsync() => StopAsync();
}
