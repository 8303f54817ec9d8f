using System.IO.Compression;
using Milena.Client;
using Milena.Commands;

namespace Milena.Operations.Tests.Cli;

[Collection(nameof(WholeNode))]
[Trait("Set", "Full")]
public sealed class DebugBundleTests(WholeNode node)
{
    private readonly string _zip = Path.Combine(node.Folder, $"{Guid.NewGuid():N}.zip");

    [Fact]
    public async Task A_bundle_has_the_whole_cluster_and_neither_secrets_nor_records()
    {
        await ResourceCommandTests.ApplyGuideAsync(node);
        await using var client = MilenaClient.Connect(node.Server);
        await client.Admin.EnsureTopicsAsync([new NewTopic("-letters")]);
        await client.SendAsync("-letters", "key", "a private letter");
        var log = node.Write(
            "refused hunter2-of-the-shop\nat jdbc:mysql://me:hunter3@db/a?password=hunter4&b=c\n", "node.log");
        var run = await node.RunAsync("debug", "bundle", _zip, "--metrics", node.Metrics, "--log", log);
        Assert.Equal(ExitCodes.Success, run.ExitCode);
        var parts = ReadBundle();
        // Only topic and group details may be missing: those of queries dropped by other tests can vanish at any time.
        Assert.All(parts["missing.txt"].Split('\n')[..^1], line => Assert.Matches("^(topic|group)s/details", line));
        Assert.Equal(
            "refused (secret)\nat jdbc:mysql://me:(secret)@db/a?password=(secret)&b=c\n", parts["logs/1-node.log"]);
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
            node.Write($"first\n{new string('x', 17 << 20)}\nlast\n", "long.log"),
        ];
        Assert.Equal(ExitCodes.Success, (await Run.OfAsync(command)).ExitCode);
        var parts = ReadBundle();
        Assert.Equal("(earlier lines are left out)\nlast\n", parts["logs/2-long.log"]);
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
