using System.Collections.Concurrent;
using System.Globalization;
using Milena.Sql.Modules;

namespace Milena.Data.Integration.Tests.RoundTrips.Ways;

/// <summary>SQL over HTTP, on a stream that is declared for the cell's topic.</summary>
internal abstract class SqlWay(TestNode node) : Way(node)
{
    private static readonly ConcurrentDictionary<(TestNode, Cell), bool> Declared = [];

    // SQL can read narrow numbers, enums and unions, but would write them as other types.
    public override bool Writes(Cell cell) =>
        cell.Shape.Leaf.Kind is not (Kind.Int8 or Kind.Int16 or Kind.Float or Kind.Enum or Kind.Union);

    /// <summary>As in ksqlDB, the time 24:00 cannot be given as text, so it is passed as a number.</summary>
    public override object Taken(Cell cell, Shape leaf, object value) =>
        leaf.Kind == Kind.Time && value is Samples.MillisecondsPerDay ? value : Spelling.InText(leaf, value);

    public override async Task<object?[]> WriteAsync(Cell cell, IReadOnlyList<Sent> rows)
    {
        await DeclareAsync(cell);
        return await base.WriteAsync(cell, rows);
    }

    protected async Task DeclareAsync(Cell cell)
    {
        if (Declared.TryAdd((Node, cell), true))
        {
            var format = cell.Format switch
            {
                Format.JsonSchema => "'JSON_SR'",
                Format.Plain => "'KAFKA'",
                Format.Protobuf => "'PROTOBUF', VALUE_PROTOBUF_NULLABLE_REPRESENTATION='OPTIONAL'",
                _ => $"'{cell.Format}'",
            };
            Assert.Null(await ExecuteAsync($"""
                CREATE STREAM {cell.Topic} (K STRING KEY, V {TypeOf(cell.Shape)}{(cell.Format == Format.Plain ? "" : ", Z INT")})
                WITH (KAFKA_TOPIC='{cell.Topic}', VALUE_FORMAT={format});
                """));
        }
    }

    protected async Task<Rejection?> ExecuteAsync(string sql) =>
        Trees.Parse(await PostAsync("ksql", $$"""{"ksql":{{Trees.Json(sql)}}}""")).At("message") is string message
            ? new Rejection(message)
            : null;

    protected Task<string> PostAsync(string path, string body) =>
        Node.PostAsync(Node.Running.AddressOf(SqlModule.Port)!, path, body);

    private static string TypeOf(Shape shape) => shape.Kind switch
    {
        Kind.Int8 or Kind.Int16 or Kind.Int32 => "INT",
        Kind.Int64 => "BIGINT",
        Kind.Float => "DOUBLE",
        Kind.Text or Kind.Enum => "STRING",
        Kind.Union => "STRUCT<`int` INT, `string` STRING>",
        Kind.Optional => TypeOf(shape.Inner!),
        Kind.Array => $"ARRAY<{TypeOf(shape.Inner!)}>",
        Kind.Map => $"MAP<STRING, {TypeOf(shape.Inner!)}>",
        Kind.Struct => $"STRUCT<V {TypeOf(shape.Inner!)}, Z INT>",
        _ => $"{shape}",
    };
}

/// <summary>Rows as JSON: <c>/inserts-stream</c> writes them, and a query reads them.</summary>
internal sealed class SqlRows(TestNode node) : SqlWay(node)
{
    public override bool Reads(Cell cell) => cell.Shape.Kind != Kind.Union || cell.Format == Format.Avro;

    /// <summary>As in ksqlDB, a time is returned without milliseconds, and without seconds if they are 0.</summary>
    public override object Shown(Cell cell, Shape leaf, object value)
    {
        if (leaf.Kind != Kind.Time)
        {
            return Taken(cell, leaf, value);
        }

        var text = (string)Spelling.InText(leaf, value);
        var seconds = (long)value / 1000 % 60;
        return seconds == 0 ? text[.."HH:mm".Length] : text[.."HH:mm:ss".Length];
    }

    public override async Task<object?[]> ReadAsync(Cell cell, IReadOnlyList<Stored> records)
    {
        await DeclareAsync(cell);
        var lines = (await PostAsync("query-stream", $$"""{"sql":"SELECT * FROM {{cell.Topic}};"}"""))
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var rows = lines.Skip(1).Select(Trees.Parse).OfType<List<object?>>().ToDictionary(
            row => (string)row[0]!,
            row => cell.Format == Format.Plain
                ? row[1]
                : new Dictionary<string, object?> { ["V"] = row[1], ["Z"] = row[2] });
        IOException? error = null;
        if (lines.Length == 0)
        {
            error = new IOException("The response is empty.");
        }
        else if (Trees.Parse(lines[^1]).At("message") is string message)
        {
            error = new IOException(message);
        }

        return [.. records.Select(record => rows.GetValueOrDefault(record.Key, (object?)error ?? new Rejection(null)))];
    }

    /// <summary>Each row has a request of its own, because the first row that fails ends a request.</summary>
    protected override async Task<object?> WriteAsync(Cell cell, Sent row)
    {
        var columns = row.Row is Dictionary<string, object?> fields
            ? new(fields)
            : new Dictionary<string, object?> { ["V"] = row.Row };
        columns["K"] = row.Key;
        var response = await PostAsync("inserts-stream", $"{{\"target\":\"{cell.Topic}\"}}\n{Trees.Json(columns)}\n");
        return Trees.Parse(response).At("message") is string message ? new Rejection(message) : null;
    }
}

/// <summary>
/// Writes with <c>INSERT … VALUES</c>. One format suffices, because only the parsing of literals differs from
/// <see cref="SqlRows"/>.
/// </summary>
internal sealed class SqlLiterals(TestNode node) : SqlWay(node)
{
    public override bool Writes(Cell cell) => base.Writes(cell) && cell is { Format: Format.Avro, Shape.Inner: null };

    public override object Taken(Cell cell, Shape leaf, object value) => (value, Spelling.InText(leaf, value)) switch
    {
        (double, string) or (_, "24:00:00.000") => throw new OverflowException(),
        (double number, _) => number.ToString("E16", CultureInfo.InvariantCulture),
        (Connect.Api.BigDecimal { Scale: 0 }, _) => $"{value}.",
        (byte[], var text) => $"TO_BYTES('{text}', 'base64')",
        (_, string text) => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'",
        _ => Trees.Json(value),
    };

    protected override async Task<object?> WriteAsync(Cell cell, Sent row) =>
        await ExecuteAsync($"INSERT INTO {cell.Topic} VALUES ('{row.Key}', {row.Row.At("V")}, 7);");
}

/// <summary><c>PRINT</c>, which shows Avro as JSON.</summary>
internal sealed class SqlPrint(TestNode node) : SqlWay(node)
{
    public override bool Writes(Cell cell) => false;

    public override bool Reads(Cell cell) => cell.Format == Format.Avro;

    public override async Task<object?[]> ReadAsync(Cell cell, IReadOnlyList<Stored> records)
    {
        const string valuePrefix = ", value: ", valueSuffix = ", partition: 0";
        var text =
            await PostAsync("query", $$"""{"ksql":"PRINT {{cell.Topic}} FROM BEGINNING LIMIT {{records.Count}};"}""");
        var values = text.Split('\n').Where(line => line.StartsWith("rowtime: ", StringComparison.Ordinal))
            .Select(
                line => line[(line.IndexOf(valuePrefix, StringComparison.Ordinal)
                    + valuePrefix.Length)..^valueSuffix.Length])
            .ToList();
        return await Task.WhenAll(records.Select((_, index) => CaptureResultAsync(() => Task.FromResult(
            index < values.Count
                ? Trees.Parse(values[index])
                : new Rejection(text[Math.Max(0, text.Length - 200)..])))));
    }
}
