using System.Diagnostics;
using Milena.Client.Sql;
using Milena.Support;

namespace Milena.MultiNode.Tests.Startup;

/// <summary>Tests the <c>milena demo</c> command.</summary>
[Trait("Set", "Full")]
public sealed class DemoTests
{
    [Fact]
    public async Task The_demo_produces_query_results_and_deletes_its_folder_on_exit()
    {
        using var timeout = new CancellationTokenSource(Wait.Timeout);
        string[] options =
        [
            "--listen", "--cluster-listen", "--quorum-listen", "--registry-listen", "--rest-listen",
            "--connect-listen", "--sql-listen",
            "--console-listen"
        ];
        var addresses = options.ToDictionary(option => option, _ => $"127.0.0.1:{FreePorts.One()}");
        using var demo = Process.Start(
            new ProcessStartInfo(
                NodeProcess.Program, ["demo", .. addresses.SelectMany(address => new[] { address.Key, address.Value })])
            { RedirectStandardOutput = true })!;
        try
        {
            var lines = new List<string>();
            while (lines.LastOrDefault()?.Contains("Ctrl+C", StringComparison.Ordinal) != true)
            {
                lines.Add(
                    await demo.StandardOutput.ReadLineAsync(timeout.Token)
                        ?? throw new InvalidOperationException($"The demo has ended: {string.Join('\n', lines)}"));
            }

            Assert.Contains($"http://{addresses["--console-listen"]}/", lines[0]);
            var folder = Path.GetDirectoryName(
                lines.Single(line => line.Contains("red-widgets.txt", StringComparison.Ordinal)).Split(' ')[^1])!;
            Assert.True(Directory.Exists(folder));

            using var sql = new SqlClient($"http://{addresses["--sql-listen"]}").With("auto.offset.reset", "earliest");
            string[] results = ["widgets_red", "widgets_by_line", "warm_sensors", "orders_by_city", "widgets_damp"];
            await Task.WhenAll(results.Select(async result => Assert.Single(
                await sql.QueryAsync($"SELECT * FROM {(SqlStatement)result} EMIT CHANGES LIMIT 1", timeout.Token)
                    .ToListAsync(timeout.Token))));

            using (var kill = Process.Start("kill", ["-TERM", $"{demo.Id}"]))
            {
                await kill.WaitForExitAsync(timeout.Token);
            }

            await demo.WaitForExitAsync(timeout.Token);
            Assert.Equal((0, false), (demo.ExitCode, Directory.Exists(folder)));
        }
        finally
        {
            if (!demo.HasExited)
            {
                demo.Kill();
            }
        }
    }
}
