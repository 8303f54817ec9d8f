using System.Text.RegularExpressions;
using Milena.Compatibility.Tests.Conformance;
using Milena.Repository.Tests.Outputs;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>
/// Runs a guide's code blocks in bash in an empty folder, and compares what they print with the output that the guide
/// shows.
/// </summary>
internal sealed class GuideShell : IDisposable
{
    /// <summary>Stands for <see cref="Folder"/> in the output that a guide shows.</summary>
    private const string ShownFolder = "/home/you";

    private readonly string _prelude;

    /// <param name="prelude">Commands to run before each block. They may define <c>milena</c> differently.</param>
    public GuideShell(string prelude = "")
    {
        Clients.Require("bash", "the page's lines are bash");
        _prelude = prelude;
        Folder = Directory.CreateTempSubdirectory("milena-guide-").FullName;
    }

    public string Folder { get; }

    /// <summary>Runs the block once. A failing command throws, and so does other output than the guide's.</summary>
    /// <returns>Its standard output; with its standard error, if the guide shows the output.</returns>
    public string Run(CodeBlock block)
    {
        var printed = Execute(block).EnsureSuccess();
        block.Output?.Verify(RestoreShownValues(block, printed));
        return printed;
    }

    /// <summary>Repeats a block that changes nothing, until it prints the output that the guide shows.</summary>
    /// <param name="pattern">Matches the awaited state. An update of the guide takes the first such output.</param>
    public void RunUntil(CodeBlock block, string pattern, int exitCode = 0)
    {
        var printed = "";
        Wait.Until(
            () =>
            {
                var result = Execute(block);
                printed = RestoreShownValues(block, result.Text);
                var isAsShown = OutputBlock.IsUpdating || block.Output is null || block.Output.Matches(printed);
                return result.ExitCode == exitCode && Regex.IsMatch(printed, pattern) && isAsShown;
            },
            () => block.Output?.DescribeMismatch(printed) ?? printed,
            expected: $"the exit code {exitCode} and {pattern}");
        block.Output?.Verify(printed);
    }

    public void Dispose() => Directory.Delete(Folder, recursive: true);

    private ProgramResult Execute(CodeBlock block)
    {
        // A terminal shows warnings among the results.
        var redirection = block.Output is null ? "" : "exec 2>&1";
        var script = $$"""
            cd '{{Folder}}'
            milena() { '{{NodeProcess.Program}}' "$@"; }
            {{_prelude}}
            {{redirection}}
            {{block.Text}}
            """;
        return ExternalProgram.Run("bash", "-e", "-o", "pipefail", "-c", script.ReplaceLineEndings("\n"));
    }

    private string RestoreShownValues(CodeBlock block, string printed) =>
        block.RestoreShownValues(printed).Replace(Folder, ShownFolder, StringComparison.Ordinal);
}
