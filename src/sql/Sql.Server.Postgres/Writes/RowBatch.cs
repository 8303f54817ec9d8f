namespace Milena.Sql.Server.Postgres.Writes;

/// <summary>Collects rows, so that one request to the cluster serves the lookups of many.</summary>
/// <param name="write">Gets each batch, within a memory budget that ends with it.</param>
internal sealed class RowBatch<T>(Func<List<T>, Task> write, CancellationToken cancellation)
{
    private const int MaxRows = 1000;
    private const int MaxBytes = 512 << 10;

    private readonly List<T> _rows = [];
    private long _bytes;

    public Task AddAsync(T row, long bytes)
    {
        _rows.Add(row);
        _bytes += bytes;
        return _rows.Count >= MaxRows || _bytes >= MaxBytes ? FlushAsync() : Task.CompletedTask;
    }

    public async Task FlushAsync()
    {
        if (_rows.Count == 0)
        {
            return;
        }

        using var budget = StatementBudget.Begin(cancellation);
        StatementBudget.Step(_bytes);
        await write(_rows);
        _rows.Clear();
        _bytes = 0;
    }
}
