using System.Diagnostics;
using System.Text.RegularExpressions;
using Milena.Support;
using Milena.Testing;

namespace Milena.Streams.Integration.Tests;

/// <summary>Tests an application whose state fills its disk, which is a small private tmpfs.</summary>
[Trait("Set", "Full")]
public sealed class StateFullDiskTests
{
    private const int Keys = 24_000;

    [SkippableFact]
    public async Task An_application_fails_on_a_full_disk_and_recovers_on_a_larger_one()
    {
        var folder = Directory.CreateTempSubdirectory("milena-full-").FullName;
        string[] smallDisk =
        [
            "--user", "--map-root-user", "--mount", "sh", "-c",
            "mount -t tmpfs -o size=12m tmpfs \"$0\" && exec \"$@\"", folder,
        ];
        Skip.If(
            !OperatingSystem.IsLinux() || (await RunAsync("unshare", [.. smallDisk, "true"], default)).ExitCode != 0,
            "Mounts in a namespace are not permitted here.");
        var deadline = Wait.Token();
        await using var broker = await MilenaTestBroker.StartAsync(
            new TestBrokerOptions { Topics = ["load", "load-table", "load-out"] }, deadline);
        var random = new Random(3);
        var value = new byte[750];
        for (var i = 0; i < Keys; i++)
        {
            // Use random values, so that RocksDB cannot compress them.
            random.NextBytes(value);
            await broker.Client.PostAsync("load-table", $"key-{i}", Convert.ToBase64String(value), deadline);
        }

        await broker.Client.Producer.FlushAsync(deadline);
        var (exitCode, error) = await RunAsync(
            "unshare",
            [.. smallDisk, BenchStreams.Program, "run", broker.BootstrapServers, "full", "join", folder],
            deadline);
        Assert.NotEqual(0, exitCode);
        Assert.Contains("The disk fails that keeps the state store load-table", error, StringComparison.Ordinal);
        Assert.Contains("No space left on device", error, StringComparison.Ordinal);

        broker.Clock.Advance(BenchStreams.SessionTimeout);
        var builder = new StreamsBuilder();
        builder.Stream<string, string>("load")
            .Join(builder.Table<string, string>("load-table"), (one, other) => one + other)
            .To("load-out");
        var table = Regex.Match(builder.Build().Describe(), @"load-table-STATE-STORE-\d+").Value;
        await using var app = builder.Start(
            broker.Client,
            "full",
            new StreamsOptions { Disk = new Disk.RocksDisk(folder), StateMemoryBytes = 1 << 20 });
        await app.WhenRunningAsync(deadline);
        await broker.Client.SendAsync("load", $"key-{Keys - 1}", "last ");
        await foreach (var joined in broker.Client.ConsumeAsync<string, string>("load-out", "reader")
            .WithCancellation(deadline))
        {
            Assert.Equal("last " + Convert.ToBase64String(value), joined.Value);
            break;
        }

        Assert.Equal(Keys, app.KeyValueStore<string, string>(table).All().Count());
        await app.DisposeAsync();
        Directory.Delete(folder, recursive: true);
    }

    private static async Task<(int ExitCode, string Error)> RunAsync(
        string program, IEnumerable<string> arguments, CancellationToken cancellation)
    {
        using var process = Process.Start(
            new ProcessStartInfo(program, arguments) { RedirectStandardError = true, RedirectStandardOutput = true })!;
        try
        {
            var output = process.StandardOutput.ReadToEndAsync(cancellation);
            var error = process.StandardError.ReadToEndAsync(cancellation);
            await process.WaitForExitAsync(cancellation);
            await output;
            return (process.ExitCode, await error);
        }
        finally
        {
            if (!process.HasExited)
            {
                process.Kill(entireProcessTree: true);
            }
        }
    }
}
