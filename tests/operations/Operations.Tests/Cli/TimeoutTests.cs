using Milena.Cli;
using Milena.Cli.Sql;
using Milena.Commands;

namespace Milena.Operations.Tests.Cli;

public sealed class TimeoutTests
{
    [Fact]
    public async Task A_cancellation_without_a_signal_is_reported_as_a_timeout()
    {
        using var errors = new StringWriter();

        var exitCode = await new CommandTree([new CancelledCommand()])
            .RunAsync(["wait"], new Terminal(TextWriter.Null, errors));

        Assert.Equal(ExitCodes.Unreachable, exitCode);
        Assert.StartsWith("milena: A request has timed out", errors.ToString());
    }

    [Theory]
    [InlineData(true, ExitCodes.Success)]
    [InlineData(false, ExitCodes.Unreachable)]
    public async Task A_cancelled_statement_succeeds_only_if_the_user_has_ended_it(bool isInterrupted, int expected)
    {
        using var screen = new Screen(new Terminal(TextWriter.Null, TextWriter.Null), null);

        var exitCode = await SqlCommand.RunAndReportErrorsAsync(
            new Uri("http://127.0.0.1"), screen, "", () => throw new TaskCanceledException(), new(isInterrupted));

        Assert.Equal(expected, exitCode);
    }

    private sealed class CancelledCommand : ICommand
    {
        public string Name => "wait";

        public string Summary => "";

        public string Help => "";

        public Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal) =>
            Task.FromCanceled<int>(new CancellationToken(canceled: true));
    }
}
