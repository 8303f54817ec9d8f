using System.Net.Http.Json;
using Milena.Support;

namespace Milena.Faults.Tests;

/// <summary>
/// Binary compatibility: the programs in <c>tests/samples/Compatibility</c> are compiled against the first release that
/// had packages, and must work with the current build.
/// </summary>
[Collection(nameof(CampaignTests))]
public sealed class CompiledProgramTests : IDisposable
{
    private const string Version = "0.2.0";

    private const string ApplicationOutput = """
        topic: orders has 2 partitions
        error: TopicAlreadyExists
        record: orders-1@0 alice Order { Article = apples, Count = 1 } shop=7
        committed: 2
        transaction: alice 30
        share group: apples
        remoting: bob hello
        avro: Order { Article = pears, Count = 4 }
        streams: apples 6

        """;

    private const string Statements = """
        CREATE STREAM numbers (id BIGINT, label STRING) WITH (KAFKA_TOPIC='numbers', VALUE_FORMAT='JSON', PARTITIONS=1);
        CREATE STREAM doubled AS SELECT BRACKETED(label) AS label, TWICE(id) AS id FROM numbers;
        CREATE TABLE tallies WITH (KAFKA_TOPIC='tallies') AS SELECT label, TALLY(id) AS tally FROM doubled GROUP BY label;
        """;

    private const string StringConverter = "org.apache.kafka.connect.storage.StringConverter";

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-compiled-").FullName;
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Wait.Timeout };

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_application_compiled_against_an_old_release_works_with_the_current_node(bool withTheseAssemblies)
    {
        using var release = ReleaseBuild.Of(Version);
        var application = Compile("Application", release);
        if (withTheseAssemblies)
        {
            // Swap in the current assemblies and their dependencies, all of which are in the node's folder.
            foreach (var assembly in Directory.EnumerateFiles(Path.GetDirectoryName(NodeProcess.Program)!, "*.dll"))
            {
                File.Copy(assembly, Path.Combine(application, Path.GetFileName(assembly)), overwrite: true);
            }
        }

        var akka = $"127.0.0.1:{FreePorts.InARow(2)}";
        var registry = FreeAddress();
        using var node = new NodeProcess().Start("--cluster-listen", akka, "--registry-listen", registry);
        var run = ExternalProgram.Run(
            "dotnet",
            Path.Combine(application, "Compatibility.Application.dll"),
            node.Address,
            $"akka.tcp://milena@{akka}",
            $"http://{registry}");
        run.EnsureSuccess();
        Assert.Equal(ApplicationOutput, run.Output);
    }

    /// <summary>
    /// Records go from a source through a transform and three kinds of SQL functions to a sink, all of them plug-ins.
    /// </summary>
    [SkippableFact]
    public async Task Connectors_and_SQL_functions_continue_with_their_offsets_and_state_after_an_upgrade()
    {
        using var release = ReleaseBuild.Of(Version);
        var connect = FreeAddress();
        var sql = FreeAddress();
        var file = Path.Combine(_folder, "tallies.txt");
        string[] arguments =
        [
            "--connect-listen", connect, "--set", $"plugin.path={Path.GetDirectoryName(Compile("Connector", release))}",
            "--sql-listen", sql, "--set", $"ksql.extension.dir={Compile("Functions", release)}",
        ];
        using var node = new NodeProcess { Executable = release.Program }.Start(arguments);
        var fromTheStart = new Dictionary<string, string> { ["auto.offset.reset"] = "earliest" };
        await SendAsync(
            HttpMethod.Post, $"http://{sql}/ksql", new { ksql = Statements, streamsProperties = fromTheStart });
        await SendAsync(HttpMethod.Put, $"http://{connect}/connectors/lines/config", new Dictionary<string, string>
        {
            ["connector.class"] = "LineSink",
            ["topics"] = "tallies",
            ["file"] = file,
            ["key.converter"] = StringConverter,
            ["value.converter"] = StringConverter,
        });
        await CountToAsync(100);

        Assert.Equal(0, node.Stop());
        node.Executable = NodeProcess.Program;
        node.Start(arguments);
        await CountToAsync(200);

        // If the source restarted at 1 or the query lost its state, the row count and the sum would never both match.
        async Task CountToAsync(int last)
        {
            await SendAsync(
                HttpMethod.Put, $"http://{connect}/connectors/numbers/config", new Dictionary<string, string>
                {
                    ["connector.class"] = "NumberSource",
                    ["last"] = $"{last}",
                    ["transforms"] = "upper",
                    ["transforms.upper.type"] = "Compatibility.Connector.UpperCase",
                    ["transforms.upper.field"] = "label",
                    ["value.converter"] = "org.apache.kafka.connect.json.JsonConverter",
                    ["value.converter.schemas.enable"] = "false",
                });
            var expected = $$"""[LIVE] {"TALLY":"{{2 * last}} rows, sum {{last * (last + 1)}}"}""";
            Wait.Until(
                () => LastLine() == expected,
                () => $"the sink writes {expected}; its last line is {LastLine()}\n{node.Output}");
        }

        string? LastLine() => File.Exists(file) ? File.ReadLines(file).LastOrDefault() : null;
    }

    public void Dispose()
    {
        _http.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private static string FreeAddress() => $"127.0.0.1:{FreePorts.One()}";

    /// <returns>The folder with the output. Its parent holds nothing else, so it can be a <c>plugin.path</c>.</returns>
    private string Compile(string project, ReleaseBuild release)
    {
        var output = Path.Combine(_folder, project, "output");
        ReleaseCache.BuildProject(
            Checkout.PathOf("tests", "samples", "Compatibility", project),
            $"-p:MilenaFolder={release.Folder}", "--artifacts-path", Path.Combine(_folder, "artifacts"), "--output",
            output);
        return output;
    }

    private async Task SendAsync(HttpMethod method, string url, object body)
    {
        using var request = new HttpRequestMessage(method, url) { Content = JsonContent.Create(body) };
        using var response = await _http.SendAsync(request);
        Assert.True(
            response.IsSuccessStatusCode,
            $"{method} {url}: {response.StatusCode} {await response.Content.ReadAsStringAsync()}");
    }
}
