using Milena.Sql.Server.Transactions;

namespace Milena.Sql.Server.Postgres.Writes;

/// <summary>Adds the rows of an INSERT or COPY to the transaction.</summary>
internal sealed class RowInserter
{
    private readonly WriteContext _context;
    private readonly RowEncoder _encoder;
    private readonly OnConflict? _onConflict;
    private readonly AffectedRows _affected;
    private readonly RowBatch<EncodedRow> _batch;

    /// <summary>Null if a row is written whether or not its key has one.</summary>
    private readonly UniqueKeyWriter? _table;

    private RowInserter(
        WriteContext context, RowEncoder encoder, OnConflict? onConflict, AffectedRows affected, UniqueKeyWriter? table)
    {
        _context = context;
        _encoder = encoder;
        _onConflict = onConflict;
        _affected = affected;
        _table = table;
        _batch = new RowBatch<EncodedRow>(WriteBatchAsync, context.Cancellation);
    }

    public static async Task<RowInserter> BeginAsync(
        WriteContext context, RowEncoder encoder, OnConflict? onConflict, AffectedRows affected)
    {
        var checksKeys = onConflict is not null || encoder.Sink is { IsTable: true, RejectsDuplicateKeys: true };
        var table = checksKeys ? await UniqueKeyWriter.BeginAsync(context, encoder) : null;
        return new RowInserter(context, encoder, onConflict, affected, table);
    }

    public async Task AddAsync(GivenRow given)
    {
        EncodedRow row = null!;
        await _encoder.RunAsync(() => row = _encoder.Encode(given), _context.Cancellation);
        if (_table is not null)
        {
            await _batch.AddAsync(row, Sizes.Of(row.Values) + (row.Value?.Length ?? 0));
            return;
        }

        _context.Transaction.Add(new PendingRecord(_encoder.Sink.Topic, row.Key, row.Value)
        {
            TimestampMs = row.TimestampMs,
            IsInsertedRow = _encoder.Sink.IsTable,
        });
        _affected.Add(row.Values);
    }

    public async Task CompleteAsync()
    {
        if (_table is not null)
        {
            await _batch.FlushAsync();
            await _table.CompleteAsync();
        }
    }

    private async Task WriteBatchAsync(List<EncodedRow> rows)
    {
        var table = _table!;

        // A random key has no row, and looking for one would copy the whole table.
        if (!_encoder.HasGeneratedKey)
        {
            await table.Changes.LoadAsync(rows.Select(row => row.Key!), _context.Cancellation);
        }

        if (_onConflict is not null)
        {
            await _onConflict.WriteAsync(rows, table, _affected);
            return;
        }

        foreach (var row in rows)
        {
            table.Insert(row);
            _affected.Add(row.Values);
        }
    }
}
