using System.Buffers.Binary;
using System.Text;
using System.Text.Json;
using Milena.Client;
using Milena.Sql.Dialects;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Parsing;
using Milena.Sql.Postgres.Types;
using Milena.Sql.Testing;
using Milena.Sql.Tests.PullQueries;
using Milena.Sql.Views;
using Milena.Streams;

namespace Milena.Sql.Tests.Views;

/// <summary>A row of the streams s and r, or of the table u.</summary>
/// <param name="Id">The table's key. In a stream it only chooses the partition.</param>
internal sealed record InputRow(string Source, int Id, int? K, string? G, long? V, long TimeMs, bool IsDeletion = false)
{
    public string Json => JsonSerializer.Serialize(new { K, G, V, T = TimeMs });
}

/// <summary>
/// Maintains a view over the streams s and r and the table u, and can run the same query as a pull query for
/// comparison. Both results are returned as sorted text rows.
/// </summary>
internal sealed class SimulatedView : IDisposable
{
    private const string Output = "view";

    private readonly TestHost _host = new();
    private readonly Engine _engine;
    private readonly PgContext _context;
    private readonly IDialect _dialect;
    private readonly Select _query;
    private readonly Dictionary<string, int> _partitions;

    /// <param name="partitions">The partition counts of s, r and u.</param>
    public SimulatedView(
        string sql,
        int[] partitions,
        TimeSpan? grace,
        Random random,
        bool isPostgres = true,
        ViewLayout layout = ViewLayout.SingleTask,
        TimeProvider? time = null)
    {
        _engine = new Engine(_host, new Dictionary<string, string>());
        _partitions = new() { ["s"] = partitions[0], ["r"] = partitions[1], ["u"] = partitions[2] };
        const string Columns = "k INT, g STRING, v BIGINT, t TIMESTAMP";
        var statements = $"""
            CREATE STREAM s ({Columns}) WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=1, TIMESTAMP='t');
            CREATE STREAM r ({Columns}) WITH (KAFKA_TOPIC='r', VALUE_FORMAT='JSON', PARTITIONS=1, TIMESTAMP='t');
            CREATE TABLE u (id INT PRIMARY KEY, {Columns}) WITH (KAFKA_TOPIC='u', VALUE_FORMAT='JSON', PARTITIONS=1);
            """;
        _engine.Parse(statements).ToList().ForEach(_engine.Execute);
        _context = PlainSession.Of(_engine.Catalog);
        _dialect = isPostgres ? new PgDialect(_context) : KsqlDialect.Instance;
        _query = isPostgres ? PgParser.ParseSelect(sql) : (Select)_engine.Parse($"{sql};")[0];
        Plan = ViewPlan.Of(
            _query.Expression!,
            FunctionCatalog.Standard.With(_dialect),
            reference => _dialect.FindSource(reference, _engine.Catalog),
            new ViewOptions(topic => _partitions[topic], grace) { Layout = layout });
        var builder = new StreamsBuilder();
        Plan.Build(builder)
            .Map((key, row) => (FormatKey(key?.Values), FormatResult(key?.Values, row)!))
            .To(Output, Serdes.For<string>(), Serdes.For<string>());
        Topology = builder.Build();
        Topology.SingleTask = layout == ViewLayout.SingleTask ? new SingleTask(Output, []) : null;
        Tasks = new SimulatedTasks(Topology, _partitions, random, time);
    }

    public ViewPlan Plan { get; }

    public Topology Topology { get; }

    public SimulatedTasks Tasks { get; }

    public void Write(InputRow row) => Write(row.Source, row.Id, row.IsDeletion ? null : row.Json, row.TimeMs);

    public void Write(string source, int id, string? value, long timeMs, int? partition = null)
    {
        var key = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(key, id);
        var bytes = value is null ? null : Encoding.UTF8.GetBytes(value);
        _host.Write(source, key, bytes, timeMs);
        Tasks.GetOrCreateLog(source, partition ?? id % _partitions[source])
            .Add(new WrittenRecord(source, null, key, bytes, timeMs, []));
    }

    /// <summary>The view's rows once all input is processed.</summary>
    public List<string> ProcessAndGetRows()
    {
        Tasks.RunUntilIdle();
        return GetCommittedRows();
    }

    public List<string> GetCommittedRows()
    {
        var records = Tasks.GetOrCreateLog(Output).AsEnumerable();
        records = Plan.IsTable
            ? records.GroupBy(record => Convert.ToHexString(record.Key!)).Select(same => same.Last())
            : records;
        var rows = records.Where(record => record.Value is not null)
            .Select(record => Encoding.UTF8.GetString(record.Value!));
        return [.. rows.Order(StringComparer.Ordinal)];
    }

    public List<string> RunPullQuery()
    {
        var result = _engine.Ask(_query, _host, _dialect);
        List<Column> columns = [.. result.Columns.Select(column => new Column(column.Name, column.Type))];
        return
        [
            .. result.Rows.ToBlockingEnumerable().Select(row => FormatRow(row, columns)).Order(StringComparer.Ordinal),
        ];
    }

    public void Dispose() => _host.Dispose();

    private string FormatKey(object?[]? key)
    {
        if (key is null)
        {
            return "";
        }

        return Plan.Keys.Count == 0 ? (string)key[0]! : FormatRow(key, Plan.Keys);
    }

    private string? FormatResult(object?[]? key, object?[]? row)
    {
        if (row is null)
        {
            return null;
        }

        var keyValues = key?.Take(Plan.Keys.Count) ?? [];
        return FormatRow([.. keyValues, .. row], [.. Plan.Keys, .. Plan.Values]);
    }

    private string FormatRow(object?[] row, IReadOnlyList<Column> columns) =>
        string.Join(
            '|',
            row.Select((value, index) => value is null ? "null" : PgText.Format(value, columns[index].Type, _context)));
}
