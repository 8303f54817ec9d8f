using System.IO.Compression;
using Milena.Client;
using Milena.Client.Sql;
using Milena.Commands;
using Milena.Operations.Sql;
using Milena.Support;

namespace Milena.Operations.Tests.Cli;

[Collection(nameof(WholeNode))]
[Trait("Set", "Full")]
public sealed class DebugBundleTests(WholeNode node)
{
    private const string Warning = "2027-01-10T06:00:00.000Z Warning";

    private readonly string _zip = Path.Combine(node.Folder, $"{Guid.NewGuid():N}.zip");

    [Fact]
    public async Task A_bundle_has_the_whole_cluster_and_neither_secrets_nor_records()
    {
        await ResourceCommandTests.ApplyGuideAsync(node);
        await using var client = MilenaClient.Connect(node.Server);
        await client.Admin.EnsureTopicsAsync([new NewTopic("-letters")]);
        await client.SendAsync("-letters", "key", "a private letter");
        await FailConnectorAndQueryAsync(client, "private letter");
        var log = node.Write(
            $$"""
            {{Warning}} Milena.Network: refused hunter2-of-the-shop at jdbc:mysql://me:hunter3@db/a?password=hunter4&b=c
            Jan 10 host milena[7]: {{Warning}} Milena.Connect.files: No private letter: System.FormatException: A
            private letter
               at Milena.Connect.Convert(String text) in Convert.cs:line 1
            {{Warning}} Milena.Broker.RejectionLog: Rejected records of letters: 'private letter' is no number
            {"time":"2027-01-10T06:00:00.000Z","level":"Warning","category":"Milena.Sql","message":"private letter"}
            {"time":"private letter
            """,
            "node.log");
        var run = await node.RunAsync("debug", "bundle", _zip, "--metrics", node.Metrics, "--log", log);
        await RemoveConnectorAndQueryAsync();
        Assert.Equal(ExitCodes.Success, run.ExitCode);
        var parts = ReadBundle();
        // Only topic and group details may be missing: those of queries dropped by other tests can vanish at any time.
        Assert.All(parts["missing.txt"].Split('\n')[..^1], line => Assert.Matches("^(topic|group)s/details", line));
        Assert.Equal(
            [
                $"{Warning} Milena.Network: refused (secret) at jdbc:mysql://me:(secret)@db/a?password=(secret)&b=c",
                $"{Warning} Milena.Connect.files: (left out) System.FormatException",
                "   at Milena.Connect.Convert",
                $"{Warning} Milena.Broker.RejectionLog: Rejected records of letters: (left out)",
                $"{Warning} Milena.Sql: (left out)",
            ],
            parts["logs/1-node.log"].Split('\n')[..^1]);
        foreach (var (part, text) in new[]
        {
            ("cluster/brokers.jsonl", node.Server),
            ("cluster/quorum.jsonl", "leader"),
            ("cluster/log-directories.jsonl", "directory"),
            ("settings/broker-1.jsonl", "super.users"),
            ("topics/details.jsonl", "-letters"),
            ("metrics/1.txt", "kafka_server_"),
            ("connectors/settings.yaml", "connection.url"),
            ("connectors/status.json", "archive"),
            ("connectors/status.json", "FAILED"),
            ("verdict.jsonl", "The connector numbers has failed"),
            ("sql/catalog.json", "PAYMENTS_LARGE"),
            ("schemas/subjects.json", "payments-value"),
            ("versions/features.jsonl", "metadata.version"),
        })
        {
            Assert.Contains(text, parts[part], StringComparison.Ordinal);
        }

        Assert.Superset(new HashSet<string> { "verdict.jsonl", "groups/list.jsonl" }, parts.Keys.ToHashSet());
        Assert.All(parts, part => Assert.DoesNotMatch("hunter|private letter", part.Value));
    }

    [Fact]
    public async Task Unavailable_parts_are_listed_as_missing_and_the_bundle_is_still_written()
    {
        var nowhere = node.UnusedAddress;
        string[] command =
        [
            "debug", "bundle", _zip, "--server", nowhere, "--worker", $"http://me:hunter2@{nowhere}",
            "--log", Path.Combine(node.Folder, "none.log"), "--log",
            node.Write($"{Warning} Akka: first\n{new string('x', 17 << 20)}\n{Warning} Milena.Node: last\n", "long.log"),
        ];
        Assert.Equal(ExitCodes.Success, (await Run.OfAsync(command)).ExitCode);
        var parts = ReadBundle();
        Assert.Equal($"{Warning} Milena.Node: last\n", parts["logs/2-long.log"]);
        Assert.Superset(
            new HashSet<string>
            {
                "cluster/brokers.jsonl",
                "connectors/status.json",
                "sql/catalog.json",
                "logs/1-none.log",
                "metrics",
            },
            parts["missing.txt"].Split('\n').Select(line => line.Split(':')[0]).ToHashSet());
        Assert.DoesNotContain("hunter2", parts["missing.txt"], StringComparison.Ordinal);

        // The file is not overwritten.
        Assert.Equal(ExitCodes.Usage, (await Run.OfAsync(command)).ExitCode);
        Assert.Equal(parts, ReadBundle());
    }

    /// <summary>Returns when the errors of both quote the value.</summary>
    private async Task FailConnectorAndQueryAsync(MilenaClient client, string value)
    {
        await client.Admin.EnsureTopicsAsync([new NewTopic("numbers")]);
        await client.SendAsync<string, string>("numbers", null, value);
        using var sql = new SqlClient(node.Sql);
        await sql.ExecuteAsync("""
            CREATE STREAM numbers (n INT) WITH (KAFKA_TOPIC='numbers', VALUE_FORMAT='DELIMITED');
            SET 'ksql.fail.on.deserialization.error'='true';
            SET 'auto.offset.reset'='earliest';
            CREATE STREAM number_copies AS SELECT * FROM numbers;
            """);
        var file = node.Write($$"""
            connectors:
              numbers:
                settings:
                  connector.class: FileStreamSink
                  topics: numbers
                  file: '{{Path.Combine(node.Folder, "numbers.txt")}}'
                  value.converter: org.apache.kafka.connect.storage.StringConverter
                  transforms: cast
                  transforms.cast.type: org.apache.kafka.connect.transforms.Cast$Value
                  transforms.cast.spec: int32
            """);
        Assert.Equal(ExitCodes.Success, (await node.RunAsync("apply", file, "--yes")).ExitCode);
        await Wait.UntilAsync(
            () => Run.OfAsync(["connect", "status", "numbers", "--worker", node.Worker]),
            run => run.Output.Contains(value, StringComparison.Ordinal));
        await Wait.UntilAsync(
            async () => string.Concat((await SqlCatalog.LoadQueriesAsync(sql)).Select(query => query.Failure?.Message)),
            errors => errors.Contains(value, StringComparison.Ordinal));
    }

    private async Task RemoveConnectorAndQueryAsync()
    {
        (await Run.OfAsync(["connect", "delete", "numbers", "--yes", "--worker", node.Worker])).Succeeded();
        using var sql = new SqlClient(node.Sql);
        await sql.ExecuteAsync("DROP STREAM number_copies DELETE TOPIC; DROP STREAM numbers DELETE TOPIC;");
    }

    private Dictionary<string, string> ReadBundle()
    {
        using var zip = ZipFile.OpenRead(_zip);
        return zip.Entries.ToDictionary(entry => entry.FullName, entry =>
        {
            using var reader = new StreamReader(entry.Open());
            return reader.ReadToEnd();
        });
    }
}
