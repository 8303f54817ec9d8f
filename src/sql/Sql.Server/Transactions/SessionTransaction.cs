using Milena.Sql.Execution;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Server.Transactions;

/// <summary>The open transaction of a client's session. Nothing reaches the cluster before it commits.</summary>
/// <param name="memory">The session's account.</param>
/// <param name="warn">Sends a warning to the client. Any thread may call it.</param>
internal sealed class SessionTransaction(
    TransactionHost host, MemoryAccount memory, DateTimeOffset start, Action<string> warn) : IDisposable
{
    private readonly List<TopicEnds> _tableReads = [];
    private readonly Dictionary<string, Source> _changedTables = [];
    private long _tableReadBytes;

    public TransactionHost Host => host;

    public WriteLog Writes { get; } = new(memory, host.SpillDirectory);

    public CopiedTables Copies { get; } = new(host.Logs);

    /// <summary>Null unless the isolation level has one, and a statement has run.</summary>
    public Snapshot? Snapshot { get; private set; }

    /// <summary>Null unless the transaction is serializable.</summary>
    public ReadSet? Reads { get; private set; }

    /// <summary>For the statements that change tables, up to which offsets they have at least seen them.</summary>
    public IReadOnlyList<TopicEnds> TableReads => _tableReads;

    /// <summary>The tables of those statements, by their topics.</summary>
    public IReadOnlyDictionary<string, Source> ChangedTables => _changedTables;

    public TransactionMark Mark => new(Writes.Length, _tableReads.Count);

    public void Warn(string message) => warn(message);

    /// <exception cref="Client.ClientException">The cluster does not respond.</exception>
    public async Task TakeSnapshotAsync(Catalog catalog, bool isSerializable, CancellationToken cancellation)
    {
        Snapshot = await Snapshot.TakeAsync(host, catalog, warn, cancellation);
        Reads = isSerializable ? new ReadSet() : null;
    }

    /// <summary>The reader for a statement. It does not see what is written after this call.</summary>
    public ITopicReader OpenReader(bool seesOwnRows = true)
    {
        var writtenLength = seesOwnRows ? Writes.Length : 0;
        return Snapshot is null && writtenLength == 0 ? host.Reader : new TransactionReader(this, writtenLength);
    }

    /// <summary>Begins a statement whose writes depend on a table's rows. Call it before they are read.</summary>
    /// <exception cref="Client.ClientException">The cluster does not respond, or the topic is missing.</exception>
    public async Task<TableChanges> BeginChangesAsync(Source table, CancellationToken cancellation)
    {
        var ends = Snapshot is null
            ? await host.Logs.FetchEndsAsync(table.Topic, isStable: true, cancellation)
            : await Snapshot.GetEndsAsync(table.Topic, cancellation);
        var view = await host.Logs.GetViewAsync(ends, cancellation);
        _changedTables[table.Topic] = table;
        return new TableChanges(this, table, view, AddTableRead(ends));
    }

    /// <inheritdoc cref="WriteLog.Append"/>
    public void Add(PendingRecord record)
    {
        // All records of a key follow its first claim, so that they go to one partition and stay in order.
        if (record.Key is not null && FindClaim(record.Topic, record.Key) is { } claim)
        {
            record = record with { Claim = claim };
        }

        Writes.Append(record);
    }

    /// <returns>Null unless the transaction has written the key after reading it.</returns>
    public RowClaim? FindClaim(string topic, byte[] key) =>
        _changedTables.TryGetValue(topic, out var table) ? Writes.FindLatest(table, key, Writes.Length)?.Claim : null;

    public StoredRecord ToStoredRecord(PendingRecord record) => record.ToStoredRecord(start.ToUnixTimeMilliseconds());

    public void RollBackTo(TransactionMark mark)
    {
        Writes.Truncate(mark.WrittenLength);
        _tableReads.RemoveRange(mark.TableReadCount, _tableReads.Count - mark.TableReadCount);
    }

    /// <summary>Checks that no written topic has lost or got a table of PostgreSQL's dialect, or a view.</summary>
    /// <remarks>The rows would vanish with a dropped table, or evade the constraints of a new one.</remarks>
    /// <exception cref="SqlException">Another session has dropped or created such a relation.</exception>
    public void CheckTopicOwners(Catalog catalog)
    {
        foreach (var topic in Writes.Topics)
        {
            var hadOwner = _changedTables.GetValueOrDefault(topic) is { HasExclusiveTopic: true };
            var hasOwner = catalog.Sources.Values.Any(source => source.Topic == topic && source.HasExclusiveTopic);
            if (hadOwner != hasOwner)
            {
                throw Catalog.CreateConflictError($"The table of the topic {topic}");
            }
        }
    }

    /// <inheritdoc cref="Commit.RunAsync"/>
    public Task CommitAsync(CancellationToken cancellation) =>
        Writes.Length == 0 ? Task.CompletedTask : new Commit(this).RunAsync(cancellation);

    public void Dispose()
    {
        Writes.Dispose();
        memory.Add(-_tableReadBytes);
        _tableReadBytes = 0;
    }

    /// <returns>The index in <see cref="TableReads"/>.</returns>
    private int AddTableRead(TopicEnds ends)
    {
        var last = _tableReads.FindLastIndex(read => read.Topic == ends.Topic);
        if (last >= 0 && _tableReads[last].Id == ends.Id && _tableReads[last].Offsets.SequenceEqual(ends.Offsets))
        {
            return last;
        }

        var bytes = (2 * Sizes.Entry) + (sizeof(long) * ends.Offsets.LongLength);
        memory.Add(bytes);
        _tableReadBytes += bytes;
        _tableReads.Add(ends);
        return _tableReads.Count - 1;
    }
}

/// <summary>How far a transaction had come, as at a savepoint.</summary>
internal readonly record struct TransactionMark(long WrittenLength, int TableReadCount);
