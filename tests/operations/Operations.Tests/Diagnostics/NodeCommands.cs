using System.Text.RegularExpressions;
using Milena.Commands;
using Milena.Node;
using Milena.Operations.Diagnostics;
using Milena.Operations.Modules;
using Milena.Operations.Tests.Cli;
using Milena.Support;

namespace Milena.Operations.Tests.Diagnostics;

/// <summary>Runs command lines as alerts print them, with the addresses of one node added.</summary>
internal sealed class NodeCommands(NodeProcess node)
{
    private const string ConnectListen = "MILENA_CONNECT_LISTEN";
    private const string SqlListen = "MILENA_SQL_LISTEN";

    /// <summary>Returns the command at the end of a finding's advice, without the program name.</summary>
    public static string ExtractCommand(Finding finding) => finding.Remedy.Split(": milena ")[1];

    /// <summary>Enables Connect and SQL on the node, effective from its next start.</summary>
    public void AddServices()
    {
        node.Variables[ConnectListen] = $"127.0.0.1:{FreePorts.One()}";
        node.Variables[SqlListen] = $"127.0.0.1:{FreePorts.One()}";
    }

    public async Task<Run> RunAsync(string line)
    {
        // Split as a shell does: an argument is single-quoted, double-quoted, or free of white space.
        var words = Regex.Matches(line, """'(?<word>[^']*)'|"(?<word>[^"]*)"|(?<word>\S+)""")
            .Select(match => match.Groups["word"].Value)
            .ToList();
        string[] address = words[0] switch
        {
            "connect" => ["--worker", $"http://{node.Variables[ConnectListen]}"],
            "sql" => ["--server", $"http://{node.Variables[SqlListen]}"],
            _ => ["--server", node.Address],
        };
        using var output = new StringWriter { NewLine = "\n" };
        using var errors = new StringWriter { NewLine = "\n" };
        var exitCode =
            await new CommandList(NodeModules.All, "").RunAsync([.. words, .. address], new Terminal(output, errors));
        return new Run(exitCode, output.ToString(), errors.ToString());
    }

    /// <summary>Runs a command, asserts that it succeeds, and returns its output.</summary>
    public async Task<string> SucceedAsync(string line)
    {
        var run = await RunAsync(line);
        Assert.True(run.ExitCode == ExitCodes.Success, $"{line}: {run}");
        return run.Output;
    }
}
