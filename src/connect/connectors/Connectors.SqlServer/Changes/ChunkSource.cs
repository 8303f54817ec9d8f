using System.Runtime.CompilerServices;
using Microsoft.Data.SqlClient;
using Milena.Connect.Common;

namespace Milena.Connectors.SqlServer;

/// <summary>Lists SQL Server tables and reads their chunks for incremental snapshots.</summary>
/// <remarks>
/// The capture job copies only what is committed, so a query sees all delivered changes. The high watermark is the last
/// commit that the job has copied. Because the job lags, a snapshot row may already reflect a change that is delivered
/// after it, just as in the initial snapshot.
/// </remarks>
/// <param name="delivered">The last commit whose changes were delivered.</param>
internal sealed class ChunkSource(OpenSession open, SqlServerSettings settings, Envelope envelope, Func<Lsn> delivered)
    : IChunkSource, IAsyncDisposable
{
    private const int LockTimeoutError = 1222;

    /// <summary>
    /// Cached key orders by change table and version, so that a listing describes only new or altered tables.
    /// </summary>
    private Dictionary<(int Id, string Version), string?> _keyOrders = [];
    private ISession? _session;

    public TimeSpan ListInterval => TimeSpan.FromSeconds(Math.Clamp(settings.PollInterval.TotalSeconds * 60, 1, 60));

    /// <summary>The newest change table of each table for which the capture job has begun.</summary>
    public static IEnumerable<CaptureInstance> GetStartedInstances(Captures captures) =>
        captures.Instances.Where(instance => instance.Start is not null)
            .GroupBy(instance => instance.Table.Id, (_, ofTable) => ofTable.Last());

    public static ListedTable ToListedTable(CaptureInstance instance) =>
        new(instance.Table.Schema, instance.Table.Name, $"{instance.Table.Id}");

    public async Task<IReadOnlyList<ListedTable>> ListAsync(CancellationToken cancellation)
    {
        try
        {
            await using var session = await open(settings.Connection, cancellation);
            return await ListAsync(new Catalog(session, settings), cancellation);
        }
        catch (Exception e) when (e is SqlException or RetriableException)
        {
            throw CreateDelayedException(e);
        }
    }

    public async Task<IReadOnlyList<ListedTable>> ListAsync(Catalog catalog, CancellationToken cancellation)
    {
        var tables = new List<ListedTable>();
        var orders = new Dictionary<(int, string), string?>();
        foreach (var instance in GetStartedInstances(await catalog.ListAsync(cancellation)))
        {
            if (!_keyOrders.TryGetValue((instance.Id, instance.Version), out var order))
            {
                order = FindKeyOrder(await catalog.DescribeAsync(instance, isSnapshot: true, cancellation));
            }

            orders[(instance.Id, instance.Version)] = order;
            tables.Add(ToListedTable(instance) with { KeyOrder = order });
        }

        _keyOrders = orders;
        return tables;
    }

    public async IAsyncEnumerable<SnapshotRow> ReadAsync(
        ChunkQuery query, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await using var rows = ReadRowsAsync(query, cancellation).GetAsyncEnumerator(cancellation);
        while (await MoveNextOrDelayAsync(rows))
        {
            yield return rows.Current;
        }
    }

    public async Task<Func<bool>> FindHighWatermarkAsync(CancellationToken cancellation)
    {
        var (end, _) = await new Catalog(await GetOrOpenSessionAsync(cancellation), settings)
            .FindEndAsync(cancellation);
        return () => end <= delivered();
    }

    public Struct SourceOf(CapturedTable table) =>
        new Origin(IncrementalSnapshot.Mark, Envelope.NowUs, delivered()).ToSource(envelope, settings, table);

    public async ValueTask DisposeAsync()
    {
        if (_session is { } session)
        {
            _session = null;
            await session.DisposeAsync();
        }
    }

    private async Task<ISession> GetOrOpenSessionAsync(CancellationToken cancellation)
    {
        if (_session is null)
        {
            _session = await open(settings.Connection, cancellation);
            // Locks time out quickly, because streaming pauses during a query, and a writer may hold its locks for
            // long.
            await _session.ReadAsync("SET LOCK_TIMEOUT 2000", [], cancellation).CountAsync(cancellation);
            await _session.ReadAsync($"SET TRANSACTION ISOLATION LEVEL {settings.Isolation}", [], cancellation)
                .CountAsync(cancellation);
        }

        return _session;
    }

    private async IAsyncEnumerable<SnapshotRow> ReadRowsAsync(
        ChunkQuery query, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var session = await GetOrOpenSessionAsync(cancellation);
        var catalog = new Catalog(session, settings);
        var captures = await catalog.ListAsync(cancellation);
        var wanted = query.Table with { KeyOrder = null };
        var instance = GetStartedInstances(captures).FirstOrDefault(candidate => ToListedTable(candidate) == wanted)
            ?? throw new SnapshotDelayedException("the table is not captured any more");
        var shape = await catalog.DescribeAsync(instance, isSnapshot: true, cancellation);
        if (FindKeyOrder(shape) != query.Table.KeyOrder)
        {
            throw new SnapshotDelayedException("the table has just been altered");
        }

        var parameters = new List<(string, object)>();
        var statement = shape.BuildSelectQuery(instance.Table) + BuildRangeClauses(query, shape.Key, parameters);
        await foreach (var values in session.ReadAsync(statement, parameters, cancellation))
        {
            yield return new SnapshotRow(shape.GetTableFor(values), values);
        }
    }

    private static string BuildRangeClauses(
        ChunkQuery query, IReadOnlyList<Column> key, List<(string, object)> parameters)
    {
        if (query.MaxRows is not { } count)
        {
            return "";
        }

        var names = key.Select(column => $"c.{Session.Quote(column.Name)}").ToList();
        string?[] bounds = [BuildKeyBound(query.After, ">", ">"), BuildKeyBound(query.UpTo, "<", "<=")];
        var conditions = bounds.OfType<string>().DefaultIfEmpty("1 = 1");
        parameters.Add(("@rows", count));
        var order = string.Join(", ", names.Select(name => query.IsDescending ? $"{name} DESC" : name));
        return $" WHERE {string.Join(" AND ", conditions)} ORDER BY {order} OFFSET 0 ROWS FETCH NEXT @rows ROWS ONLY";

        // Transact-SQL has no tuple comparison. The expanded condition starts with a range on the first column, so that
        // it can use an index seek.
        string? BuildKeyBound(string?[]? values, string strictOperator, string lastOperator)
        {
            if (values is null)
            {
                return null;
            }

            string? condition = null;
            for (var i = values.Length - 1; i >= 0; i--)
            {
                var parameter = $"@key{parameters.Count}";
                var value = FindCastExpression(key[i].Type, parameter);
                parameters.Add((parameter, values[i]!));
                if (condition is null)
                {
                    condition = $"{names[i]} {lastOperator} {value}";
                }
                else
                {
                    condition = $"{names[i]} {strictOperator}= {value} AND ({names[i]} {strictOperator} {value} OR {condition})";
                }
            }

            return condition;
        }
    }

    /// <summary>Returns the SQL expression that converts a string parameter to the given type.</summary>
    /// <returns>
    /// Null if comparing with a string parameter might not match the column's sort order. For example, comparing a
    /// varchar with a Unicode string changes the order.
    /// </returns>
    private static string? FindCastExpression(ServerType type, string parameter) => type.Name switch
    {
        "bit" or "tinyint" or "smallint" or "int" or "bigint" => $"CAST({parameter} AS {type.Name})",
        "decimal" or "numeric" => $"CAST({parameter} AS {type.Name}({type.Precision}, {type.Scale}))",
        "nchar" or "nvarchar" or "uniqueidentifier" or "date" or "datetime2" => parameter,
        _ => null,
    };

    private static string? FindKeyOrder(TableShape shape)
    {
        if (shape.Key.Count == 0 || shape.Key.Any(column => FindCastExpression(column.Type, "") is null))
        {
            return null;
        }

        return string.Join(',', shape.Key.Select(column => $"{column.Name} {column.Type.Name} {column.Type.Scale}"));
    }

    private async ValueTask<bool> MoveNextOrDelayAsync(IAsyncEnumerator<SnapshotRow> rows)
    {
        try
        {
            return await rows.MoveNextAsync();
        }
        catch (Exception e) when (e is SqlException or RetriableException)
        {
            await DisposeAsync();
            throw CreateDelayedException(e);
        }
    }

    private static SnapshotDelayedException CreateDelayedException(Exception error) =>
        new(error.Message.TrimEnd('.'), error)
        {
            NeedsUser = error is SqlException { Number: not (LockTimeoutError or SqlServerErrors.InvalidObjectName) }
                && !SqlExceptions.IsTransient(error)
        };
}
