using Milena.Host.Modules;

namespace Milena.Operations.Tests.Mirrors.Failover.Applications;

/// <summary>
/// A workload in the failover tests, such as a consumer group, query or connector. At a cutover it is moved to the
/// target cluster by the documented procedure.
/// </summary>
internal abstract class Application(string name, Deployment deployment) : IAsyncDisposable
{
    public string Name => name;

    /// <summary>
    /// The service that runs the application continuously, or null for a client, which runs only in
    /// <see cref="RunAsync"/>.
    /// </summary>
    public ServicePort? Service => Names.ServiceOf(name);

    public string Input => deployment.NameOf(Names.InputOf(name));

    protected string Output => deployment.NameOf(Names.OutputOf(name)!);

    /// <summary>The application's name in the clusters, which includes the test run's prefix.</summary>
    protected string Id => deployment.NameOf(name);

    protected Deployment Deployment => deployment;

    protected History History => deployment.History;

    public static Application Create(string name, Deployment deployment) => name switch
    {
        Names.Group or Names.StockGroup or Names.RepartitionGroup => new ConsumerGroup(name, deployment),
        Names.Share => new ShareGroup(name, deployment),
        Names.Copier => new ExactlyOnceCopier(name, deployment),
        Names.Filter or Names.ExactFilter => new StatelessQuery(name, deployment),
        Names.Count => new CountingQuery(name, deployment),
        Names.Sink => new ExactlyOnceSink(name, deployment),
        Names.FileSource => new FileSource(name, deployment),
        Names.Schemas => new SchemaAuthor(name, deployment),
        _ => throw new ArgumentException($"There is no application '{name}'.", nameof(name)),
    };

    /// <summary>Sets the application up on the initial source cluster. Its topics already exist.</summary>
    public virtual Task CreateAsync() => Task.CompletedTask;

    /// <summary>
    /// Runs the application until it has processed all readable records and stored its position.
    /// </summary>
    public abstract Task RunAsync();

    /// <summary>Waits until a continuously running application has processed its pending input.</summary>
    public virtual Task DrainAsync() => Task.CompletedTask;

    /// <summary>Records that the mirror is about to copy all of the application's progress so far.</summary>
    public virtual Task MarkCopiedAsync() => Task.CompletedTask;

    /// <summary>Stops the application before a cutover. Not called if the source is lost.</summary>
    public virtual Task StopAtSourceAsync() => Task.CompletedTask;

    /// <summary>Starts the application on the target after a cutover.</summary>
    public virtual Task StartAtTargetAsync(bool isForced) => Task.CompletedTask;

    /// <summary>Makes the application pick up a partition that was added to its input in the active cluster.</summary>
    public virtual Task NoticePartitionsAsync() => Task.CompletedTask;

    /// <summary>Checks the application's invariants after its last run.</summary>
    public abstract Task CheckAsync();

    public virtual ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
