using System.Text.RegularExpressions;

namespace Milena.Cli.Completion;

/// <summary>Prints the help of all commands as a manual page, in the roff that <c>man</c> reads.</summary>
internal sealed partial class ManualCommand(CommandTree tree) : ICommand
{
    private const string Usage = "usage: ";

    public string Name => "manual";

    public string Summary => "print the help of all commands as a manual page";

    public string Help => """
        > milena.1

        Prints a page for man. The Debian package installs it; elsewhere, read it with:

          milena manual | man -l -
        """;

    public Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        new Arguments(arguments).NoWords();
        string[] lines =
        [
            ".TH MILENA 1 \"\" Milena",
            ".nh",
            ".ad l",
            ".SH NAME",
            @"milena \- event-streaming platform that speaks Kafka's protocol",
            ".SH SYNOPSIS",
            @"\fBmilena\fR [\fICOMMAND\fR] [\fIoptions\fR]",
            ".SH DESCRIPTION",
            "Without a command, the program runs a node. The other commands work on any Kafka-compatible cluster.",
            ".SH COMMANDS",
            .. tree.Helps.SelectMany(command => FormatSection(command.Name, command.Help)),
        ];
        terminal.Output.Write(string.Join('\n', lines) + '\n');
        return Task.FromResult(ExitCodes.Success);
    }

    /// <summary>
    /// A help text has a usage line, paragraphs, and indented lines: rows of a table with their further lines, or
    /// examples.
    /// </summary>
    private static IEnumerable<string> FormatSection(string name, string help)
    {
        yield return $".SS {CommandTree.Program} {name}";
        var isInRow = false;
        var helpFromUsage = help[help.IndexOf(Usage, StringComparison.Ordinal)..];
        foreach (var line in helpFromUsage[Usage.Length..].ReplaceLineEndings("\n").Split('\n'))
        {
            var row = Row().Match(line);
            var continuesRow = isInRow && line.StartsWith("     ", StringComparison.Ordinal);
            isInRow = row.Success || continuesRow;
            yield return line switch
            {
                "" => ".PP",
                _ when row.Success =>
                    $".TP\n\\fB{EscapeRoff(row.Groups["term"].Value)}\\fR\n{EscapeRoff(row.Groups["text"].Value)}",
                [' ', ..] when !isInRow => $".nf\n{EscapeRoff(line)}\n.fi",
                // A line that begins a sentence may follow one that ends in a command, without a full stop.
                _ when line.Trim() is [>= 'A' and <= 'Z', >= 'a' and <= 'z', ..] sentence =>
                    $".br\n{EscapeRoff(sentence)}",
                _ => EscapeRoff(line.Trim()),
            };
        }
    }

    /// <summary>
    /// Roff takes a leading dot for a request, and would print hyphens and quotes in forms that a shell does not know.
    /// </summary>
    private static string EscapeRoff(string text) => @"\&" + Padding().Replace(text, " ")
        .Replace(@"\", @"\e", StringComparison.Ordinal).Replace("-", @"\-", StringComparison.Ordinal)
        .Replace("'", @"\(aq", StringComparison.Ordinal).Replace("~", @"\(ti", StringComparison.Ordinal);

    // A single space may follow the longest terms of a table.
    [GeneratedRegex(@"^ {2,4}(?:(?<term>--\S+ [A-Z:]+) (?=[a-z])|(?<term>\S+(?: \S+){0,4}) {2,})(?<text>\S.*)")]
    private static partial Regex Row();

    [GeneratedRegex(@"(?<=\S) {2,}")]
    private static partial Regex Padding();
}
