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
        new Arguments(arguments, options: []).NoWords();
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
            .. tree.HelpTexts.SelectMany(command => FormatSection(command.Name, command.Help)),
        ];
        terminal.Output.Write(string.Join('\n', lines) + '\n');
        return Task.FromResult(ExitCodes.Success);
    }

    /// <summary>
    /// Converts one help text to roff. The text consists of a usage line, paragraphs and indented lines. An indented
    /// line is a table row, the continuation of a row, or an example.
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
                // Break before a new sentence, because the previous line may end in a command without a full stop.
                _ when line.Trim() is [>= 'A' and <= 'Z', >= 'a' and <= 'z', ..] sentence =>
                    $".br\n{EscapeRoff(sentence)}",
                _ => EscapeRoff(line.Trim()),
            };
        }
    }

    /// <summary>
    /// Escapes text for roff. Otherwise a leading dot would start a roff request, and hyphens and quotes would be
    /// typeset as characters that cannot be pasted into a shell.
    /// </summary>
    private static string EscapeRoff(string text) => @"\&" + Padding().Replace(text, " ")
        .Replace(@"\", @"\e", StringComparison.Ordinal).Replace("-", @"\-", StringComparison.Ordinal)
        .Replace("'", @"\(aq", StringComparison.Ordinal).Replace("~", @"\(ti", StringComparison.Ordinal);

    // Matches an indented table row: a term, two or more spaces, and a description. After a long term of the form
    // "--option VALUE", a single space is enough.
    [GeneratedRegex(@"^ {2,4}(?:(?<term>--\S+ [A-Z:]+) (?=[a-z])|(?<term>\S+(?: \S+){0,4}) {2,})(?<text>\S.*)")]
    private static partial Regex Row();

    [GeneratedRegex(@"(?<=\S) {2,}")]
    private static partial Regex Padding();
}
