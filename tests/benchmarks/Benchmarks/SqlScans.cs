using System.Diagnostics;
using System.Globalization;
using System.Text;
using Milena.Client;
using Milena.Support;
using Npgsql;

namespace Milena.Benchmarks;

/// <summary>
/// Sends a node and a PostgreSQL server the same queries about the same rows, compares the responses, and prints the
/// times.
/// </summary>
/// <remarks>
/// The rows resemble those of TPC-H, and the queries its simpler ones and those of ClickBench. Neither side has an
/// index, and both read files that the operating system has cached. The streams are declared again before each query,
/// so that its first run finds no cached column or summary.
/// </remarks>
internal static class SqlScans
{
    public const string Name = "sql-scans";

    private const int Partitions = 4;
    private const int Runs = 3;
    private const int ItemsPerOrder = 4;

    /// <summary>
    /// The items are spread evenly over 2024. They are shipped and paid up to a minute before their records are
    /// written.
    /// </summary>
    private static readonly DateTime Begin = new(2024, 1, 1, 0, 0, 0, DateTimeKind.Utc);
    private static readonly TimeSpan Year = TimeSpan.FromDays(366);

    private static readonly string[] Modes = ["AIR", "FOB", "MAIL", "RAIL", "SHIP", "TRUCK"];
    private static readonly string[] Priorities = ["1-URGENT", "2-HIGH", "3-MEDIUM", "4-LOW"];
    private static readonly string[] Words =
        ["quick", "final", "special", "pending", "regular", "express", "careful", "silent"];

    private static readonly Dictionary<string, string> Columns = new()
    {
        ["orders"] = "id BIGINT, customer INT, priority VARCHAR",
        ["items"] = "order_id BIGINT, part INT, quantity INT, price DECIMAL(12,2), discount DECIMAL(4,2), flag VARCHAR, mode VARCHAR, "
            + "shipped TIMESTAMP, paid TIMESTAMP, remark VARCHAR",
    };

    private static readonly (string Name, string Sql)[] Queries =
    [
        ("count", "SELECT count(*) FROM items"),
        ("count of the topic", "SELECT count(*) FROM topics.items"),
        ("sums by flag (TPC-H 1)", """
            SELECT flag, sum(quantity), sum(price), sum(price * (1 - discount)), avg(quantity), avg(discount), count(*)
            FROM items WHERE shipped < '2024-12-01' GROUP BY flag ORDER BY flag
            """),
        ("revenue of a quarter (TPC-H 6)", """
            SELECT sum(price * discount) FROM items
            WHERE shipped >= '2024-04-01' AND shipped < '2024-07-01' AND discount BETWEEN 0.05 AND 0.07 AND quantity < 24
            """),
        ("join (TPC-H 12)", """
            SELECT mode, count(*) FILTER (WHERE priority IN ('1-URGENT', '2-HIGH')), count(*) FROM orders, items
            WHERE id = order_id AND mode IN ('MAIL', 'SHIP') GROUP BY mode ORDER BY mode
            """),
        ("distinct values", "SELECT count(DISTINCT part) FROM items"),
        ("top of 200,000 groups",
            "SELECT part, count(*), sum(quantity) FROM items GROUP BY part ORDER BY 3 DESC, 1 LIMIT 10"),
        ("LIKE", "SELECT count(*) FROM items WHERE remark LIKE '%special pending%'"),
        ("ten largest", "SELECT order_id, part, price FROM items ORDER BY price DESC, order_id, part LIMIT 10"),
        ("running total by day", """
            SELECT date_trunc('day', shipped) AS day, sum(sum(price)) OVER (ORDER BY date_trunc('day', shipped)) FROM items GROUP BY 1 ORDER BY 1
            """),
        ("last day by rowtime",
            "SELECT mode, count(*) FROM items WHERE rowtime >= '2024-12-31' GROUP BY mode ORDER BY 2 DESC, 1"),
        ("last day by a column",
            "SELECT mode, count(*) FROM items WHERE paid >= '2024-12-31' GROUP BY mode ORDER BY 2 DESC, 1"),
        ("one order", "SELECT part, quantity FROM items WHERE order_id = 12345 ORDER BY 1, 2"),
    ];

    /// <param name="arguments">
    /// The number of items (default: ten million), followed by optional substrings that select queries by name.
    /// </param>
    /// <returns>Whether all responses are equal.</returns>
    public static async Task<bool> RunAsync(string[] arguments)
    {
        var count = arguments is [var given, ..] ? int.Parse(given, CultureInfo.InvariantCulture) : 10_000_000;
        var port = FreePorts.One();
        using var server = new PostgreSqlServer();
        using var node = new NodeProcess();
        node.Start("--sql-listen", $"127.0.0.1:{FreePorts.One()}", "--postgres-listen", $"127.0.0.1:{port}");
        await using var milena = await ConnectAsync(port);
        await using var postgres = await ConnectAsync(server.Port);
        await FillAsync(count, node.Address, milena, postgres);
        await ExecuteAsync(postgres, "CREATE SCHEMA topics; CREATE VIEW topics.items AS SELECT * FROM public.items");

        Console.WriteLine(
            $"{count} items, {count / ItemsPerOrder} orders. Seconds, and their ratio to the fastest of PostgreSQL's {Runs} runs.");
        Console.WriteLine(
            $"{"",-32}{"PostgreSQL",10}{"first",9}{"ratio",7}{"CPU",7}{"repeated",10}{"ratio",7}{"CPU",7}  responses");
        using var process = Process.GetProcessById(node.ProcessId);
        var areEqual = true;
        foreach (var (name, sql) in Queries.Where(
            query => arguments.Length < 2 || arguments[1..].Any(query.Name.Contains)))
        {
            foreach (var stream in Columns.Keys)
            {
                await ExecuteAsync(milena, $"DROP STREAM {stream}");
                await DeclareAsync(milena, stream);
            }

            var milenaRuns = await MeasureAsync(milena, sql, process);
            var postgresRuns = await MeasureAsync(postgres, sql, process);
            var first = milenaRuns[0];
            var repeated = milenaRuns.Skip(1).MinBy(run => run.Seconds)!;
            var best = postgresRuns.Min(run => run.Seconds);
            var mismatch = milenaRuns.Select(run => run.Response)
                .FirstOrDefault(response => response != postgresRuns[0].Response);
            areEqual &= mismatch is null;
            Console.WriteLine(
                FormattableString.Invariant(
                    $"{name,-32}{best,10:F2}{first.Seconds,9:F2}{first.Seconds / best,7:F2}{first.NodeCpuSeconds,7:F2}")
                + FormattableString.Invariant(
                    $"{repeated.Seconds,10:F3}{repeated.Seconds / best,7:F2}{repeated.NodeCpuSeconds,7:F2}  ")
                + (mismatch is null ? "equal" : $"DIFFER\nMilena:\n{mismatch}PostgreSQL:\n{postgresRuns[0].Response}"));
        }

        Console.WriteLine($"The node takes {node.MemoryBytes >> 20} MiB.");
        return areEqual;
    }

    private static async Task<NpgsqlConnection> ConnectAsync(int port)
    {
        var connection = new NpgsqlConnection(
            $"Host=127.0.0.1;Port={port};Username=postgres;Timeout=180;Command Timeout=0;Timezone=UTC;Pooling=false;GSS Encryption Mode=Disable");
        await connection.OpenAsync();
        return connection;
    }

    /// <summary>The responses are the texts that the servers send, so they have to agree in every digit.</summary>
    private static async Task<List<Measurement>> MeasureAsync(NpgsqlConnection connection, string sql, Process node)
    {
        var runs = new List<Measurement>();
        while (runs.Count < Runs)
        {
            node.Refresh();
            var cpu = node.TotalProcessorTime;
            var began = Stopwatch.GetTimestamp();
            var response = new StringBuilder();
            await using var command = new NpgsqlCommand(sql, connection) { AllResultTypesAreUnknown = true };
            await using var rows = await command.ExecuteReaderAsync();
            while (await rows.ReadAsync())
            {
                response.AppendJoin('|', Enumerable.Range(0, rows.FieldCount).Select(rows.GetValue)).Append('\n');
            }

            var elapsed = Stopwatch.GetElapsedTime(began);
            node.Refresh();
            runs.Add(
                new Measurement(
                    elapsed.TotalSeconds, (node.TotalProcessorTime - cpu).TotalSeconds, response.ToString()));
        }

        return runs;
    }

    private static async Task ExecuteAsync(NpgsqlConnection connection, string sql)
    {
        await using var command = new NpgsqlCommand(sql, connection);
        await command.ExecuteNonQueryAsync();
    }

    private static Task DeclareAsync(NpgsqlConnection connection, string name) =>
        ExecuteAsync(
            connection, $"CREATE STREAM {name} ({Columns[name]}) WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON')");

    private static async Task FillAsync(int count, string broker, NpgsqlConnection milena, NpgsqlConnection postgres)
    {
        var random = new Random(1);
        await using var client = MilenaClient.Connect(broker);
        await using var producer = client.CreateProducer(new ProducerOptions());
        await LoadAsync(
            "orders", count / ItemsPerOrder, (number, _) => [number, random.Next(100_000), Pick(Priorities)]);
        await LoadAsync(
            "items",
            count,
            (number, time) =>
            [
                number / ItemsPerOrder,
                random.Next(200_000),
                random.Next(1, 51),
                random.Next(100, 10_000_000) * 0.01m,
                random.Next(11) * 0.01m,
                Pick(["A", "N", "R"]),
                Pick(Modes),
                time.AddSeconds(-random.Next(60)),
                time.AddSeconds(-random.Next(60)),
                $"{Pick(Words)} {Pick(Words)} {Pick(Words)}",
            ]);

        string Pick(string[] texts) => texts[random.Next(texts.Length)];

        async Task LoadAsync(string name, int rows, Func<int, DateTime, object[]> rowOf)
        {
            var columns = Columns[name];
            await client.Admin.CreateTopicAsync(
                name, Partitions, configs: new Dictionary<string, string> { ["retention.ms"] = "-1" });
            await DeclareAsync(milena, name);
            await ExecuteAsync(postgres, $"CREATE UNLOGGED TABLE {name} ({columns}, rowtime timestamptz)");
            var fields = columns.Split(", ").Select(column => column.Split(' ')[0]).ToArray();
            await using (var copy = await postgres.BeginTextImportAsync($"COPY {name} FROM STDIN"))
            {
                for (var number = 0; number < rows; number++)
                {
                    var time = Begin.AddMilliseconds((long)Year.TotalMilliseconds * number / rows);
                    var row = rowOf(number, time);
                    var json =
                        $"{{{string.Join(',', fields.Zip(row, (field, value) => $"\"{field}\":{JsonOf(value)}"))}}}";
                    await producer.PostAsync(
                        name, null, Encoding.UTF8.GetBytes(json), partition: number % Partitions, timestamp: time);
                    await copy.WriteAsync(string.Join('\t', row.Append(time).Select(TextOf)) + "\n");
                }
            }

            await producer.FlushAsync();
            await ExecuteAsync(postgres, $"VACUUM ANALYZE {name}");
        }
    }

    private static string TextOf(object value) =>
        value is DateTime time
            ? time.ToString("O", CultureInfo.InvariantCulture)
            : Convert.ToString(value, CultureInfo.InvariantCulture)!;

    private static string JsonOf(object value) => value switch
    {
        string text => $"\"{text}\"",
        DateTime time => TextOf((time - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMillisecond),
        _ => TextOf(value),
    };

    private sealed record Measurement(double Seconds, double NodeCpuSeconds, string Response);
}
