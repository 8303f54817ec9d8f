namespace Milena.Connect.Api;

/// <summary>Reads records somewhere. The calls come one after the other.</summary>
public abstract class SourceTask : IAsyncDisposable
{
    public abstract Task StartAsync(ISourceTaskContext context, ConfigValues config, CancellationToken cancellation);

    /// <summary>The next records. It waits while there are none, and may come back with none from time to time.</summary>
    /// <exception cref="RetriableException">The same call may work later.</exception>
    public abstract ValueTask<IReadOnlyList<SourceRecord>> PollAsync(CancellationToken cancellation);

    /// <summary>These records are in their topics, or were left out by a transform. In the order in which they were read; a <see cref="SourceRecord.OfOffset"/> comes when it is stored.</summary>
    public virtual ValueTask ArrivedAsync(IReadOnlyList<SourceRecord> records, CancellationToken cancellation) => ValueTask.CompletedTask;

    /// <summary>Also called after a failed start.</summary>
    public virtual ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return ValueTask.CompletedTask;
    }
}

public interface ISourceTaskContext : IPluginContext
{
    /// <summary>Where to go on: the offset of the last record that arrived from there, or what a user has set.</summary>
    /// <returns>Null where there is none.</returns>
    ValueTask<IReadOnlyDictionary<string, object?>?> FindOffsetAsync(IReadOnlyDictionary<string, object?> partition, CancellationToken cancellation);

    /// <summary>Whether the records are only shown to a user. A source then changes nothing where it reads, such as a position that the other side keeps.</summary>
    bool IsPreview => false;

    /// <summary>Takes the task's word for which records belong together. Null where the worker decides that itself, which it does unless the user wants otherwise
    /// (<c>transaction.boundary=connector</c>).</summary>
    ISourceTransactions? Transactions => null;
}

/// <summary>With this, a task says where its transactions end. Consumers of committed records see those of a transaction together, or not at all.</summary>
public interface ISourceTransactions
{
    /// <summary>Commits after the last record that the next <see cref="SourceTask.PollAsync"/> to come back gives, or the one that is running.</summary>
    void Commit();

    /// <param name="last">The last record of the transaction, as <see cref="SourceTask.PollAsync"/> gives it: the same object.</param>
    void Commit(SourceRecord last);

    /// <summary>As <see cref="Commit()"/>, and no record of the transaction is seen. Its offsets are stored all the same: a task that wants to read them again fails instead.</summary>
    void Abort();

    /// <inheritdoc cref="Abort()"/>
    /// <param name="last">The last record of the transaction, as <see cref="SourceTask.PollAsync"/> gives it: the same object.</param>
    void Abort(SourceRecord last);
}
