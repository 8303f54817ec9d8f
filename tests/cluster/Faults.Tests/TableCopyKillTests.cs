using System.Net.Http.Json;
using Milena.Connectors.Tests.Jdbc;
using Milena.Support;

namespace Milena.Faults.Tests;

/// <summary>
/// A node copies a table through a topic into another table, while rows come, change and go, and is killed again and
/// again.
/// </summary>
/// <remarks>
/// Polls do not see deleted rows, so their keys are kept in a second table, whose records become tombstones.
/// </remarks>
[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class TableCopyKillTests(DatabaseServers servers) : IDisposable
{
    private const int Kills = 3;
    private const int RowsPerRound = 30;

    private readonly string _plugins = Directory.CreateTempSubdirectory("milena-dialects-").FullName;

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    [InlineData("postgresql")]
    [InlineData("sqlite")]
    [InlineData("duckdb")]
    [InlineData("firebird")]
    public async Task The_copy_has_every_change_and_no_deleted_row(string kind)
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts nodes again and again; PROFILE=nightly has it");
        var database = servers.Create(kind);
        var (key, topic) = kind == "firebird" ? ("ID", "SALES") : ("id", "sales");
        database.Run(
            $"CREATE TABLE sales (id {database.AutoIncrementKey}, item VARCHAR(20), updated_at {database.TimestampType} NOT NULL)",
            $"CREATE TABLE sales_deleted (id BIGINT NOT NULL PRIMARY KEY, updated_at {database.TimestampType} NOT NULL)",
            $"CREATE TABLE copies (id BIGINT NOT NULL PRIMARY KEY, item VARCHAR(20), updated_at {database.TimestampType})");
        TestDatabase.Install(kind, _plugins);
        var rest = $"127.0.0.1:{FreePorts.One()}";
        string[] options =
        [
            "--connect-listen", rest, "--set", $"plugin.path={_plugins}", "--set",
            "connect.offset.flush.interval.ms=500",
            "--set", "group.initial.rebalance.delay.ms=0",
        ];
        using var node = new NodeProcess().Start(options);
        using var http = new HttpClient { BaseAddress = new Uri($"http://{rest}"), Timeout = Wait.Timeout };
        await CreateConnectorAsync("in", new()
        {
            ["connector.class"] = "io.confluent.connect.jdbc.JdbcSourceConnector",
            ["table.whitelist"] = "sales,sales_deleted",
            ["poll.interval.ms"] = "300",
            ["transforms"] = "key,gone,route",
            ["transforms.key.type"] = "org.apache.kafka.connect.transforms.ValueToKey",
            ["transforms.key.fields"] = key,
            ["transforms.gone.type"] = "io.confluent.connect.transforms.Drop$Value",
            ["transforms.gone.predicate"] = "deleted",
            ["transforms.route.type"] = "org.apache.kafka.connect.transforms.RegexRouter",
            ["transforms.route.regex"] = "(?i)(.*)_deleted",
            ["transforms.route.replacement"] = "$1",
            ["predicates"] = "deleted",
            ["predicates.deleted.type"] = "org.apache.kafka.connect.transforms.predicates.TopicNameMatches",
            ["predicates.deleted.pattern"] = "(?i).*_deleted",
        });
        await CreateConnectorAsync("out", new()
        {
            ["connector.class"] = "io.confluent.connect.jdbc.JdbcSinkConnector",
            ["topics"] = topic,
            ["table.name.format"] = "copies",
            ["insert.mode"] = "upsert",
            ["pk.mode"] = "record_key",
            ["delete.enabled"] = "true",
            ["milena.exactly.once"] = "true",
        });

        var round = 0;
        var random = new Random(1);
        for (var kill = 0; kill <= Kills; kill++)
        {
            ChangeRows();
            await CatchUpAsync();
            ChangeRows();
            if (kill < Kills)
            {
                // Kill the node while the last changes are in flight, and make more changes while it's down.
                await Task.Delay(random.Next(600));
                node.Kill();
                ChangeRows();
                node.Start(options);
            }
        }

        await CatchUpAsync();

        // The texts of rows have whole seconds, so the database compares the fractions.
        Assert.Empty(
            database.Query("SELECT s.id FROM sales s JOIN copies c ON c.id = s.id WHERE c.updated_at <> s.updated_at"));

        void ChangeRows()
        {
            // Each round has a later time, and one transaction, so that no poll sees a part of it. SQLite keeps a time
            // as a text, so it has the form that the sink writes, with milliseconds.
            round++;
            var time = $"'2024-01-01 00:{round:00}:00.125'";
            database.RunInTransaction([
                $"UPDATE sales SET item = 'changed {round}', updated_at = {time} WHERE id BETWEEN {round * 7} AND {round * 20}",
                $"INSERT INTO sales_deleted SELECT id, {time} FROM sales WHERE id BETWEEN {round * 10} AND {(round * 10) + 3}",
                "DELETE FROM sales WHERE id IN (SELECT id FROM sales_deleted)",
                .. Enumerable.Repeat(
                    $"INSERT INTO sales (item, updated_at) VALUES ('new {round}', {time})", RowsPerRound)]);
        }

        async Task CatchUpAsync()
        {
            var wanted = database.Query("SELECT * FROM sales ORDER BY id");
            var status = "";
            await Wait.UntilAsync(
                async () =>
                {
                    status = await http.GetStringAsync(new Uri("/connectors?expand=status", UriKind.Relative));
                    return database.Query("SELECT * FROM copies ORDER BY id").SequenceEqual(wanted);
                },
                () => $"the copy has round {round}: {status}");
        }

        async Task CreateConnectorAsync(string name, Dictionary<string, string> config)
        {
            config["connection.url"] = database.Url;
            config["key.converter.schemas.enable"] = config["value.converter.schemas.enable"] = "true";
            config["key.converter"] = config["value.converter"] = "org.apache.kafka.connect.json.JsonConverter";
            using var created =
                await http.PostAsJsonAsync(new Uri("/connectors", UriKind.Relative), new { name, config });
            Assert.True(created.IsSuccessStatusCode, $"{name}: {await created.Content.ReadAsStringAsync()}");
        }
    }

    public void Dispose() => Directory.Delete(_plugins, recursive: true);
}
