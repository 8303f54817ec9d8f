using System.Text.Json;
using System.Text.RegularExpressions;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>
/// Verifies that a node's log explains failures to an operator and stays quiet during normal operation.
/// </summary>
[Trait("Set", "Full")]
public sealed partial class LogTests
{
    private const string Topic = "kept";

    [Fact]
    public void A_clean_start_and_stop_log_no_warnings_even_with_connected_clients()
    {
        using var node = new NodeProcess().Start();
        using var client = new WireClient("127.0.0.1", node.Port);
        client.CreateTopic(Topic);
        Assert.Equal(0, node.Stop());
        Assert.Empty(GetFailureLines(node));
        Assert.Matches("This node stops.*\n.*This node has stopped", node.Output);
        node.Start();
        Assert.Equal(0, node.Stop());
        Assert.Empty(GetFailureLines(node));
    }

    [Fact]
    public void A_start_after_a_kill_logs_the_result_of_partition_recovery()
    {
        using var node = new NodeProcess().Start();
        using (var client = new WireClient("127.0.0.1", node.Port))
        {
            client.CreateTopic(Topic);
        }

        node.Kill();
        node.Start();
        node.AwaitOutput($"{node.Data}: 1 partitions are checked, of which 0 had to be repaired");
        Assert.Matches($"Warning .*{Regex.Escape(node.Data)} was not closed by the last run", node.Output);
    }

    [SkippableFact]
    public void JSON_log_lines_stay_valid_when_values_contain_special_characters()
    {
        Skip.If(OperatingSystem.IsWindows(), "Windows has no such names.");
        var parent = Directory.CreateTempSubdirectory("milena-named-");
        try
        {
            var data = Path.Combine(parent.FullName, "a \"quoted\"\n{\"level\":\"Forged\"}\u001b[31m \u00e9");
            using var node = new NodeProcess(data).Start("--set", "milena.log-format=json");
            Assert.Equal(0, node.Stop());
            var lines = node.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(line => JsonDocument.Parse(line).RootElement)
                .ToList();
            Assert.All(lines, line =>
            {
                Assert.Equal(TimeSpan.Zero, line.GetProperty("time").GetDateTimeOffset().Offset);
                Assert.Equal("Information", line.GetProperty("level").GetString());
                Assert.StartsWith("Milena.", line.GetProperty("category").GetString(), StringComparison.Ordinal);
            });
            var emptyDirectoryEntry = Assert.Single(
                lines,
                line => line.GetProperty("message").GetString()!.Contains("held no data", StringComparison.Ordinal));
            Assert.Equal(data, emptyDirectoryEntry.GetProperty("fields").GetProperty("Directory").GetString());
            Assert.Contains(data, emptyDirectoryEntry.GetProperty("message").GetString(), StringComparison.Ordinal);
        }
        finally
        {
            parent.Delete(recursive: true);
        }
    }

    [SkippableFact]
    public void A_full_disk_is_reported_as_a_shortage_without_a_stack_trace()
    {
        var data = Directory.CreateTempSubdirectory("milena-full-");
        try
        {
            string[] unshareArguments =
            [
                "--user", "--map-root-user", "--mount", "sh", "-c",
                "mount -t tmpfs -o size=12m tmpfs \"$0\" && exec \"$@\"", data.FullName
            ];
            Skip.If(!CanRun("unshare", [.. unshareArguments, "true"]), "Mounts in a namespace are not permitted here.");
            using var node = new NodeProcess(data.FullName) { Launcher = ["unshare", .. unshareArguments] };
            node.Start();
            using (var client = new WireClient("127.0.0.1", node.Port))
            {
                client.CreateTopic(Topic);
                while (Produce(client, valueBytes: 100_000) == ErrorCode.None)
                {
                    // Until the disk is full.
                }
            }

            node.AwaitOutput("No space left on device");
            Assert.Contains(
                GetFailureLines(node), line => line.Contains("until a shortage ends", StringComparison.Ordinal));
            Assert.All(GetFailureLines(node), line => Assert.Contains(" Warning ", line, StringComparison.Ordinal));
            Assert.True(node.IsRunning);
        }
        finally
        {
            data.Delete(recursive: true);
        }
    }

    private static bool CanRun(string program, string[] arguments) =>
        OperatingSystem.IsLinux() && ExternalProgram.Run(program, arguments).ExitCode == 0;

    /// <returns>Null where the node closed the connection.</returns>
    private static ErrorCode? Produce(WireClient client, int valueBytes) =>
        (client.Ask(ApiKey.Produce, 9, new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = (int)Wait.Timeout.TotalMilliseconds,
            TopicData =
            [
                new()
                {
                    Name = Topic,
                    PartitionData = [new() { Records = new Records(Batches.Plain(valueBytes: valueBytes)) }],
                },
            ],
        }) as ProduceResponse)?.Responses[0].PartitionResponses[0].ErrorCode;

    /// <summary>Returns the log lines of level Warning or higher, and all stack trace lines.</summary>
    private static IEnumerable<string> GetFailureLines(NodeProcess node) =>
        node.Output.Split('\n').Where(line => Failure().IsMatch(line));

    [GeneratedRegex(@"^\S+ (Warning|Error|Critical) |^   at ")]
    private static partial Regex Failure();
}
