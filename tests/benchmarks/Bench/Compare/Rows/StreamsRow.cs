using System.Diagnostics;
using System.Text.Json;
using Milena.Support;

namespace Milena.Bench.Compare;

/// <summary>
/// Runs a row of <c>bench-streams compare</c>. Its systems are the two libraries, both on a broker of Milena.
/// </summary>
internal sealed class StreamsRow(string name, string streamsRow) : Row(name)
{
    // bench-streams does not know whether a library's JIT compiler is still busy, so it warms up for longer.
    private const int WarmUpFactor = 3;

    private static readonly TimeSpan CancellationInterval = TimeSpan.FromSeconds(1);

    private sealed record Pass(
        string Library, double RecordsPerSecond, double PeakMebibytes, TimeSpan WarmUp, double? WarmUpChange);

    /// <summary>The row's name in <c>bench-streams</c>.</summary>
    public string Topology => streamsRow;

    // Milena.Streams is compiled into bench-streams, so the baseline build's version cannot be measured.
    public override bool Supports(string system, int nodes) =>
        nodes == 1 && system is SystemNames.Kafka or SystemNames.Milena;

    public void MeasureAllRounds(CompareOptions options, Measurements measurements, CancellationToken stop)
    {
        var folder = Directory.CreateTempSubdirectory("bench-streams-");
        try
        {
            var file = Path.Combine(folder.FullName, "passes.jsonl");
            var command = BuildCommand(options, file);

            // A program that is killed cannot delete its own files.
            command.Environment["TMPDIR"] = folder.FullName;
            RunToEnd(command, stop);
            var passes = File.ReadLines(file).Select(line => JsonSerializer.Deserialize<Pass>(line)!).ToList();
            foreach (var pass in passes)
            {
                measurements.AddSample(Name, Units.RecordRate, pass.Library, pass.RecordsPerSecond);
                measurements.AddSample(Name, Units.Memory, pass.Library, pass.PeakMebibytes);
            }

            foreach (var pass in passes.DistinctBy(pass => pass.Library))
            {
                measurements.AddWarmUp(Name, pass.Library, pass.WarmUp, pass.WarmUpChange);
            }
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static void RunToEnd(ProcessStartInfo command, CancellationToken stop)
    {
        using var program = new RunningProgram(command);
        while (program.TryWaitForExit(CancellationInterval) is null)
        {
            stop.ThrowIfCancellationRequested();
        }

        if (program.WaitForExit() != 0)
        {
            throw new BenchException(program.Text, BenchException.Failed);
        }
    }

    private ProcessStartInfo BuildCommand(CompareOptions options, string file)
    {
        string[] arguments =
        [
            "compare", $"--rows={streamsRow}", "--brokers=milena",
            $"--libraries={string.Join(',', options.FindSystems(this))}",
            $"--milena={options.MilenaProgram}", $"--kafka-libs={options.KafkaLibraries}", $"--json={file}",
            $"--turns={options.Rounds}", $"--scale={options.Scale}",
            $"--warm-up={options.WarmUp.TotalSeconds * WarmUpFactor}",
        ];
        return new(
            Checkout.InProject("Bench.Streams", "bin", Checkout.Configuration, "net11.0", "bench-streams"), arguments);
    }
}
