using System.Net.Http.Json;
using System.Text.Json;
using Milena.Client;
using Milena.Connect.Modules;
using Milena.Data.Modules;
using Milena.Host;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.Connect.Integration.Tests.Runtime;

[Trait("Set", "Full")]
public sealed class NodeConnectorTests : IDisposable
{
    private static readonly string[] Arguments =
    [
        "--connect-listen", "127.0.0.1:0", "--set", "group.initial.rebalance.delay.ms=0", "--set",
        "offsets.topic.num.partitions=1",
        "--set", "connect.offset.flush.interval.ms=100",
        "--set", $"connect.consumer.session.timeout.ms={ConnectInTest.SessionTimeout.TotalMilliseconds}",
        "--set", "connect.value.converter=org.apache.kafka.connect.storage.StringConverter",
    ];

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-connect-").FullName;
    private readonly HttpClient _http = new() { Timeout = Wait.Timeout };

    public void Dispose()
    {
        _http.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task File_lines_are_copied_through_a_topic_without_duplicates_across_a_node_kill()
    {
        var inputFile = Path.Combine(_folder, "from.txt");
        var outputFile = Path.Combine(_folder, "to.txt");
        await File.WriteAllTextAsync(inputFile, "1\n2\n");
        await using var cluster =
            await InProcessCluster.StartedAsync([new SchemasModule(), new ConnectModule("Files")], nodes: 1, Arguments);
        await PutAsync(
            cluster[1],
            "in/config",
            new() { ["connector.class"] = "FileStreamSource", ["file"] = inputFile, ["topic"] = "lines" });
        await PutAsync(
            cluster[1],
            "out/config",
            new() { ["connector.class"] = "FileStreamSink", ["file"] = outputFile, ["topics"] = "lines" });
        await WhenCommittedAsync(cluster[1], "in", "position", 4);
        await WhenCommittedAsync(cluster[1], "out", "kafka_offset", 2);

        // Stop the sink before the kill. Otherwise its next task would wait for the killed task's session to expire.
        await PutAsync(cluster[1], "out/stop");
        await using (var client = cluster[1].CreateClient())
        {
            await Wait.WhenAsync(
                cluster.NextChange,
                async () => (await client.Admin.DescribeGroupAsync("connect-out")).Members.Count == 0);
        }

        await cluster[1].KillAsync();
        await cluster.StopAsync(1);
        await File.AppendAllTextAsync(inputFile, "3\n");
        await cluster.StartAsync(1, more: Arguments);
        await PutAsync(cluster[1], "out/resume");

        await WhenCommittedAsync(cluster[1], "out", "kafka_offset", 3);
        Assert.Equal(["1", "2", "3"], await File.ReadAllLinesAsync(outputFile));
    }

    private static Uri UrlOf(MilenaNode node, string path) =>
        new(node.AddressOf(ConnectModule.Port)!, $"/connectors/{path}");

    private async Task PutAsync(MilenaNode node, string path, Dictionary<string, string>? body = null)
    {
        using var response = await _http.PutAsJsonAsync(UrlOf(node, path), body);
        Assert.True(response.IsSuccessStatusCode, $"{path}: {await response.Content.ReadAsStringAsync()}");
    }

    private Task<JsonElement> WhenCommittedAsync(MilenaNode node, string connector, string key, long offset) =>
        Wait.WhenAsync(
            node.Context.Get<ConnectService>().Server!.NextCommit,
            () => _http.GetFromJsonAsync<JsonElement>(UrlOf(node, $"{connector}/offsets")),
            body => body.GetProperty("offsets")
                .EnumerateArray()
                .Any(partition => partition.GetProperty("offset").GetProperty(key).GetInt64() >= offset));
}
