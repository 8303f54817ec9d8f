using System.Diagnostics;
using System.Globalization;
using Milena.Support;

namespace Milena.Benchmarks.Nexmark;

/// <summary>Measures queries in one JVM, which holds Flink's planner, job manager and task manager.</summary>
internal sealed class FlinkRunner : IDisposable
{
    private const string SampleFolder = "sample";
    private const string MeasuredFolder = "measured";

    /// <summary>A link to one of the two inputs, so that one plan and its generated classes can read both.</summary>
    private const string InputLink = "input";

    private readonly string _folder;
    private readonly Process _driver;

    private FlinkRunner(string folder, Process driver)
    {
        _folder = folder;
        _driver = driver;
    }

    /// <param name="libraries">The folder with Flink's jars.</param>
    /// <param name="overrides">Further settings of Flink, as <c>name=value</c>.</param>
    public static async Task<FlinkRunner> StartAsync(
        string libraries, IEnumerable<string> overrides, NexmarkInput input, string folder)
    {
        WriteInput(input.Sample, Path.Combine(folder, SampleFolder));
        WriteInput(input.Measured, Path.Combine(folder, MeasuredFolder));
        var classes = Path.Combine(folder, "classes");
        var classPath = $"{classes}{Path.PathSeparator}{Path.Combine(libraries, "*")}";
        var source = Path.Combine(AppContext.BaseDirectory, "Nexmark", "FlinkDriver.java");
        (await ExternalProgram.RunAsync("javac", "-proc:none", "-cp", classPath, "-d", classes, source))
            .EnsureSuccess();
        var services = Directory.CreateDirectory(Path.Combine(classes, "META-INF", "services"));
        await File.WriteAllTextAsync(
            Path.Combine(services.FullName, "org.apache.flink.table.factories.Factory"), "FlinkDriver$Connector");

        string[] arguments =
            [.. JavaOptions(folder), "-cp", classPath, "FlinkDriver", .. Settings(folder), .. overrides];
        var start = new ProcessStartInfo("java", arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        var runner = new FlinkRunner(folder, Process.Start(start)!);
        try
        {
            foreach (var definition in FlinkDialect.Definitions(Path.Combine(folder, InputLink)))
            {
                await runner.SendAsync("define", definition);
            }

            return runner;
        }
        catch
        {
            runner.Dispose();
            throw;
        }
    }

    /// <summary>Runs the query on the sample, which gives the result, and then on the measured input.</summary>
    /// <exception cref="InvalidOperationException">Flink cannot plan or run the query.</exception>
    public async Task<(Usage Usage, ResultDigest? Result)> MeasureAsync(NexmarkQuery query)
    {
        string[] files = query.FlinkOutput == FlinkOutput.Files ? [Path.Combine(_folder, query.Name)] : [];
        SelectInput(SampleFolder);
        await SendAsync(["plan", FlinkDialect.SqlOf(query), .. files]);
        var digest = (await SendAsync("digest", $"{query.KeyColumns}"))
            .Split(' ')
            .Select(n => long.Parse(n, CultureInfo.InvariantCulture))
            .ToArray();
        await SendAsync("collect");
        SelectInput(MeasuredFolder);
        var usage = await Usage.MeasureAsync(_driver.Id, () => SendAsync("run"));
        return (usage, query.FlinkOutput == FlinkOutput.Comparable ? new ResultDigest(digest[0], digest[1]) : null);
    }

    public void Dispose()
    {
        _driver.Kill();
        _driver.WaitForExit();
        _driver.Dispose();
    }

    /// <summary>
    /// The heap is twice the default of a task manager, because the planner and the job manager share it.
    /// </summary>
    private static string[] JavaOptions(string folder) =>
    [
        "-Xmx1g", "-XX:+UseG1GC", $"-Djava.io.tmpdir={folder}", "-Duser.timezone=UTC",
        "-Dlog4j2.loggerContextFactory=org.apache.logging.log4j.simple.SimpleLoggerContextFactory",
        "--add-opens=java.base/java.lang=ALL-UNNAMED", "--add-opens=java.base/java.util=ALL-UNNAMED",
        "--add-opens=java.base/java.nio=ALL-UNNAMED",
        "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED",
    ];

    private static string[] Settings(string folder) =>
    [
        "rest.address=127.0.0.1",
        "rest.bind-address=127.0.0.1",
        "rest.bind-port=0",
        "jobmanager.rpc.address=127.0.0.1",
        "jobmanager.bind-host=127.0.0.1",
        "taskmanager.host=127.0.0.1",
        "taskmanager.bind-host=127.0.0.1",
        "parallelism.default=1",
        "restart-strategy.type=none",
        "table.local-time-zone=UTC",
        "pipeline.object-reuse=true",

        // Generated classes outlive the class loader of their first job.
        "classloader.check-leaked-classloader=false",

        // The default of a task manager in its own process; RocksDB's caches and write buffers come from it.
        "taskmanager.memory.managed.size=512m",

        // These are the settings with which Flink's Nexmark results are published.
        "state.backend.type=rocksdb",
        "execution.checkpointing.incremental=true",
        "execution.checkpointing.interval=180s",
        $"execution.checkpointing.dir={new Uri(Path.Combine(folder, "checkpoints"))}",
        "table.exec.mini-batch.enabled=true",
        "table.exec.mini-batch.allow-latency=2s",
        "table.exec.mini-batch.size=50000",
        "table.optimizer.distinct-agg.split.enabled=true",
    ];

    private static void WriteInput(EventGenerator events, string folder)
    {
        Directory.CreateDirectory(folder);
        File.WriteAllLines(
            Path.Combine(folder, "side"), Enumerable.Range(0, EventGenerator.Labels).Select(EventGenerator.LabelOf));
        using var persons = File.Create(Path.Combine(folder, "person"));
        using var auctions = File.Create(Path.Combine(folder, "auction"));
        using var bids = File.Create(Path.Combine(folder, "bid"));
        foreach (var (stream, json) in events.Generate())
        {
            var file = stream switch { "person" => persons, "auction" => auctions, _ => bids };
            file.Write(json);
            file.WriteByte((byte)'\n');
        }
    }

    private void SelectInput(string name)
    {
        var link = Path.Combine(_folder, InputLink);
        File.Delete(link);
        Directory.CreateSymbolicLink(link, name);
    }

    private async Task<string> SendAsync(params string[] command)
    {
        await _driver.StandardInput.WriteLineAsync(string.Join('\t', command).ReplaceLineEndings(" "));
        var response = await _driver.StandardOutput.ReadLineAsync() ?? "error The JVM has ended.";
        if (!response.StartsWith("ok ", StringComparison.Ordinal))
        {
            throw new InvalidOperationException(response);
        }

        return response[3..];
    }
}
