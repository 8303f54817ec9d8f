using Milena.Cli;
using Milena.Client;
using Milena.Commands;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

/// <summary>Runs commands as the program does, against a broker that the tests of a class share.</summary>
public abstract class CommandTest(MilenaFixture milena)
{
    protected MilenaClient Client => milena.Broker.Client;

    protected string Server => milena.Broker.BootstrapServers;

    /// <summary>A name that no other test has.</summary>
    protected static string NewName(string what) => $"{what}-{Guid.NewGuid():N}";

    /// <param name="typed">What the user answers to questions; null where there is no terminal.</param>
    protected Task<Run> RunAsync(string[] arguments, string? typed = null) => Run.OfAsync([.. arguments, "--server", Server], typed);

    protected Task<Run> RunAsync(params string[] arguments) => RunAsync(arguments, typed: null);

    /// <summary>
    /// Runs a command again until it ends as expected. Any node of a cluster answers, and each hears of a change a moment after the one that decided
    /// on it.
    /// </summary>
    protected Task<Run> RunUntilAsync(Func<Run, bool> expected, params string[] arguments) =>
        Wait.UntilAsync(() => RunAsync(arguments), expected, run => $"milena {string.Join(' ', arguments)}: {run}");
}

/// <summary>What a command has written, and how it has ended.</summary>
public sealed record Run(int ExitCode, string Output, string Errors)
{
    /// <summary>What stands in the output and is no text.</summary>
    public byte[] Bytes { get; init; } = [];

    public IReadOnlyList<string> Lines => Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    public static async Task<Run> OfAsync(string[] arguments, string? typed = null)
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var errors = new StringWriter { NewLine = "\n" };
        var bytes = new MemoryStream();
        var terminal = new Terminal(output, errors) { ReadLine = typed is null ? null : () => typed, OpenBytes = () => bytes };
        return new Run(await new CommandTree([]).RunAsync(arguments, terminal), output.ToString(), errors.ToString()) { Bytes = bytes.ToArray() };
    }

    /// <summary>The output, where the command has succeeded.</summary>
    public string Succeeded()
    {
        Assert.Equal((ExitCodes.Success, ""), (ExitCode, Errors));
        return Output;
    }
}
