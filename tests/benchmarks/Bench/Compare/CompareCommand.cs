using System.Runtime.InteropServices;
using System.Text.Json;
using Milena.Support;

namespace Milena.Bench.Compare;

/// <summary><c>bench compare</c>: checks what it needs, measures, and publishes each row that has succeeded.</summary>
internal static class CompareCommand
{
    public static void Run(string[] arguments, CancellationToken stop)
    {
        if (arguments.Any(argument => argument is "--help" or "-h"))
        {
            Console.WriteLine(CompareOptions.Help);
            return;
        }

        var options = CompareOptions.Parse(arguments);
        CheckPrerequisites(options);
        var measurements = new Measurements();
        if (options.WritesPages)
        {
            CreateFigures(options, measurements).CheckConditions(Checkout.Root);
        }

        if (options.BaselineRelease is { } release)
        {
            options = options with { BaselineProgram = ProvideRelease(release) };
        }

        var table = new ComparisonTable(options, measurements, Console.Out);
        table.PrintHeader();
        new Comparison(options, measurements, ReportRow, stop).MeasureRows();

        if (options.JsonFile is not null)
        {
            File.WriteAllText(
                options.JsonFile, JsonSerializer.Serialize(measurements.Samples, JsonSerializerOptions.Web));
        }

        if (options.WritesPages && measurements.FindColdRows() is { Count: > 0 } coldRows)
        {
            throw new BenchException(
                $"Cold rows are not written. Repeat --rows {string.Join(',', coldRows)} with a longer --warm-up.",
                BenchException.Failed);
        }

        // A row is written at once, so that the failure of a later one does not waste it.
        void ReportRow(string row, TimeSpan duration)
        {
            table.PrintRow(row, duration);
            if (options.WritesPages && !measurements.FindColdRows().Contains(row))
            {
                PublishRow(options, measurements, row);
            }
        }
    }

    private static string ProvideRelease(string version)
    {
        Console.Error.WriteLine($"The baseline is release {version}. Its first use builds it, which takes minutes.");
        var folder = ReleaseCache.FindOrBuildPrecompiled(version);
        Require(folder is not null, $"This clone does not reach back to release {version}.");
        return Path.Combine(folder!, "milena");
    }

    private static void PublishRow(CompareOptions options, Measurements measurements, string row)
    {
        var figures = CreateFigures(options with { RowNames = [row] }, measurements);
        Console.WriteLine($"{row,-15} is written to {string.Join(" and ", figures.WritePages(Checkout.Root))}");
    }

    private static PublishedFigures CreateFigures(CompareOptions options, Measurements measurements)
    {
        var machine = new BenchMachine(
            Environment.ProcessorCount,
            ReadProcessorName(),
            KafkaCluster.FindVersion(options.KafkaLibraries)!,
            KafkaCluster.ReadJavaVersion());
        return new PublishedFigures(options, machine, measurements.FindMedian);
    }

    private static void CheckPrerequisites(CompareOptions options)
    {
        Require(OperatingSystem.IsLinux(), "bench compare runs only on Linux.");
        Require(File.Exists(options.MilenaProgram), $"There is no program '{options.MilenaProgram}'.");
        Require(
            options.BaselineProgram is null || File.Exists(options.BaselineProgram),
            $"There is no program '{options.BaselineProgram}'.");
        Require(
            !options.WritesPages || !IsInMemory(Path.GetTempPath()),
            "--write needs TMPDIR on a disk: in memory, a sync costs nothing.");
        Require(!options.WritesPages || Checkout.Configuration == "Release", "--write needs a Release build.");
        if (options.Systems.Contains(SystemNames.Kafka))
        {
            Require(
                KafkaCluster.FindVersion(options.KafkaLibraries) is not null,
                "KAFKA_LIBS must name a folder with Kafka's jars.");
        }

        if (options.JsonFile is { } file)
        {
            Require(
                Directory.Exists(Path.GetDirectoryName(file)) && !Directory.Exists(file),
                $"'{file}' is not a file in an existing folder.");
        }
    }

    private static bool IsInMemory(string folder)
    {
        var result = ExternalProgram.Run("stat", "-f", "-c", "%T", folder);
        Require(result.ExitCode == 0, $"The file system of '{folder}' is unknown: {result.Error.Trim()}");
        return result.Output.Trim() is "tmpfs" or "ramfs";
    }

    private static void Require(bool condition, string message)
    {
        if (!condition)
        {
            throw new BenchException(message, BenchException.Unusable);
        }
    }

    private static string ReadProcessorName()
    {
        var line = File.ReadLines("/proc/cpuinfo")
            .FirstOrDefault(line => line.StartsWith("model name", StringComparison.Ordinal));
        return line?.Split(':', 2)[1].Trim() ?? RuntimeInformation.ProcessArchitecture.ToString();
    }
}
