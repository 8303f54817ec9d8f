namespace Milena.Connect.Api;

/// <summary>A sink that writes records before <see cref="PutAsync"/> returns, in one request or in several.</summary>
/// <remarks>
/// The task tracks which records are done, that is, written or rejected. A retry skips those records, and the worker
/// commits their offsets even if the task fails. A record can be rejected only for a <see cref="DataException"/>.
/// </remarks>
/// <param name="subject">The key of the status message that is shown during retries, such as <c>database</c>.</param>
public abstract class BatchSinkTask(string subject) : SinkTask
{
    private readonly HashSet<RecordOrigin> _doneOrigins = [];

    /// <summary>The records of the last failed request. The destination may have written them anyway.</summary>
    private HashSet<RecordOrigin> _interruptedOrigins = [];
    private bool _isWaiting;

    /// <summary>
    /// The worker's services. Set before <see cref="StartAsync(ConfigValues, CancellationToken)"/> is called.
    /// </summary>
    protected ISinkTaskContext Context { get; private set; } = null!;

    /// <summary>Names the other system in messages.</summary>
    protected abstract string Destination { get; }

    /// <inheritdoc/>
    public sealed override Task StartAsync(
        ISinkTaskContext context, ConfigValues config, CancellationToken cancellation)
    {
        Context = context;
        return StartAsync(config, cancellation);
    }

    /// <inheritdoc/>
    public sealed override async ValueTask PutAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        if (records.Count == 0)
        {
            return;
        }

        try
        {
            var pendingRecords = _doneOrigins.Count == 0 ? records : [.. records.Where(record => !IsDone(record))];
            await WriteAsync(pendingRecords, cancellation).ConfigureAwait(false);
        }
        catch (RetriableException e)
        {
            var notice = $"Waits for {Destination}: {e.Message}";
            _isWaiting = true;
            Context.ReportStatus(subject, notice);
            throw new RetriableException(notice, e) { RetryAfter = e.RetryAfter };
        }

        // Forget the finished batch. If the topic were recreated, new records at the same offsets would count as done.
        _doneOrigins.Clear();
        _interruptedOrigins.Clear();
        if (_isWaiting)
        {
            _isWaiting = false;
            Context.ReportStatus(subject, sentence: null);
        }
    }

    /// <inheritdoc/>
    public override ValueTask CloseAsync(
        IReadOnlyCollection<SinkPartition> partitions, bool areLost, CancellationToken cancellation)
    {
        _doneOrigins.RemoveWhere(origin => partitions.Contains(new SinkPartition(origin.Topic, origin.Partition)));
        return ValueTask.CompletedTask;
    }

    /// <summary>
    /// Whether a record was written or rejected by a call of <see cref="PutAsync"/> that then failed.
    /// </summary>
    public bool IsDone(SinkRecord record) => _doneOrigins.Contains(record.Origin);

    /// <summary>Called once, before any records are put. An exception fails the task.</summary>
    protected abstract Task StartAsync(ConfigValues config, CancellationToken cancellation);

    /// <summary>Writes the records, usually with <see cref="WriteBatchAsync"/>.</summary>
    /// <exception cref="RetriableException">The records that are not done are given again later.</exception>
    protected abstract Task WriteAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation);

    /// <summary>
    /// Writes a batch with <see cref="BatchSplitter"/>, notes the parts that are written, and rejects the bad records.
    /// </summary>
    /// <param name="recordOf">The record that an item was made of.</param>
    /// <param name="write"><inheritdoc cref="BatchSplitter.WriteAsync" path="/param[@name='write']/node()"/></param>
    protected async Task WriteBatchAsync<T>(
        IReadOnlyList<T> batch,
        Func<T, SinkRecord> recordOf,
        Func<IReadOnlyList<T>, Task> write,
        CancellationToken cancellation)
    {
        // Repeat an interrupted request with exactly the same records, so that a deduplicating server recognizes it.
        var repeatedCount = batch.TakeWhile(item => _interruptedOrigins.Contains(recordOf(item).Origin)).Count();
        await BatchSplitter.WriteAsync([.. batch.Take(repeatedCount)], WritePartAsync, RejectItemAsync)
            .ConfigureAwait(false);
        await BatchSplitter.WriteAsync([.. batch.Skip(repeatedCount)], WritePartAsync, RejectItemAsync)
            .ConfigureAwait(false);

        ValueTask RejectItemAsync(T item, DataException error) => RejectAsync(recordOf(item), error, cancellation);

        async Task WritePartAsync(IReadOnlyList<T> part)
        {
            var origins = part.Select(item => recordOf(item).Origin);
            try
            {
                await write(part).ConfigureAwait(false);
            }
            catch (Exception e) when (e is not DataException)
            {
                _interruptedOrigins = [.. origins];
                throw;
            }

            _doneOrigins.UnionWith(origins);
        }
    }

    /// <summary>Notes that a record is written, or needs no writing.</summary>
    protected void MarkDone(SinkRecord record) => _doneOrigins.Add(record.Origin);

    /// <summary>
    /// Skips a record and counts it as dropped, regardless of <c>errors.tolerance</c>. Use this when one of the sink's
    /// own settings says to skip the record.
    /// </summary>
    protected void Drop(SinkRecord record, string cause)
    {
        Context.ReportDropped($"{record.Origin.Topic}-{record.Origin.Partition}@{record.LogOffset}", cause);
        MarkDone(record);
    }

    /// <inheritdoc cref="ISinkTaskContext.RejectAsync"/>
    protected virtual async ValueTask RejectAsync(
        SinkRecord record, DataException cause, CancellationToken cancellation)
    {
        await Context.RejectAsync(record, cause, cancellation).ConfigureAwait(false);
        MarkDone(record);
    }
}
