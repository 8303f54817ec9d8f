using System.Runtime.CompilerServices;

namespace Milena.Connectors.SqlServer;

/// <summary>Merges the change tables into one sequence of records, in the order of commits.</summary>
/// <remarks>
/// The stream polls in rounds. A round reads all change tables up to the last commit that the capture job has copied.
/// The job writes all change tables in one transaction, so no earlier change can appear later. A partly read
/// transaction is reread from its start, and the rows already delivered are dropped.
/// </remarks>
/// <param name="reportTables">Called with the current tables at the start of each round.</param>
internal sealed class ChangeStream(
    ISession session,
    Catalog catalog,
    SqlServerSettings settings,
    Envelope envelope,
    IncrementalSnapshot incremental,
    Position from,
    CaptureWarnings warnings,
    Action<Captures> reportTables)
{
    private volatile Position? _idlePosition;

    /// <summary>The position after the last record that was returned.</summary>
    public Position Position { get; private set; } = from;

    /// <summary>The position after the last round, or null during a round. Safe to read from any thread.</summary>
    public Position? IdlePosition => _idlePosition;

    /// <inheritdoc cref="IChangeSource.IsWithinChange"/>
    public bool IsWithinChange { get; private set; }

    /// <summary>Whether the start position has been validated and streaming has begun.</summary>
    public bool HasBegun { get; private set; }

    public async IAsyncEnumerable<SourceRecord> ReadAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        while (true)
        {
            if (HasBegun && Position.Within is null && incremental.IsDue)
            {
                await foreach (var record in incremental.ContinueAsync(Position.ToOffset(), cancellation))
                {
                    yield return record;
                }
            }

            // Read the end LSN before listing the change tables. A change table created after the listing then has no
            // rows up to that LSN.
            var (end, zone) = await catalog.FindEndAsync(cancellation);
            warnings.CheckJob(end);
            if (HasBegun && end == Position.Commit && Position.Within is null)
            {
                await Task.Delay(settings.PollInterval, cancellation);
                continue;
            }

            var captures = await catalog.ListAsync(cancellation);
            if (await FindGapAsync(catalog, captures, Position, cancellation) is { } gap)
            {
                throw new MissedChangesException(gap);
            }

            reportTables(captures);
            warnings.CheckDroppedTables(captures, Position.Tables);
            await warnings.CheckDefinitionsAsync(catalog, captures, cancellation);
            var streamedTables = ChunkSource.GetStartedInstances(captures).Select(ChunkSource.ToListedTable);
            if (incremental.ForgetTablesExcept(streamedTables))
            {
                // Stores the snapshots' progress before an offset passes the changes of those tables.
                yield return SourceRecord.OfOffset(envelope.Partition, Position.ToOffset());
            }

            HasBegun = true;
            _idlePosition = null;
            Position = Position with { Tables = Coverage.TablesAt(captures, Position.Next) };
            await foreach (var record in ReadRoundAsync(captures, end, zone, cancellation))
            {
                yield return record;
            }
        }
    }

    /// <returns>The reason why resuming from the position would miss changes, or null if there is no gap.</returns>
    public static async Task<string?> FindGapAsync(
        Catalog catalog, Captures captures, Position position, CancellationToken cancellation)
    {
        if (!await catalog.HasCommitAsync(position.Commit, cancellation))
        {
            return $"the server does not know the commit {position.Commit}. Its changes were cleaned up, or the database was restored or replaced";
        }

        return Coverage.FindGap(captures, position);
    }

    /// <summary>
    /// Ends early if the change tables were cleaned up, altered or replaced meanwhile. The next round then checks for a
    /// gap.
    /// </summary>
    private async IAsyncEnumerable<SourceRecord> ReadRoundAsync(
        Captures captures, Lsn end, TimeSpan zone, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var readersToAdvance = new List<ChangeTableReader>();
        foreach (var (instance, first, last) in Coverage.SplitIntoRanges(captures, Position.Next, end))
        {
            var shape = await catalog.DescribeChangesAsync(instance, cancellation);
            readersToAdvance.Add(new ChangeTableReader(session, instance, shape, first, last, settings.BatchRows));
        }

        var heads = new PriorityQueue<(ChangeTableReader Reader, Change Change), ChangePosition>(ChangePosition.Order);
        OpenTransaction? transaction = null;
        while (await TryAdvanceReadersAsync())
        {
            var hasChange = heads.TryDequeue(out var head, out var place);
            var continuesTransaction = hasChange && place.Commit == transaction?.Commit;
            if (transaction is not null && !continuesTransaction)
            {
                var after = new Position(transaction.Commit) { Tables = Position.Tables };
                if (settings.HasTransactions && transaction.Records.End(after.ToOffset()) is { } endMarker)
                {
                    yield return endMarker;
                }

                Position = after;
                transaction = null;
            }

            if (!hasChange)
            {
                Position = new Position(end) { Tables = Coverage.TablesAt(captures, end) };
                _idlePosition = Position;
                yield break;
            }

            transaction ??= new OpenTransaction(settings, envelope, head.Change, zone);
            foreach (var record in DeliverChange(transaction, head.Change))
            {
                yield return record;
            }

            readersToAdvance.Add(head.Reader);
        }

        // Enqueues the next change of each waiting reader. Returns false if the capture instances changed while pages
        // were fetched, because those pages cannot be trusted.
        async ValueTask<bool> TryAdvanceReadersAsync()
        {
            if (readersToAdvance.FindAll(reader => reader.NeedsPage) is { Count: > 0 } needingPage)
            {
                foreach (var reader in needingPage)
                {
                    await reader.FetchAsync(cancellation);
                }

                var current = await catalog.ListAsync(cancellation);
                if (!current.Instances.SequenceEqual(captures.Instances))
                {
                    return false;
                }
            }

            foreach (var reader in readersToAdvance)
            {
                if (reader.TakeNextChange() is { } change)
                {
                    heads.Enqueue((reader, change), change.Place);
                }
            }

            readersToAdvance.Clear();
            return true;
        }
    }

    /// <summary>
    /// Only the last record of a change carries the new offset, so a restart never skips the rest of a change.
    /// </summary>
    private IEnumerable<SourceRecord> DeliverChange(OpenTransaction transaction, Change change)
    {
        // Build the records even if the row was already delivered, so that later records get the correct sequence
        // numbers within the transaction.
        var records = transaction.Add(change, Position.ToOffset());
        if (Position.Within is { } lastDelivered && ChangePosition.Order.Compare(change.Place, lastDelivered) <= 0)
        {
            yield break;
        }

        if (records.Count > 0)
        {
            var isDelete = change.Place.Operation == ChangePosition.Delete;
            var before = isDelete ? change.Values : change.Old;
            var after = isDelete ? null : change.Values;
            incremental.Apply(change.Table, before, after);
        }

        var next = new Position(transaction.Commit)
        {
            Within = change.Place,
            Serial = transaction.Serial,
            Tables = Position.Tables,
        };
        for (var i = 0; i < records.Count; i++)
        {
            IsWithinChange = i < records.Count - 1;
            yield return IsWithinChange ? records[i] : records[i] with { SourceOffset = next.ToOffset() };
        }

        Position = next;
    }
}
