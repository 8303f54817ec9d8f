using System.Net.Http.Json;
using Microsoft.Data.Sqlite;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime;

/// <summary>
/// Three nodes share the tasks of a source and a sink, and are killed repeatedly while lines are appended to the input.
/// </summary>
/// <remarks>The target table has no primary key, because a key would hide duplicates.</remarks>
[Trait("Set", "Full")]
public sealed class WorkerKillTests : IDisposable
{
    private const int LinesPerAppend = 200;

    private static readonly int Kills = TestProfile.IsNightly ? 100 : 3;

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-killed-").FullName;
    private readonly List<(NodeProcess Node, string[] Options, HttpClient Http)> _nodes = [];
    private int _written;

    private string Database => Path.Combine(_folder, "lines.db");

    [SkippableFact]
    public async Task No_row_is_lost_or_duplicated_when_workers_are_killed()
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts nodes again and again; PROFILE=nightly has it");
        var seed = TestProfile.IsNightly ? Random.Shared.Next() : 1;
        var random = new Random(seed);
        await StartNodesAsync();
        AppendLines();
        await CreateAsync("in", new()
        {
            ["connector.class"] = "FileStreamSource",
            ["file"] = Path.Combine(_folder, "lines.txt"),
            ["topic"] = "lines",
            ["batch.size"] = "20",
            ["value.converter.schemas.enable"] = "true",
            ["transforms"] = "line",
            ["transforms.line.type"] = "org.apache.kafka.connect.transforms.HoistField$Value",
            ["transforms.line.field"] = "line",
        });
        await CreateAsync("out", new()
        {
            ["connector.class"] = "io.confluent.connect.jdbc.JdbcSinkConnector",
            ["connection.url"] = $"jdbc:sqlite:{Database}",
            ["topics"] = "lines",
            ["consumer.override.isolation.level"] = "read_committed",
            ["tasks.max"] = "3",
            ["auto.create"] = "true",
            ["milena.exactly.once"] = "true",
            ["value.converter.schemas.enable"] = "true",
        });
        await WaitForLinesAsync(_written, seed);
        for (var kill = 1; kill <= Kills; kill++)
        {
            AppendLines();
            var (node, options, _) = _nodes[random.Next(_nodes.Count)];
            node.Kill();
            AppendLines();
            // Cover both cases: the other nodes take over, or the killed node returns before they notice.
            if (random.Next(2) == 0)
            {
                await WaitForLinesAsync(_written, seed);
            }

            node.Start(options);
        }

        await WaitForLinesAsync(_written, seed);
        Assert.Equal([], Query("SELECT line FROM lines GROUP BY line HAVING COUNT(*) > 1"));
    }

    public void Dispose()
    {
        foreach (var (node, _, rest) in _nodes)
        {
            node.Dispose();
            rest.Dispose();
        }

        SqliteConnection.ClearAllPools();
        Directory.Delete(_folder, recursive: true);
    }

    private async Task StartNodesAsync()
    {
        var clusters = Enumerable.Range(0, 3).Select(_ => $"127.0.0.1:{FreePorts.InARow(2)}").ToList();
        foreach (var (index, cluster) in clusters.Index())
        {
            var rest = $"127.0.0.1:{FreePorts.One()}";
            string[] settings =
            [
                "default.replication.factor=3",
                "min.insync.replicas=2",
                "offsets.topic.replication.factor=3",
                "num.partitions=3",
                "group.initial.rebalance.delay.ms=0",
                "connect.offset.flush.interval.ms=500",
                "connect.exactly.once.source.support=enabled",
            ];
            string[] options =
            [
                "--node-id", $"{index + 1}", "--cluster-listen", cluster, "--join", string.Join(',', clusters),
                "--connect-listen", rest,
                .. settings.SelectMany(setting => new[] { "--set", setting })
            ];
            _nodes.Add(
                (new NodeProcess(), options,
                    new HttpClient { BaseAddress = new Uri($"http://{rest}"), Timeout = Wait.Timeout }));
        }

        await Task.WhenAll(_nodes.Select(node => Task.Run(() => node.Node.Start(node.Options))));
    }

    private async Task CreateAsync(string name, Dictionary<string, string> config)
    {
        using var created =
            await _nodes[0].Http.PostAsJsonAsync(new Uri("/connectors", UriKind.Relative), new { name, config });
        Assert.True(created.IsSuccessStatusCode, $"{name}: {await created.Content.ReadAsStringAsync()}");
    }

    private void AppendLines() =>
        File.AppendAllLines(
            Path.Combine(_folder, "lines.txt"), Enumerable.Range(0, LinesPerAppend).Select(_ => $"{_written++}"));

    /// <summary>Waits until the table contains the given number of distinct lines.</summary>
    private async Task WaitForLinesAsync(int lines, int seed)
    {
        try
        {
            await Wait.UntilAsync(
                () => Count() == $"{lines}",
                () => $"Seed {seed}: {lines} lines were written, and the table has {Count()}.");
        }
        catch (TimeoutException e)
        {
            Assert.Fail($"{e.Message}\n{await StatusAsync()}");
        }

        string Count() =>
            File.Exists(Database)
                ? Query("SELECT COUNT(DISTINCT line) FROM lines").FirstOrDefault("no table")
                : "no database";
    }

    private async Task<string> StatusAsync()
    {
        var rest = _nodes.Find(node => node.Node.IsRunning).Http;
        return await rest.GetStringAsync(new Uri("/connectors?expand=status", UriKind.Relative));
    }

    /// <remarks>
    /// Opens the database for writing, because a killed node may have left a journal that must be rolled back.
    /// </remarks>
    /// <returns>The first column of each row, or an empty list if the table does not exist yet.</returns>
    private List<string> Query(string sql)
    {
        using var connection = new SqliteConnection($"Data Source={Database};Mode=ReadWrite;Default Timeout=60");
        connection.Open();
        using var command = connection.CreateCommand();
        command.CommandText = sql;
        try
        {
            using var reader = command.ExecuteReader();
            var rows = new List<string>();
            while (reader.Read())
            {
                rows.Add(reader.GetString(0));
            }

            return rows;
        }
        catch (SqliteException e) when (e.Message.Contains("no such table", StringComparison.Ordinal))
        {
            return [];
        }
    }
}
