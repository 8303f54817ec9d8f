using System.Net.Http.Json;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime;

[Trait("Set", "Full")]
public sealed class NodeConnectorTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-connect-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <remarks>The process is killed in between: the lines that were written before it are not written again.</remarks>
    [Fact]
    public async Task Lines_of_a_file_go_through_a_topic_into_another_file_also_after_the_node_was_killed()
    {
        var (from, to) = (Path.Combine(_folder, "from.txt"), Path.Combine(_folder, "to.txt"));
        await File.WriteAllLinesAsync(from, ["1", "2"]);
        string[] options = ["--connect-listen", $"127.0.0.1:{FreePorts.One()}", "--set", "group.initial.rebalance.delay.ms=0"];
        using var node = new NodeProcess();
        node.Start(options);
        using var http = new HttpClient { BaseAddress = new Uri($"http://{options[1]}") };
        const string Text = "org.apache.kafka.connect.storage.StringConverter";
        await CreateAsync(
            http,
            "in",
            new
            {
                name = "in",
                config = new Dictionary<string, object>
                {
                    ["connector.class"] = "FileStreamSource",
                    ["file"] = from,
                    ["topic"] = "lines",
                    ["value.converter"] = Text
                }
            });
        await CreateAsync(
            http,
            "out",
            new
            {
                name = "out",
                config = new Dictionary<string, object>
                {
                    ["connector.class"] = "FileStreamSink",
                    ["file"] = to,
                    ["topics"] = "lines",
                    ["value.converter"] = Text
                }
            });
        await WaitForAsync(to, ["1", "2"]);
        // What has arrived is noted when a connector stops; otherwise once a minute.
        foreach (var connector in new[] { "in", "out" })
        {
            using var stopped = await http.PutAsync(new Uri($"/connectors/{connector}/stop", UriKind.Relative), null);
            stopped.EnsureSuccessStatusCode();
            await WaitForOffsetsAsync(http, connector);
        }

        node.Kill();
        node.Start(options);
        await File.AppendAllLinesAsync(from, ["3"]);
        foreach (var connector in new[] { "in", "out" })
        {
            using var resumed = await http.PutAsync(new Uri($"/connectors/{connector}/resume", UriKind.Relative), null);
            resumed.EnsureSuccessStatusCode();
        }

        await WaitForAsync(to, ["1", "2", "3"]);
    }

    private static async Task CreateAsync(HttpClient http, string name, object body)
    {
        using var created = await http.PostAsJsonAsync(new Uri("/connectors", UriKind.Relative), body);
        Assert.True(created.IsSuccessStatusCode, $"{name}: {await created.Content.ReadAsStringAsync()}");
    }

    private static Task WaitForOffsetsAsync(HttpClient http, string connector) =>
        Wait.UntilAsync(
            async () => await http.GetStringAsync(new Uri($"/connectors/{connector}/offsets", UriKind.Relative)),
            offsets => !offsets.Contains("[]", StringComparison.Ordinal),
            offsets => $"{connector} has {offsets}");

    private static Task WaitForAsync(string file, string[] lines) =>
        Wait.UntilAsync(
            async () => File.Exists(file) ? await File.ReadAllTextAsync(file) : "",
            text => text == string.Concat(lines.Select(line => line + "\n")));
}
