using System.Globalization;
using System.Net;
using System.Text;

namespace Milena.Connectors.ClickHouse;

/// <summary>Divides rows into <c>INSERT</c> statements, sends them, and classifies their errors.</summary>
internal sealed class RowInserter(ClickHouseServer server, TableCatalog tables)
{
    private const string OmittedDefaults = "input_format_defaults_for_omitted_fields";

    /// <summary>Whether the tables were read again since the last batch that was written.</summary>
    private bool _hasRefreshedTables;

    /// <summary>
    /// The last materialized view error, with the suspect views' definitions at that time. Null if no view has failed.
    /// </summary>
    private (RetriableException Error, List<MaterializedView> Views)? _failedView;

    /// <summary>Until a suspect view changes, an insert would fail again, yet duplicate its rows each time.</summary>
    public async Task ThrowIfViewStillFailsAsync(CancellationToken cancellation)
    {
        if (_failedView is { } failed)
        {
            var currentViews = await tables.ReadViewsAsync(cancellation);
            var areUnchanged = failed.Views.TrueForAll(currentViews.Contains);
            if (areUnchanged)
            {
                throw failed.Error;
            }
        }

        _failedView = null;
    }

    /// <summary>Divides the rows of one table into statements of one block each.</summary>
    /// <param name="keepsOrder">Whether the rows must stay in order even if the table does not need it.</param>
    public async Task<IEnumerable<Row[]>> SplitIntoBlocksAsync(
        List<Row> rows, bool keepsOrder, CancellationToken cancellation)
    {
        // Limit each statement to one block. The server writes blocks one at a time, so a bad row in a later block
        // would fail the statement after earlier rows had been written.
        var blockSize = await server.FindSettingAsync("max_insert_block_size", cancellation);
        if (!int.TryParse(blockSize, CultureInfo.InvariantCulture, out var maxRows) || maxRows <= 0)
        {
            maxRows = int.MaxValue;
        }

        var statements = await SplitByColumnsAsync(rows, keepsOrder, cancellation);
        return statements.SelectMany(statement => statement.Chunk(maxRows));
    }

    public async Task InsertRowsAsync(IReadOnlyList<Row> rows, string settings, CancellationToken cancellation)
    {
        using var statement = new MemoryStream();
        var columns = string.Join(", ", rows.SelectMany(row => row.Columns).Distinct());
        statement.Write(
            Encoding.UTF8.GetBytes($"INSERT INTO {Sql.QuoteName(rows[0].Table)} ({columns}) FORMAT JSONEachRow\n"));
        foreach (var row in rows)
        {
            statement.Write(row.Line);
        }

        try
        {
            await server.SendAsync(statement.GetBuffer().AsMemory(0, (int)statement.Length), settings, cancellation);
        }
        catch (ClickHouseException e) when (e.IsSchemaMismatch && !_hasRefreshedTables)
        {
            _hasRefreshedTables = true;
            tables.ClearCache();
            throw new RetriableException($"The table {rows[0].Table} has changed: {e.Message}", e);
        }
        catch (Exception e)
            when (e is ClickHouseException { IsBatchRejected: true }
                or ProxyException { StatusCode: HttpStatusCode.RequestEntityTooLarge })
        {
            throw new BatchRejectedException($"{server.Name} refuses the record: {e.Message}", e);
        }
        catch (ClickHouseException e) when (e.IsFromView && !e.IsTemporary)
        {
            var (topic, partition, offset) = rows[0].Record.Origin with { Offset = rows[0].Record.LogOffset };
            var error = new RetriableException(
                $"A materialized view has failed on {rows.Count} records from {topic}-{partition}@{offset} on. The table {rows[0].Table} may have "
                + $"them, so bad records cannot be isolated. They are sent again when the view is changed: {e.Message}",
                e);
            var views = await tables.ReadViewsAsync(cancellation);
            var suspectViews = views.Exists(e.IsFrom) ? views.FindAll(e.IsFrom) : views;
            _failedView = (error, suspectViews);
            throw error;
        }
    }

    public void CompleteBatch()
    {
        tables.ForgetMissing();
        _hasRefreshedTables = false;
    }

    private async Task<IEnumerable<IEnumerable<Row>>> SplitByColumnsAsync(
        List<Row> rows, bool keepsOrder, CancellationToken cancellation)
    {
        if (await server.FindSettingAsync(OmittedDefaults, cancellation) == "1"
            || rows.TrueForAll(row => row.HasColumnsOf(rows[0])))
        {
            return [rows];
        }

        // Without input_format_defaults_for_omitted_fields, a column that a row omits would become zero instead of its
        // default. So each statement may contain only rows with the same columns.
        if (!keepsOrder && await tables.KeepsAllRowsAsync(rows[0].Table, cancellation))
        {
            return rows.GroupBy(row => string.Join(',', row.Columns));
        }

        // Row order matters, so group only consecutive rows.
        List<List<Row>> runs = [[]];
        foreach (var row in rows)
        {
            if (runs[^1] is [var first, ..] && !row.HasColumnsOf(first))
            {
                runs.Add([]);
            }

            runs[^1].Add(row);
        }

        return runs;
    }
}
