namespace Milena.Connect.Api;

/// <summary>Reads records from an external system. Its methods are called one at a time.</summary>
public abstract class SourceTask : IAsyncDisposable
{
    /// <summary>
    /// How long a healthy <see cref="PollAsync"/> takes at most. The worker reads it after <see cref="StartAsync"/>. A
    /// longer poll is not cancelled, but raises an alert until it returns. Null, or more than 30 days, means no limit.
    /// </summary>
    public virtual TimeSpan? MaxPollTime => null;

    /// <summary>Called once, before the task is asked for records. An exception fails the task.</summary>
    public abstract Task StartAsync(ISourceTaskContext context, ConfigValues config, CancellationToken cancellation);

    /// <summary>
    /// Returns the next records. It waits while there are none, and may return an empty list from time to time.
    /// </summary>
    /// <exception cref="RetriableException">The same call may work later.</exception>
    public abstract ValueTask<IReadOnlyList<SourceRecord>> PollAsync(CancellationToken cancellation);

    /// <summary>
    /// Acknowledges records that were written to their topics or dropped by a transform, in the order in which they
    /// were read. An offset-only record (<see cref="SourceRecord.OfOffset"/>) is acknowledged once its offset is
    /// stored.
    /// </summary>
    public virtual ValueTask ArrivedAsync(IReadOnlyList<SourceRecord> records, CancellationToken cancellation) =>
        ValueTask.CompletedTask;

    /// <summary>
    /// Called when a user has paused the task, so that it can release what would hold up the external system. The next
    /// <see cref="PollAsync"/> ends the pause. An exception fails the task.
    /// </summary>
    public virtual ValueTask PausedAsync(CancellationToken cancellation) => ValueTask.CompletedTask;

    /// <summary>Also called after a failed start.</summary>
    public virtual ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return ValueTask.CompletedTask;
    }
}

/// <summary>What the worker offers a source task.</summary>
public interface ISourceTaskContext : IPluginContext
{
    /// <summary>
    /// Where to continue in a source partition: the offset of its last record that arrived, or the offset that a user
    /// has set.
    /// </summary>
    /// <returns>Null where there is none.</returns>
    ValueTask<IReadOnlyDictionary<string, object?>?> FindOffsetAsync(
        IReadOnlyDictionary<string, object?> partition, CancellationToken cancellation);

    /// <summary>
    /// Whether the records are only shown to a user. The source must then change nothing in the external system, such
    /// as a stored position.
    /// </summary>
    bool IsPreview => false;

    /// <summary>
    /// Lets the task define its transaction boundaries if the user sets <c>transaction.boundary=connector</c>.
    /// Otherwise this is null, and the worker chooses the boundaries.
    /// </summary>
    ISourceTransactions? Transactions => null;

    /// <summary>
    /// Creates a reader of Avro's binary encoding. It gives the same schemas and values as the worker's
    /// <c>AvroConverter</c>.
    /// </summary>
    /// <param name="schema">The writer's schema, in Avro's JSON.</param>
    /// <exception cref="DataException">The schema is invalid, or has what Connect's types cannot hold.</exception>
    IAvroReader CreateAvroReader(string schema) => throw new NotSupportedException("This context cannot read Avro.");
}

/// <summary>Reads the values of one Avro schema.</summary>
public interface IAvroReader
{
    /// <summary>The schema of the values.</summary>
    Schema Schema { get; }

    /// <summary>Reads the value at the start of the data.</summary>
    /// <param name="length">How many bytes the value takes.</param>
    /// <exception cref="DataException">
    /// The data is damaged, or has a value that Connect's types cannot hold.
    /// </exception>
    object? Read(ReadOnlySpan<byte> data, out int length);
}

/// <summary>
/// Lets a task say where its transactions end. Read-committed consumers see all records of a transaction, or none.
/// </summary>
public interface ISourceTransactions
{
    /// <summary>
    /// Commits after the last record of the running <see cref="SourceTask.PollAsync"/> call, or of the next one.
    /// </summary>
    void Commit();

    /// <summary>Asks the worker to commit the transaction after the given record.</summary>
    /// <param name="last">
    /// The transaction's last record. It must be the same instance that <see cref="SourceTask.PollAsync"/> returns.
    /// </param>
    void Commit(SourceRecord last);

    /// <summary>
    /// Like <see cref="Commit()"/>, but discards the records of the transaction. Its offsets are still stored: to read
    /// the records again, a task must fail instead.
    /// </summary>
    void Abort();

    /// <inheritdoc cref="Abort()"/>
    /// <param name="last">
    /// The transaction's last record. It must be the same instance that <see cref="SourceTask.PollAsync"/> returns.
    /// </param>
    void Abort(SourceRecord last);
}
