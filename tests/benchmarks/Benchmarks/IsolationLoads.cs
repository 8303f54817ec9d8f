using System.Net.Http.Json;
using System.Text;
using System.Text.Json;
using Milena.Client;
using Milena.Model;
using Npgsql;

namespace Milena.Benchmarks;

/// <param name="RunAsync">Keeps a service busy until the token is cancelled.</param>
internal sealed record IsolationLoad(string Name, Func<CancellationToken, Task<IsolationWork>> RunAsync);

/// <param name="Refused">The statements that failed at a limit.</param>
internal readonly record struct IsolationWork(long Count, string Unit, int Refused = 0)
{
    public override string ToString() => Refused == 0 ? $"{Count} {Unit}" : $"{Count} {Unit} ({Refused} refused)";
}

/// <summary>The heavy loads of <see cref="Isolation"/>.</summary>
internal sealed class IsolationLoads(
    MilenaClient client, HttpClient http, int sqlPort, int postgresPort, int connectPort) : IDisposable
{
    private const int Rows = 200_000;
    private const int Partitions = 4;

    /// <summary>Without a backoff, a client that retries rejected statements would occupy a whole core.</summary>
    private static readonly TimeSpan RetryBackoff = TimeSpan.FromMilliseconds(200);

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-isolation-").FullName;
    private readonly byte[][] _inserts = [CreateInsertRequest(values: 50_000), CreateInsertRequest(values: 3_750_000)];
    private int _runs;

    public IsolationLoad[] All =>
    [
        CreateQueryLoad("scans", "SELECT count(*), sum(price) FROM items WHERE remark LIKE '%77%'"),
        CreateQueryLoad("sorts", "SELECT id, remark FROM items ORDER BY price, remark OFFSET 199990"),
        CreateQueryLoad("joins", "SELECT count(*), max(b.remark) FROM items a JOIN items b ON a.part = b.id"),
        CreateQueryLoad(
            "functions",
            "SELECT cardinality(string_to_array(repeat('a,', 500000), ','))",
            "SELECT cardinality(string_to_array(repeat('a,', 8000000), ','))"),
        new("inserts", ending =>
            RepeatAsync("inserts", round => TryPostAsync(_inserts[round % _inserts.Length]), ending)),
        new("persistent", RunPersistentQueryAsync),
        new("connectors", RunConnectorsAsync),
    ];

    private string InputFile => Path.Combine(_folder, "in.txt");

    public async Task PrepareAsync()
    {
        var random = new Random(1);
        var rows = Enumerable.Range(0, Rows)
            .Select(
                id => $$"""{"id":{{id}},"part":{{random.Next(Rows)}},"price":{{random.Next(10_000)}},"remark":"item {{random.Next()}}"}""")
            .ToList();
        await client.Admin.CreateTopicAsync("items", Partitions);
        foreach (var (index, row) in rows.Index())
        {
            await client.Producer.PostAsync("items", null, Encoding.UTF8.GetBytes(row), partition: index % Partitions);
        }

        await client.Producer.FlushAsync();
        File.WriteAllLines(InputFile, Enumerable.Repeat(rows, 20).SelectMany(copy => copy));
        await ExecuteAsync(
            "CREATE STREAM items (id INT, part INT, price INT, remark VARCHAR) WITH (KAFKA_TOPIC='items', VALUE_FORMAT='JSON');");
        await ExecuteAsync(
            "CREATE STREAM lists (words ARRAY<VARCHAR>) WITH (KAFKA_TOPIC='lists', PARTITIONS=1, VALUE_FORMAT='JSON');");
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private static byte[] CreateRequestBody(string ksql) => Encoding.UTF8.GetBytes($$$"""
        {"ksql":"{{{ksql}}}","streamsProperties":{"auto.offset.reset":"earliest"}}
        """);

    private static byte[] CreateInsertRequest(int values) =>
        CreateRequestBody($"INSERT INTO lists VALUES (ARRAY[{string.Join(',', Enumerable.Repeat("'a'", values))}]);");

    private static async Task<IsolationWork> RepeatAsync(
        string unit, Func<int, Task<bool>> tryRun, CancellationToken ending)
    {
        var rounds = 0;
        var refused = 0;
        for (; !ending.IsCancellationRequested; rounds++)
        {
            if (!await tryRun(rounds))
            {
                refused++;
                await Task.Delay(RetryBackoff, CancellationToken.None);
            }
        }

        return new IsolationWork(rounds - refused, unit, refused);
    }

    private static async Task WaitForCancellationAsync(CancellationToken ending) =>
        await Task.Delay(Timeout.Infinite, ending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private IsolationLoad CreateQueryLoad(string name, params string[] queries) =>
        new(name, ending => RepeatAsync(name, round => TryQueryAsync(queries[round % queries.Length]), ending));

    private async Task<bool> TryQueryAsync(string query)
    {
        await using var connection = new NpgsqlConnection(
            $"Host=127.0.0.1;Port={postgresPort};Username=postgres;Timeout=180;Command Timeout=0;GSS Encryption Mode=Disable");
        try
        {
            await connection.OpenAsync();
            await using var command = new NpgsqlCommand(query, connection);
            await command.ExecuteNonQueryAsync();
            return true;
        }
        catch (PostgresException e) when (e.SqlState is ['5', '3' or '4', ..])
        {
            // These classes are "insufficient resources" and "program limit exceeded".
            return false;
        }
    }

    private async Task<bool> TryPostAsync(byte[] body)
    {
        using var response = await http.PostAsync($"http://127.0.0.1:{sqlPort}/ksql", new ByteArrayContent(body));
        if (response.IsSuccessStatusCode)
        {
            return true;
        }

        var error = await response.Content.ReadAsStringAsync();
        if (!error.Contains("memory", StringComparison.Ordinal))
        {
            throw new InvalidOperationException(error[..Math.Min(500, error.Length)]);
        }

        return false;
    }

    private async Task ExecuteAsync(string statement)
    {
        while (!await TryPostAsync(CreateRequestBody(statement)))
        {
            await Task.Delay(RetryBackoff);
        }
    }

    private async Task<IsolationWork> RunPersistentQueryAsync(CancellationToken ending)
    {
        var name = $"COPIES{Interlocked.Increment(ref _runs)}";
        await ExecuteAsync(
            $"CREATE STREAM {name} AS SELECT id, UCASE(remark) AS remark, EXPLODE(GENERATE_SERIES(1, 100)) AS n FROM items;");
        await WaitForCancellationAsync(ending);
        await ExecuteAsync("TERMINATE ALL;");
        return new IsolationWork(await CountAsync(name, Partitions), "rows");
    }

    private async Task<IsolationWork> RunConnectorsAsync(CancellationToken ending)
    {
        var topic = $"lines{Interlocked.Increment(ref _runs)}";
        var url = $"http://127.0.0.1:{connectPort}/connectors/{topic}";
        await client.Admin.CreateTopicAsync(topic, 1, cancellation: CancellationToken.None);
        (string Class, string TopicKey, string File)[] connectors =
            [("FileStreamSource", "topic", InputFile), ("FileStreamSink", "topics", Path.Combine(_folder, topic))];
        foreach (var (type, topicKey, file) in connectors)
        {
            var config = new Dictionary<string, string>
            {
                ["connector.class"] = type,
                [topicKey] = topic,
                ["file"] = file,
            };
            using var created = await http.PutAsJsonAsync(
                $"{url}-{type}/config", config, JsonSerializerOptions.Default, CancellationToken.None);
            created.EnsureSuccessStatusCode();
        }

        await WaitForCancellationAsync(ending);
        foreach (var connector in connectors)
        {
            using var deleted = await http.DeleteAsync($"{url}-{connector.Class}", CancellationToken.None);
            deleted.EnsureSuccessStatusCode();
        }

        return new IsolationWork(await CountAsync(topic, 1), "lines");
    }

    private async Task<long> CountAsync(string topic, int partitions)
    {
        var wanted = Enumerable.Range(0, partitions)
            .ToDictionary(partition => new TopicPartition(topic, partition), _ => OffsetSpec.Latest);
        return (await client.Admin.ListOffsetsAsync(wanted)).Values.Sum(end => end.Value.Offset ?? 0);
    }
}
