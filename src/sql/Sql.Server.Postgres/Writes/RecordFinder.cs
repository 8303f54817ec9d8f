using Milena.Sql.PullQueries;
using Milena.Sql.Server.Transactions;

namespace Milena.Sql.Server.Postgres.Writes;

/// <summary>Finds the records behind the rows that a query has matched, each once.</summary>
internal sealed class RecordFinder
{
    private readonly WriteContext _context;
    private readonly RowEncoder _encoder;
    private readonly TableChanges _changes;
    private readonly Action<StoredRecord, object?[]> _found;
    private readonly RowBatch<Match> _batch;

    /// <summary>The statement's budget, which outlasts those of its batches.</summary>
    private readonly StatementBudget? _budget = StatementBudget.Current;

    /// <summary>The rows whose keys a producer has encoded in another way, so that no lookup finds them.</summary>
    private readonly Dictionary<(int Partition, long Offset), object?[]> _unfound = [];

    /// <param name="found">Gets each record with its row, and writes the record's key.</param>
    public RecordFinder(
        WriteContext context, RowEncoder encoder, TableChanges changes, Action<StoredRecord, object?[]> found)
    {
        _context = context;
        _encoder = encoder;
        _changes = changes;
        _found = found;
        _batch = new RowBatch<Match>(LookUpAsync, context.Cancellation);
    }

    /// <param name="row">It begins with the table's keys.</param>
    /// <exception cref="SqlException">Another client has changed a row since the query read it.</exception>
    public Task AddAsync(object?[] row, int partition, long offset) =>
        _batch.AddAsync(new Match(row, (partition, offset)), Sizes.Of(row));

    /// <inheritdoc cref="AddAsync" path="/exception"/>
    public async Task CompleteAsync()
    {
        await _batch.FlushAsync();
        if (_unfound.Count == 0)
        {
            return;
        }

        await foreach (var record in _context.Reader.ReadAsync(_encoder.Sink, key: null, _context.Cancellation))
        {
            if (_unfound.Remove((record.Partition, record.Offset), out var row)
                && !_changes.IsWrittenByStatement(record.Key!))
            {
                await _encoder.RunAsync(() => _found(record, row), _context.Cancellation);
            }
        }

        if (_unfound.Count > 0)
        {
            throw Conflict.CreateError(_encoder.Sink.Topic);
        }
    }

    private async Task LookUpAsync(List<Match> matches)
    {
        var keys = new List<byte[]>();
        await _encoder.RunAsync(
            () => keys.AddRange(matches.Select(match => _encoder.EncodeKey(match.Row) ?? [])), _context.Cancellation);
        await _changes.LoadAsync(keys, _context.Cancellation);
        await _encoder.RunAsync(
            () =>
            {
                foreach (var (match, key) in matches.Zip(keys))
                {
                    Resolve(match, key);
                }
            },
            _context.Cancellation);
    }

    private void Resolve(Match match, byte[] key)
    {
        var record = _changes.FindAtStart(key);
        if (record is { } same && (same.Partition, same.Offset) == match.Place)
        {
            // A join may match a row several times.
            if (!_changes.IsWrittenByStatement(key))
            {
                _found(same, match.Row);
            }
        }
        else if (record is { } other && _changes.IsConcurrent(other))
        {
            throw Conflict.CreateError(_encoder.Sink.Topic);
        }
        else if (_unfound.TryAdd(match.Place, match.Row))
        {
            _budget?.Add(Sizes.Entry + Sizes.Of(match.Row));
        }
    }

    private sealed record Match(object?[] Row, (int Partition, long Offset) Place);
}
