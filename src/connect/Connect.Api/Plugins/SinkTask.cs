namespace Milena.Connect.Api;

/// <summary>Writes records somewhere. The calls come one after the other.</summary>
public abstract class SinkTask : IAsyncDisposable
{
    public abstract Task StartAsync(ISinkTaskContext context, ConfigValues config, CancellationToken cancellation);

    /// <summary>These partitions are this task's from now on.</summary>
    public virtual ValueTask OpenAsync(IReadOnlyCollection<SinkPartition> partitions, CancellationToken cancellation) => ValueTask.CompletedTask;

    /// <summary>Takes records. It may keep them until <see cref="FlushAsync"/>.</summary>
    /// <param name="records">May be empty, so that time-bound work is done.</param>
    /// <exception cref="RetriableException">The same records are given again later.</exception>
    public abstract ValueTask PutAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation);

    /// <summary>Writes what it has kept.</summary>
    public virtual ValueTask FlushAsync(CancellationToken cancellation) => ValueTask.CompletedTask;

    /// <summary>Called before offsets are committed.</summary>
    /// <param name="next">For each partition the offset after the last record that was put.</param>
    /// <returns>The offsets to commit: no record before them is given again. A partition may be left out.</returns>
    public virtual async ValueTask<IReadOnlyDictionary<SinkPartition, long>> BeforeCommitAsync(IReadOnlyDictionary<SinkPartition, long> next, CancellationToken cancellation)
    {
        await FlushAsync(cancellation).ConfigureAwait(false);
        return next;
    }

    /// <summary>These partitions are another task's from now on. Their offsets have been committed.</summary>
    /// <param name="areLost">Another task may have them already: nothing can be committed any more.</param>
    public virtual ValueTask CloseAsync(IReadOnlyCollection<SinkPartition> partitions, bool areLost, CancellationToken cancellation) => ValueTask.CompletedTask;

    /// <summary>Also called after a failed start.</summary>
    public virtual ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return ValueTask.CompletedTask;
    }
}

public interface ISinkTaskContext : IPluginContext
{
    /// <summary>Has records given from here on: where a sink keeps the offsets itself.</summary>
    void Seek(SinkPartition partition, long offset);

    /// <summary>Has <see cref="SinkTask.BeforeCommitAsync"/> called soon.</summary>
    void RequestCommit();

    /// <summary>Hands over a record that the sink cannot write. What becomes of it is the user's choice: <c>errors.tolerance</c> and the topic of dead letters.</summary>
    /// <exception cref="ConnectException">The user wants the task to end.</exception>
    ValueTask RejectAsync(SinkRecord record, Exception cause, CancellationToken cancellation);
}
