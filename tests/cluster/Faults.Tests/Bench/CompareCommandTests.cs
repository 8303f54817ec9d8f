using System.Diagnostics;
using System.Text.Json;
using Milena.Bench;
using Milena.Bench.Compare;
using Milena.Support;

namespace Milena.Faults.Tests.Bench;

/// <summary>Runs <c>bench compare</c> as a process, with minimal measurement rounds.</summary>
[Trait("Set", "Full")]
public sealed class CompareCommandTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-compare-");

    private string JsonFile => Path.Combine(_folder.FullName, "figures.json");

    public void Dispose() => _folder.Delete(recursive: true);

    [SkippableFact]
    public void The_selected_rows_are_measured_on_each_system_that_supports_them()
    {
        var output = RunTrial(
            "--systems", "floor,milena", "--rows", "durable,fetch-1m,waiting,coordinators", "--warm-up", "0.01")
            .EnsureSuccess();

        var samples =
            JsonSerializer.Deserialize<FigureSample[]>(File.ReadAllText(JsonFile), JsonSerializerOptions.Web)!;
        Assert.Equal(
            [
                "durable floor",
                "durable milena",
                "fetch-1m floor",
                "fetch-1m milena",
                "waiting milena",
                "commits milena",
                "transactions milena",
            ],
            samples.Where(sample => sample is { Unit: "p99 ms", Value: > 0 })
                .Select(sample => $"{sample.Row} {sample.System}"));
        Assert.StartsWith("A trial", output);
        // A table row: name, unit and three numbers.
        Assert.Matches(@"\nfetch-1m +MB/s( +[\d.,]+){3}\n", output);
        Assert.Matches(@"\ncommits +warm-up; change +- +(COLD )?\d+ s; \d+%\n", output);
    }

    [SkippableTheory]
    [InlineData("durable")]
    [InlineData("memory")]
    public void A_node_that_exits_fails_the_run_without_a_result(string row)
    {
        var result = RunTrial("--systems", "milena", "--baseline", "/bin/false", "--rows", row);

        Assert.Equal(BenchException.Failed, result.ExitCode);
        Assert.Contains("baseline failed: A node has ended with exit code 1", result.Error);
        Assert.DoesNotContain(row, result.Output);
        Assert.False(File.Exists(JsonFile));
    }

    [SkippableFact]
    public void Figures_from_tmpfs_are_not_published()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "The load uses epoll");
        var command =
            new ProcessStartInfo("dotnet", [Path.Combine(AppContext.BaseDirectory, "bench.dll"), "compare", "--write"]);
        command.Environment["TMPDIR"] = "/dev/shm";
        // Without the jars, no measurement starts even if the check is broken.
        command.Environment.Remove("KAFKA_LIBS");

        var result = ExternalProgram.Run(command);

        Assert.Equal(BenchException.Unusable, result.ExitCode);
        Assert.Contains("--write needs TMPDIR on a disk", result.Error);
    }

    private ProgramResult RunTrial(params string[] arguments)
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "The load uses epoll");
        string[] trial = ["--rounds", "1", "--seconds", "0.1", "--warm-up", "0", "--scale", "0.01", "--json", JsonFile];
        var program = Path.Combine(AppContext.BaseDirectory, "bench.dll");
        return ExternalProgram.Run(new ProcessStartInfo("dotnet", [program, "compare", .. trial, .. arguments]));
    }
}
