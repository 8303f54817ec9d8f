using System.Diagnostics;
using Milena.Client;

namespace Milena.Bench.Streams;

/// <summary>The measurements of one application run.</summary>
/// <param name="Result">A summary of the output. Runs with equal output have equal summaries.</param>
/// <param name="AllocatedBytes">0 for Kafka Streams.</param>
internal sealed record Pass(TimeSpan Time, TimeSpan ProcessorTime, long AllocatedBytes, string Result);

/// <summary>
/// The process in which one library runs the <see cref="Passes"/> of a row. Both libraries are timed here, in the same
/// way.
/// </summary>
internal sealed class Library(string name, Process process) : IDisposable
{
    public const string Milena = "Milena.Streams";
    public const string Kafka = "Kafka Streams";

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);

    /// <summary>Not the path of this process, which may be <c>dotnet</c>.</summary>
    private static readonly string OwnProgram = Path.Combine(AppContext.BaseDirectory, "bench-streams");

    public string Name => name;

    public long PeakMegabytes => process.PeakWorkingSet64 >> 20;

    public static Library StartMilena(Row row, bool isExactlyOnce) =>
        Start(Milena, OwnProgram, ["passes", row.Topology, $"{row.StateMegabytes}", $"{isExactlyOnce}"]);

    /// <param name="libraries">The folder with Kafka's jars.</param>
    /// <param name="folder">A temporary folder, for the compiled classes.</param>
    /// <param name="isInMemory">
    /// Whether in-memory stores replace RocksDB, which is the default of Kafka Streams.
    /// </param>
    public static Library StartKafka(string libraries, string folder, Row row, bool isInMemory, bool isExactlyOnce)
    {
        var jars = Path.Combine(libraries, "*");
        var classes = Path.Combine(folder, "classes");
        if (!Directory.Exists(classes))
        {
            CompilePasses(jars, classes);
        }

        var classPath = $"{classes}{Path.PathSeparator}{jars}";
        return Start(
            Kafka, "java", ["-Xmx2g", "-cp", classPath, "Passes", row.Topology, $"{isInMemory}", $"{isExactlyOnce}"]);
    }

    /// <summary>
    /// Times a new application from its first record until the broker has the commit of its last one.
    /// </summary>
    /// <param name="isChecked">Whether to read the output for <see cref="Pass.Result"/>.</param>
    public async Task<Pass> ProcessAsync(Broker broker, Row row, string input, string folder, bool isChecked)
    {
        var application = $"{input}-{Guid.NewGuid():N}";
        var records = row.Records + row.Others;
        await broker.Client.Admin.CreateTopicAsync($"{application}-out", Topics.Partitions);
        var pass = await RunAsync(
            $"{broker.Address} {application} {input} {records} {folder}", async cancellationToken =>
            {
                while ((await broker.Client.Admin.ListGroupOffsetsAsync(application, cancellationToken))
                    .Values.Sum(position =>
                    position.Offset) < records)
                {
                    await Task.Delay(TimeSpan.FromMilliseconds(10), cancellationToken);
                }
            });
        return isChecked
            ? pass with { Result = await Topics.SummarizeAsync(broker.Client, $"{application}-out", row.IsTable) }
            : pass;
    }

    /// <summary>Times an application from its start until it runs, with whatever state lies in the folder.</summary>
    public Task<Pass> StartAsync(Broker broker, string application, int keys, string folder) =>
        RunAsync($"{broker.Address} {application} {application} {keys} {folder}", _ => Task.CompletedTask);

    public void Dispose()
    {
        process.StandardInput.Close();
        if (!process.WaitForExit(TimeSpan.FromSeconds(5)))
        {
            process.Kill();
        }

        process.Dispose();
    }

    // Java can run a source file, but the compiler would then count as memory of Kafka Streams.
    private static void CompilePasses(string jars, string classes)
    {
        var source = Path.Combine(AppContext.BaseDirectory, "Passes.java");
        using var compiler = Process.Start("javac", ["-proc:none", "-cp", jars, "-d", classes, source]);
        compiler.WaitForExit();
        if (compiler.ExitCode != 0)
        {
            throw new InvalidOperationException($"javac has ended with exit code {compiler.ExitCode}.");
        }
    }

    private static Library Start(string name, string program, string[] arguments) =>
        new(name, Process.Start(
            new ProcessStartInfo(program, arguments) { RedirectStandardInput = true, RedirectStandardOutput = true })!);

    private async Task<Pass> RunAsync(string line, Func<CancellationToken, Task> finish)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        await process.StandardInput.WriteLineAsync(line);
        await ExpectAsync("begun", timeout.Token);
        var begun = Stopwatch.GetTimestamp();
        var cpuTimeBefore = ProcessorTime();
        await ExpectAsync("done", timeout.Token);
        await finish(timeout.Token);
        var time = Stopwatch.GetElapsedTime(begun);
        var cpuTime = ProcessorTime() - cpuTimeBefore;
        var closed = await ExpectAsync("closed", timeout.Token);
        return new Pass(time, cpuTime, long.Parse(closed[2], null), $"a store with the checksum {closed[1]}");
    }

    private TimeSpan ProcessorTime()
    {
        process.Refresh();
        return process.TotalProcessorTime;
    }

    /// <summary>
    /// Returns the words of the next output line that starts with <paramref name="word"/>. Other lines, such as the
    /// library's log, are forwarded to standard error.
    /// </summary>
    private async Task<string[]> ExpectAsync(string word, CancellationToken cancellationToken)
    {
        while (await process.StandardOutput.ReadLineAsync(cancellationToken) is { } line)
        {
            var words = line.Split(' ');
            if (words[0] == word)
            {
                return words;
            }

            await Console.Error.WriteLineAsync(line);
        }

        throw new InvalidOperationException($"{name} has ended before it had {word}.");
    }
}
