using System.Diagnostics;
using System.Text.Json;
using Milena.Support;

namespace Milena.Bench.Compare;

/// <summary>
/// Runs a row of <c>bench-streams compare</c>. Its systems are the two libraries, both on a broker of Milena.
/// </summary>
internal sealed class StreamsRow(string name, string streamsRow) : Row(name)
{
    private static readonly TimeSpan CancellationInterval = TimeSpan.FromSeconds(1);

    private sealed record Pass(string Library, double RecordsPerSecond, double PeakMebibytes);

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
            foreach (var line in File.ReadLines(file))
            {
                var pass = JsonSerializer.Deserialize<Pass>(line)!;
                measurements.AddSample(Name, Units.RecordRate, pass.Library, pass.RecordsPerSecond);
                measurements.AddSample(Name, Units.Memory, pass.Library, pass.PeakMebibytes);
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
            $"--turns={options.Rounds}", $"--warm-up={options.WarmUp.TotalSeconds / 2}", $"--scale={options.Scale}",
        ];
        return new(
            Checkout.InProject("Bench.Streams", "bin", Checkout.Configuration, "net10.0", "bench-streams"), arguments);
    }
}
