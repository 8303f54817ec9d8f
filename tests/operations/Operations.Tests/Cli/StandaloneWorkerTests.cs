using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Cli;
using Milena.Cli.Plugins;
using Milena.Commands;
using Milena.Connectors.Files;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

public sealed class StandaloneWorkerTests(MilenaFixture milena)
    : CommandTest(milena), IClassFixture<MilenaFixture>, IDisposable
{
    private static readonly PluginHost Host = new(
        () => [typeof(FileStreamSourceConnector).Assembly],
        paths => paths.Split(',', StringSplitOptions.RemoveEmptyEntries),
        _ => [],
        () => NullLoggerFactory.Instance);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-standalone-");

    [Fact]
    public async Task A_standalone_worker_runs_connector_files_and_resumes_without_internal_topics()
    {
        var input = Write("in.txt", "1\n22\n");
        var output = Write("out.txt", "");
        string[] files =
        [
            WriteWorker(),
            Write("in.properties", $"name=in\nconnector.class=FileStreamSource\ntopic=lines\nfile={input}\n"),
            Write(
                "out.json",
                $$"""{"name": "out", "connector.class": "FileStreamSink", "topics": "lines", "file": "{{output}}"}"""),
            Write(
                "later.json",
                """{"name": "later", "initial_state": "STOPPED", "config": {"connector.class": "FileStreamSink", "topics": "a", "file": "a"}}"""),
        ];
        (await RunAsync("topic", "create", "lines")).Succeeded();

        var first = await RunWorkerAsync(files, async http =>
        {
            await Wait.UntilAsync(async () => await ReadSharedAsync(output) == "1\n22\n");
            Assert.Equal(
                """["in","later","out"]""", await http.GetStringAsync(new Uri("connectors", UriKind.Relative)));
            await Wait.UntilAsync(async () =>
                JsonElement.Parse(await http.GetStringAsync(new Uri("connectors/later/status", UriKind.Relative)))
                    .GetProperty("connector").GetProperty("state").GetString() == "STOPPED");
        });
        await File.AppendAllTextAsync(input, "333\n");
        var second = await RunWorkerAsync(
            files,
            _ => Wait.UntilAsync(
                async () => (await ReadSharedAsync(output)).EndsWith("333\n", StringComparison.Ordinal)));

        Assert.Equal((0, "", 0), (first.ExitCode, first.Errors, second.ExitCode));
        Assert.Equal("1\n22\n333\n", await ReadSharedAsync(output));
        Assert.DoesNotContain("connect-", (await RunAsync("topic", "list")).Succeeded(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("offset.storage.file.filename=", "offset.storage.file.filename")]
    [InlineData("exactly.once.source.support=enabled", "needs a distributed worker")]
    [InlineData("listeners=https://127.0.0.1:0", "https is not supported")]
    [InlineData("rest.extension.classes=BasicAuthSecurityRestExtension", "rest.extension.classes is not supported")]
    [InlineData("security.protocol=PLAINTEXT\nproducer.security.protocol=SSL", "producer.security.protocol differs")]
    public async Task A_setting_that_the_worker_cannot_honour_is_refused(string line, string reason)
    {
        var run = await RunWorkerAsync([WriteWorker(line)], _ => Task.CompletedTask);

        Assert.Equal(ExitCodes.Usage, run.ExitCode);
        Assert.Contains(reason, run.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_invalid_connector_stops_the_worker_with_an_error_that_names_its_file()
    {
        var run = await RunWorkerAsync(
            [WriteWorker(), Write("in.properties", "name=in\nconnector.class=FileStreamSource\nfile=a")],
            _ => Task.CompletedTask);

        Assert.Equal(ExitCodes.Failure, run.ExitCode);
        Assert.Matches("(?s)in.properties is refused.*\"topic\"", run.Errors);
    }

    public void Dispose() => _folder.Delete(recursive: true);

    /// <param name="use">Called when the worker runs. The worker is stopped afterwards.</param>
    private static async Task<Run> RunWorkerAsync(string[] files, Func<HttpClient, Task> use)
    {
        using var stop = new CancellationTokenSource();
        using var output = new FirstLine();
        using var errors = new StringWriter();
        var command = new ConnectStandaloneCommand(Host, Host.OpenLogs) { Stopping = stop.Token };
        var running = new CommandTree([command])
            .RunAsync(["connect", "standalone", .. files], new Terminal(output, errors));
        try
        {
            if (await Task.WhenAny(running, output.Written.Task).InTime() != running)
            {
                using var http = new HttpClient { BaseAddress = new Uri((await output.Written.Task).Split(' ')[^1]) };
                await use(http);
            }
        }
        finally
        {
            await stop.CancelAsync();
        }

        return new Run(await running.InTime(), "", errors.ToString());
    }

    private string WriteWorker(string more = "") => Write("worker.properties", $"""
        bootstrap.servers={Server}
        listeners=http://127.0.0.1:0
        key.converter=org.apache.kafka.connect.json.JsonConverter
        value.converter=org.apache.kafka.connect.json.JsonConverter
        offset.storage.file.filename={PathOf("connect.offsets")}
        task.shutdown.graceful.timeout.ms=60000
        {more}
        """);

    private string Write(string name, string text)
    {
        File.WriteAllText(PathOf(name), text);
        return PathOf(name);
    }

    /// <summary>Returns the path with forward slashes, which need no escaping in properties or JSON.</summary>
    private string PathOf(string name) => Path.Combine(_folder.FullName, name).Replace('\\', '/');

    /// <summary>Captures the worker's first line of output, which ends with its address.</summary>
    private sealed class FirstLine : StringWriter
    {
        public TaskCompletionSource<string> Written { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override Task WriteLineAsync(string? value) => Task.FromResult(Written.TrySetResult(value ?? ""));
    }

    /// <summary>On Windows, a reader must allow the writer that has the file open.</summary>
    private static async Task<string> ReadSharedAsync(string path)
    {
        using var reader = new StreamReader(new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
        return await reader.ReadToEndAsync();
    }
}
