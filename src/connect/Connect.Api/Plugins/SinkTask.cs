namespace Milena.Connect.Api;

/// <summary>Writes records to an external system. Its methods are called one at a time.</summary>
public abstract class SinkTask : IAsyncDisposable
{
    /// <summary>Called once, before any records are put. An exception fails the task.</summary>
    public abstract Task StartAsync(ISinkTaskContext context, ConfigValues config, CancellationToken cancellation);

    /// <summary>Called when these partitions are assigned to this task.</summary>
    public virtual ValueTask OpenAsync(IReadOnlyCollection<SinkPartition> partitions, CancellationToken cancellation) =>
        ValueTask.CompletedTask;

    /// <summary>Takes records. It may keep them until <see cref="FlushAsync"/>.</summary>
    /// <param name="records">May be empty, which gives an idle task a chance to do time-based work.</param>
    /// <exception cref="RetriableException">The same records are given again later.</exception>
    public abstract ValueTask PutAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation);

    /// <summary>Writes the buffered records.</summary>
    public virtual ValueTask FlushAsync(CancellationToken cancellation) => ValueTask.CompletedTask;

    /// <summary>Called before offsets are committed.</summary>
    /// <param name="next">For each partition the offset after the last record that was put.</param>
    /// <returns>The offsets to commit. Earlier records are not delivered again. A partition may be omitted.</returns>
    public virtual async ValueTask<IReadOnlyDictionary<SinkPartition, long>> BeforeCommitAsync(
        IReadOnlyDictionary<SinkPartition, long> next, CancellationToken cancellation)
    {
        await FlushAsync(cancellation).ConfigureAwait(false);
        return next;
    }

    /// <summary>
    /// Called when partitions are revoked from this task. Unless <paramref name="areLost"/> is true, their offsets have
    /// been committed.
    /// </summary>
    /// <param name="areLost">True if another task may already own the partitions, so no commit is possible.</param>
    public virtual ValueTask CloseAsync(
        IReadOnlyCollection<SinkPartition> partitions, bool areLost, CancellationToken cancellation) =>
        ValueTask.CompletedTask;

    /// <summary>Also called after a failed start.</summary>
    public virtual ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return ValueTask.CompletedTask;
    }
}

/// <summary>What the worker offers a sink task.</summary>
public interface ISinkTaskContext : IPluginContext
{
    /// <summary>
    /// Whether the task continues after <see cref="RejectAsync"/>, as with <c>errors.tolerance=all</c>.
    /// </summary>
    bool SkipsBadRecords => true;

    /// <summary>Makes a partition continue at this offset. For sinks that store their offsets themselves.</summary>
    /// <remarks>
    /// Pass an offset in the numbering of <see cref="SinkRecord.Origin"/>, which differs from the log's numbering after
    /// a cluster failover (see <see cref="PartitionHistory"/>). If the record at that offset was lost in the failover,
    /// reading resumes at the point where the two clusters' logs diverged.
    /// </remarks>
    void Seek(SinkPartition partition, long offset);

    /// <summary>Asks the worker to call <see cref="SinkTask.BeforeCommitAsync"/> soon.</summary>
    void RequestCommit();

    /// <summary>
    /// Reports a record that the sink cannot write because of its data. <c>errors.tolerance</c> and the dead letter
    /// queue settings decide what happens to it. Its dead letter is written when the call completes.
    /// </summary>
    /// <param name="cause">
    /// Preferably a <see cref="DataException"/>. An error of the network, a disk or the settings is never tolerated.
    /// </param>
    /// <exception cref="ConnectException">The error is not tolerated, and the task must end.</exception>
    ValueTask RejectAsync(SinkRecord record, Exception cause, CancellationToken cancellation);
}
