using System.Diagnostics;
using System.Globalization;
using Milena.Client;
using Milena.Commands;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

/// <summary>Stops commands with a signal, which needs a process for each.</summary>
[Trait("Set", "Full")]
public sealed class StoppedCommandTests(MilenaFixture milena) : CommandTest(milena), IClassFixture<MilenaFixture>
{
    private const string StoppedMessage = "Stopped before the work was done.";

    [SkippableFact]
    public async Task Consume_fails_if_it_is_stopped_before_the_last_record()
    {
        const int recordCount = 200;
        var topic = NewName("long");
        await Client.Admin.CreateTopicAsync(topic, partitions: 1);
        var value = new string('v', 200_000);
        for (var i = 0; i < recordCount; i++)
        {
            await Client.SendAsync(topic, "key", value);
        }

        using var consume = StartCommand("consume", topic, "--from", "earliest", "--values-only");
        await consume.StandardOutput.ReadLineAsync(Wait.Token());

        // The full pipe holds the command until the test reads on.
        var stopped = await StopAsync(consume);

        Assert.InRange(stopped.Lines.Count, 0, recordCount - 2);
        Assert.Equal(ExitCodes.Failure, stopped.ExitCode);
        Assert.Contains(StoppedMessage, stopped.Errors, StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task Consume_succeeds_if_it_is_stopped_while_it_follows()
    {
        var topic = NewName("followed");
        await Client.Admin.CreateTopicAsync(topic, partitions: 1);
        await Client.SendAsync(topic, "key", "first");
        using var consume = StartCommand("consume", topic, "--from", "earliest", "--follow", "--values-only");
        Assert.Equal("first", await consume.StandardOutput.ReadLineAsync(Wait.Token()));

        var stopped = await StopAsync(consume);

        Assert.Equal("", stopped.Succeeded());
    }

    [SkippableFact]
    public async Task Produce_ends_if_it_is_stopped_while_it_waits_for_a_line()
    {
        var topic = NewName("typed");
        await Client.Admin.CreateTopicAsync(topic, partitions: 1);
        using var produce = StartCommand("produce", topic);
        await produce.StandardInput.WriteLineAsync("first");
        var consumed = await RunAsync("consume", topic, "--from", "earliest", "--follow", "--max", "1", "--values-only")
            .InTime();
        Assert.Equal("first\n", consumed.Succeeded());

        var stopped = await StopAsync(produce);

        Assert.Equal(ExitCodes.Failure, stopped.ExitCode);
        Assert.Contains(StoppedMessage, stopped.Errors, StringComparison.Ordinal);
    }

    private Process StartCommand(params string[] arguments)
    {
        Skip.If(OperatingSystem.IsWindows(), "Windows has no command that sends a signal.");
        return Process.Start(new ProcessStartInfo(NodeProcess.Program, [.. arguments, "--server", Server])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
    }

    /// <returns>The exit code, and what the test had not read yet.</returns>
    private static async Task<Run> StopAsync(Process command)
    {
        try
        {
            ExternalProgram.Run("kill", "-TERM", command.Id.ToString(CultureInfo.InvariantCulture)).EnsureSuccess();
            var output = await command.StandardOutput.ReadToEndAsync().InTime();
            var errors = await command.StandardError.ReadToEndAsync().InTime();
            await command.WaitForExitAsync(Wait.Token());
            return new Run(command.ExitCode, output, errors);
        }
        finally
        {
            command.Kill();
        }
    }
}
