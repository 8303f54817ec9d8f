using System.Diagnostics;
using System.Text.Json;
using System.Text.RegularExpressions;
using Milena.Client.Sql;

namespace Milena.Operations.Sql;

/// <summary>The output of a statement so far.</summary>
/// <param name="Columns">Empty until they are known, and for statements without rows.</param>
/// <param name="Rows">
/// The rows that are kept: the newest first for a push query or PRINT, otherwise the first rows. SQL's NULL is null.
/// </param>
/// <param name="Count">How many rows came.</param>
/// <param name="IsCut">Whether there are more rows than were read.</param>
/// <param name="Message">The server's message, for statements without rows.</param>
public sealed record StatementOutput(
    IReadOnlyList<SqlColumn> Columns,
    IReadOnlyList<IReadOnlyList<string?>> Rows,
    long Count,
    bool IsCut,
    bool IsRunning,
    TimeSpan Elapsed,
    string? Message,
    Exception? Failure)
{
    /// <summary>How many records a query has dropped, and the last cause; null for none.</summary>
    public string? Warning { get; init; }
}

/// <summary>Runs a statement, and keeps a bounded part of what it gives.</summary>
public sealed partial class StatementRun(SqlClient sql, string statement)
{
    public const int MaxRows = 1000;

    /// <summary>Longer values are cut, and end with an ellipsis.</summary>
    public const int MaxValueLength = 4000;

    /// <summary>The limit for all kept rows together.</summary>
    private const int MaxCharacters = 8 << 20;

    private readonly Lock _lock = new();
    private readonly LinkedList<IReadOnlyList<string?>> _rows = new();
    private readonly Stopwatch _time = Stopwatch.StartNew();
    private IReadOnlyList<SqlColumn> _columns = [];
    private Exception? _failure;
    private string? _message;
    private volatile string? _warning;
    private long _characters;
    private long _count;
    private bool _isCut;
    private volatile bool _isComplete;

    public string Statement => statement;

    /// <summary>True for a push query or PRINT, which runs until it is stopped or reaches its limit.</summary>
    public bool IsPushQuery { get; } = EmitsChanges().IsMatch(statement) || Prints().IsMatch(statement);

    /// <summary>The server's responses, once a statement without rows has ended.</summary>
    internal IReadOnlyList<SqlResult> Results { get; private set; } = [];

    /// <summary>The output so far. Can be read while the statement runs.</summary>
    public StatementOutput Output
    {
        get
        {
            lock (_lock)
            {
                return new StatementOutput(
                    _columns, [.. _rows], _count, _isCut, _time.IsRunning, _time.Elapsed, _message, _failure)
                {
                    Warning = _warning,
                };
            }
        }
    }

    /// <summary>
    /// Returns at the end of the statement, or when it was cancelled. A failure is part of the output.
    /// </summary>
    /// <returns>Whether the following statements may run.</returns>
    public async Task<bool> RunAsync(CancellationToken cancellation)
    {
        try
        {
            if (IsQuery)
            {
                await RunQueryAsync(cancellation);
            }
            else if (Prints().IsMatch(statement))
            {
                await RunPrintAsync(cancellation);
            }
            else
            {
                await RunCommandAsync(cancellation);
            }

            _isComplete = true;
            return true;
        }
        catch (Exception) when (cancellation.IsCancellationRequested)
        {
            return false;
        }
        catch (Exception e)
            when (e is SqlClientException or HttpRequestException or IOException or OperationCanceledException
                or JsonException)
        {
            lock (_lock)
            {
                _failure = e;
            }

            return false;
        }
        finally
        {
            lock (_lock)
            {
                _time.Stop();
            }
        }
    }

    /// <summary>
    /// Writes the kept rows, the oldest first. A pull query whose rows or values were not all kept runs again.
    /// </summary>
    /// <exception cref="SqlClientException">The query fails when it runs again.</exception>
    public async Task<ResultFile> ExportAsync(Stream destination, ResultFormat format, CancellationToken cancellation)
    {
        var isComplete = _isComplete;
        var output = Output;
        var isPullQuery = !IsPushQuery && IsQuery;
        if (isPullQuery && IsTruncated(output))
        {
            return await ExportAllAsync(destination, format, cancellation);
        }

        var file = new ResultFile(destination, format, output.Columns);
        var oldestFirst = IsPushQuery ? output.Rows.Reverse() : output.Rows;
        foreach (var row in oldestFirst)
        {
            file.TryAdd(row, MaxValueLength);
        }

        file.End(lacksRows: !isComplete || output.IsCut || output.Rows.Count < output.Count);
        return file;
    }

    private static bool IsTruncated(StatementOutput output) =>
        output.IsCut || output.Rows.Any(row => row.Any(value => value?.Length > MaxValueLength));

    private async Task<ResultFile> ExportAllAsync(
        Stream destination, ResultFormat format, CancellationToken cancellation)
    {
        await using var query = await sql.OpenQueryAsync(statement, cancellation);
        var file = new ResultFile(destination, format, query.Columns);
        await foreach (var row in query.WithCancellation(cancellation))
        {
            if (!file.TryAdd(FormatValues(row, query.Columns.Count)))
            {
                break;
            }
        }

        file.End(lacksRows: false);
        return file;
    }

    /// <summary>Arrays stay JSON, so that an item with a comma stays one item.</summary>
    private static string?[] FormatValues(SqlRow row, int count) =>
    [
        .. Enumerable.Range(0, count).Select(index => row[index])
            .Select(value => value.ValueKind == JsonValueKind.Array ? value.GetRawText() : SqlResponses.TextOf(value)),
    ];

    private async Task RunQueryAsync(CancellationToken cancellation)
    {
        await using var query = await sql.OpenQueryAsync(statement, cancellation);
        query.Warned += warning => _warning = warning;
        lock (_lock)
        {
            _message = query.Notice;
        }

        SetColumns(query.Columns);
        await foreach (var row in query.WithCancellation(cancellation))
        {
            if (!TryAddRow(FormatValues(row, query.Columns.Count)))
            {
                return;
            }
        }
    }

    private async Task RunPrintAsync(CancellationToken cancellation)
    {
        SetColumns([new SqlColumn("Record", "STRING")]);
        await foreach (var line in sql.PrintAsync(statement, cancellation))
        {
            TryAddRow([line]);
        }
    }

    private async Task RunCommandAsync(CancellationToken cancellation)
    {
        try
        {
            Results = await sql.ExecuteAsync(statement, cancellation);
        }
        catch (SqlClientException e) when (sql.IsRefusedForItsRows(e))
        {
            await RunQueryAsync(cancellation);
        }

        foreach (var result in Results)
        {
            if (SqlResponses.TableOf(result) is { } table)
            {
                SetColumns(table.Columns);
                foreach (var row in table.Rows)
                {
                    TryAddRow(row);
                }
            }

            lock (_lock)
            {
                _message = SqlResponses.MessageOf(result);
            }
        }
    }

    private void SetColumns(IReadOnlyList<SqlColumn> columns)
    {
        lock (_lock)
        {
            _columns = columns;
        }
    }

    /// <returns>False when no further row is kept.</returns>
    private bool TryAddRow(IReadOnlyList<string?> values)
    {
        IReadOnlyList<string?> row = [.. values.Select(TruncateValue)];
        lock (_lock)
        {
            if (!IsPushQuery && IsFull)
            {
                _isCut = true;
                return false;
            }

            _count++;
            _characters += CountCharacters(row);
            if (!IsPushQuery)
            {
                _rows.AddLast(row);
                return true;
            }

            while (IsFull && _rows.Last is { } oldest)
            {
                _characters -= CountCharacters(oldest.Value);
                _rows.RemoveLast();
            }

            _rows.AddFirst(row);
            return true;
        }
    }

    private bool IsQuery => QueryTexts.IsQuery(statement, sql.Dialect);

    private bool IsFull => _rows.Count >= MaxRows || _characters > MaxCharacters;

    private static long CountCharacters(IReadOnlyList<string?> row) => row.Sum(value => value?.Length ?? 0);

    private static string? TruncateValue(string? value) =>
        value is { Length: > MaxValueLength } ? $"{Records.Texts.Cut(value, MaxValueLength)}…" : value;

    [GeneratedRegex(@"^\s*PRINT\b", RegexOptions.IgnoreCase)]
    private static partial Regex Prints();

    [GeneratedRegex(@"\bEMIT\s+CHANGES\b", RegexOptions.IgnoreCase)]
    private static partial Regex EmitsChanges();
}
