using Milena.Host.Modules;

namespace Milena.Operations.Tests.Mirrors.Failover.Applications;

/// <summary>Something whose state has to move with a switch. It is moved as the guide says.</summary>
internal abstract class Application(string name, Deployment deployment) : IAsyncDisposable
{
    public string Name => name;

    /// <summary>
    /// The service within which it runs all the time; null for a client, which runs only in <see cref="RunAsync"/>.
    /// </summary>
    public ServicePort? Service => Names.ServiceOf(name);

    public string Input => deployment.NameOf(Names.InputOf(name));

    protected string Output => deployment.NameOf(Names.OutputOf(name)!);

    /// <summary>Its name in the clusters.</summary>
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

    /// <summary>Sets it up at the first source. Its topics exist.</summary>
    public virtual Task CreateAsync() => Task.CompletedTask;

    /// <summary>
    /// Does some work, and completes when it has processed all that it can read, and has stored its position.
    /// </summary>
    public abstract Task RunAsync();

    /// <summary>Completes when it has nothing left to do by itself.</summary>
    public virtual Task DrainAsync() => Task.CompletedTask;

    /// <summary>Notes that the mirror is about to copy all that it has done so far.</summary>
    public virtual Task MarkCopiedAsync() => Task.CompletedTask;

    /// <summary>Before a switch, if the source is there.</summary>
    public virtual Task StopAtSourceAsync() => Task.CompletedTask;

    /// <summary>After the switch of topics that followed.</summary>
    public virtual Task StartAtTargetAsync(bool isForced) => Task.CompletedTask;

    /// <summary>After its input has got a partition in the active cluster.</summary>
    public virtual Task NoticePartitionsAsync() => Task.CompletedTask;

    /// <summary>Checks its invariants after its last run.</summary>
    public abstract Task CheckAsync();

    public virtual ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
