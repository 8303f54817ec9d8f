using Milena.Cli;
using Milena.Client;
using Milena.Commands;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

/// <summary>Runs commands as the program does, against a broker that the tests of a class share.</summary>
public abstract class CommandTest(MilenaFixture milena)
{
    protected MilenaTestBroker Broker => milena.Broker;

    protected MilenaClient Client => milena.Broker.Client;

    protected string Server => milena.Broker.BootstrapServers;

    /// <summary>A name that no other test has.</summary>
    protected static string NewName(string what) => $"{what}-{Guid.NewGuid():N}";

    /// <param name="typed">What the user types at prompts; null where there is no terminal.</param>
    /// <remarks>
    /// Waits until every node has applied the command's changes, because the next request may go to any node.
    /// </remarks>
    protected async Task<Run> RunAsync(string[] arguments, string? typed = null)
    {
        var run = await Run.OfAsync([.. arguments, "--server", Server], typed);
        await milena.Broker.WaitForMetadataAsync(Wait.Token());
        return run;
    }

    protected Task<Run> RunAsync(params string[] arguments) => RunAsync(arguments, typed: null);
}

/// <summary>The exit code, standard output and standard error of a command.</summary>
public sealed record Run(int ExitCode, string Output, string Errors)
{
    /// <summary>The command's binary output.</summary>
    public byte[] Bytes { get; init; } = [];

    public IReadOnlyList<string> Lines => Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    public static async Task<Run> OfAsync(string[] arguments, string? typed = null)
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var errors = new StringWriter { NewLine = "\n" };
        var bytes = new MemoryStream();
        var terminal = new Terminal(output, errors)
        {
            ReadLine = typed is null ? null : () => typed,
            OpenBytes = () => bytes,
        };
        return new Run(await new CommandTree([]).RunAsync(arguments, terminal), output.ToString(), errors.ToString())
        {
            Bytes = bytes.ToArray(),
        };
    }

    /// <summary>Asserts that the command succeeded with nothing on standard error, and returns its output.</summary>
    public string Succeeded()
    {
        Assert.Equal((ExitCodes.Success, ""), (ExitCode, Errors));
        return Output;
    }
}
