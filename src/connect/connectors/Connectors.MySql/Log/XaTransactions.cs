using System.Runtime.CompilerServices;

namespace Milena.Connectors.MySql;

/// <summary>
/// Delays the changes of an XA transaction until it commits, because the binlog records them when it is prepared. The
/// changes of a transaction that is rolled back are dropped.
/// </summary>
/// <remarks>
/// Offsets do not record prepared transactions. If a transaction was prepared before the stored offset, the binlog is
/// searched for it when its commit arrives.
/// </remarks>
internal sealed class XaTransactions(Server server, Session session)
{
    /// <summary>
    /// The total buffer size for prepared transactions. A transaction that does not fit is reread from the binlog when
    /// it commits.
    /// </summary>
    private const int MaxBufferedBytes = 8 << 20;

    private readonly Dictionary<string, Prepared> _prepared = [];

    public async IAsyncEnumerable<LogEvent> ResolveAsync(
        IAsyncEnumerable<LogEvent> events, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var tracker = new Tracker(_prepared, MaxBufferedBytes);
        await foreach (var logEvent in events.WithCancellation(cancellation))
        {
            var isHeldBack = tracker.Track(logEvent, out var committedXid);
            if (committedXid is not null)
            {
                var prepared = _prepared.GetValueOrDefault(committedXid)
                    ?? await FindPrepareInLogAsync(committedXid, logEvent.End, cancellation);
                _prepared.Remove(committedXid);
                await foreach (var change in prepared.Events?.ToAsyncEnumerable()
                    ?? RereadPreparedEventsAsync(prepared.Start, cancellation))
                {
                    yield return change;
                }
            }

            if (!isHeldBack)
            {
                yield return logEvent;
            }
        }
    }

    private async IAsyncEnumerable<LogEvent> RereadPreparedEventsAsync(
        BinlogPosition start, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var eventsAfterGtid = LogReader.ReadAsync(server, start, gtids: null, serverId: 0, cancellation)
            .SkipWhile(logEvent => !logEvent.IsGtid)
            .Skip(1);
        await foreach (var logEvent in eventsAfterGtid)
        {
            if (logEvent.Type == EventType.XaPrepare)
            {
                yield break;
            }

            yield return logEvent;
        }

        throw new IOException($"The server has stopped sending the XA transaction at {start}.");
    }

    /// <summary>
    /// Searches the binlog files, newest first. Other prepared transactions found on the way are remembered, so their
    /// commits need no search.
    /// </summary>
    private async Task<Prepared> FindPrepareInLogAsync(
        string xid, BinlogPosition commit, CancellationToken cancellation)
    {
        var files = await session.QueryAsync("SHOW BINARY LOGS", cancellation);
        // The first event of a binlog file is at position 4.
        var fileStarts = files.Select(row => new BinlogPosition(row[0]!, 4)).Where(start => start.IsBefore(commit));
        foreach (var start in fileStarts.Reverse())
        {
            var open = new Dictionary<string, Prepared>();
            var tracker = new Tracker(open, maxBytes: 0);
            var events = LogReader.ReadAsync(server, start, gtids: null, serverId: 0, cancellation)
                .TakeWhile(logEvent => logEvent.End.File == start.File && logEvent.End.IsBefore(commit));
            await foreach (var logEvent in events)
            {
                tracker.Track(logEvent, out var committedXid);
                open.Remove(committedXid ?? "");
            }

            foreach (var (other, prepared) in open)
            {
                _prepared.TryAdd(other, prepared);
            }

            if (_prepared.TryGetValue(xid, out var found))
            {
                return found;
            }
        }

        throw new MissedChangesException(
            $"the XA transaction {xid} commits before {commit}, and the server has purged the log with its changes");
    }

    private sealed class Prepared(BinlogPosition start)
    {
        public BinlogPosition Start => start;

        /// <summary>The transaction's events, or null if they did not fit in the buffer.</summary>
        public List<LogEvent>? Events { get; set; } = [];

        public long Bytes { get; set; }
    }

    /// <summary>Follows a sequence of events, and keeps a table of the transactions that are prepared.</summary>
    private sealed class Tracker(Dictionary<string, Prepared> prepared, int maxBytes)
    {
        private BinlogPosition _start;
        private Prepared? _openTransaction;
        private string _xid = "";
        private long _freeBytes;

        /// <param name="committedXid">
        /// The transaction that this event commits. The caller removes it from the table.
        /// </param>
        /// <returns>Whether the event is part of a prepare.</returns>
        public bool Track(LogEvent logEvent, out string? committedXid)
        {
            var statement = logEvent.IsStatement ? Statement.Read(logEvent) : null;
            committedXid = statement?.Kind == StatementKind.CommitXa ? statement.Xid : null;
            if (logEvent.IsGtid)
            {
                _start = logEvent.End with { Position = logEvent.Start };
                _openTransaction = logEvent.HasMariaDbFlag(MariaDbGtidFlags.PreparedXa) ? BeginTransaction() : null;
                return false;
            }

            if (logEvent.Type == EventType.XaPrepare && _openTransaction is not null)
            {
                prepared[_xid] = _openTransaction;
                _openTransaction = null;
                // The first byte marks MySQL's XA COMMIT ... ONE PHASE.
                committedXid = logEvent.Body.Span[0] == 1 ? _xid : null;
                return false;
            }

            switch (statement?.Kind)
            {
                case StatementKind.BeginXa:
                    _openTransaction = BeginTransaction();
                    break;
                case StatementKind.EndXa:
                    _xid = statement.Xid;
                    break;
                case StatementKind.RollbackXa:
                    prepared.Remove(statement.Xid);
                    break;
            }

            if (_openTransaction is not null)
            {
                _openTransaction.Bytes += logEvent.Body.Length;
                if (_openTransaction.Bytes > _freeBytes)
                {
                    _openTransaction.Events = null;
                }

                _openTransaction.Events?.Add(logEvent);
            }

            return _openTransaction is not null;
        }

        private Prepared BeginTransaction()
        {
            _freeBytes = maxBytes - prepared.Values.Where(other => other.Events is not null).Sum(other => other.Bytes);
            return new Prepared(_start);
        }
    }
}
