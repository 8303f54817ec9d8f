using System.CommandLine;
using System.Text.RegularExpressions;
using Milena.Cli;
using Milena.Commands;
using Milena.Node;
using Milena.Operations.Modules;
using Milena.Support;

namespace Milena.Operations.Tests.Cli;

/// <summary>
/// Checks that every <c>milena</c> command and option mentioned in messages, alerts, scripts and documentation exists.
/// </summary>
/// <remarks>
/// A mentioned command is taken to end at a quote, a shell operator, sentence punctuation or the end of the line. If
/// prose follows a command, put the command in quotes.
/// </remarks>
public sealed partial class DocumentedCommandTests
{
    private static readonly string[] ScannedExtensions =
        ["", ".cs", ".resx", ".razor", ".js", ".md", ".yml", ".yaml", ".json", ".sh", ".ps1", ".conf", ".service"];

    private static readonly CommandList Commands = new(NodeModules.All, "");

    [Fact]
    public async Task Every_mentioned_command_and_option_exists()
    {
        string[] folders = ["src", "deploy", "docs", "config"];
        var files = folders.SelectMany(FilesBelow).Concat(Directory.EnumerateFiles(Checkout.Root))
            .Concat(FilesBelow("tests").Where(file => Path.GetExtension(file) == ".md"))
            .Where(
                file => ScannedExtensions.Contains(Path.GetExtension(file)) && !Path.GetFileName(file).StartsWith('.'))
            .ToList();
        Assert.Contains(Checkout.PathOf("deploy", "monitoring", "alerts.yml"), files);
        List<string> mistakes = [];
        foreach (var file in files)
        {
            var found = await FindMistakesAsync(await File.ReadAllTextAsync(file));
            mistakes.AddRange(found.Select(mistake => $"{Path.GetRelativePath(Checkout.Root, file)}: {mistake}"));
        }

        Assert.True(mistakes.Count == 0, $"The program does not take these commands:\n{string.Join('\n', mistakes)}");
    }

    [Theory]
    [InlineData("Try: milena topics list", "topics")]
    [InlineData("action: \"milena cluster describe lists them.\"", "describe")]
    [InlineData("\"Try: milena topic \"\n    + $\"create {Name(topic)} --copies 3\"", "--copies")]
    [InlineData("$\"Try: {CommandTree.Program} group drop {name}\"", "drop")]
    [InlineData("<value>Try: <code>milena connect install NAME --feed X</code></value>", "--feed")]
    [InlineData("See `milena doctor\nrepair` first.", "repair")]
    [InlineData("milena produce a --value '{\"a\": 1}' \\\n  --keys b  # comment", "--keys")]
    [InlineData("milena sql migrations undo", "undo")]
    [InlineData("ExecStart=/opt/milena/milena start --data-dir x", "--data-dir")]
    [InlineData("milena --port 1", "--port")]
    public async Task The_scan_detects_an_unknown_command_or_option(string text, string word) =>
        Assert.EndsWith($"'{word}' is unknown", Assert.Single(await FindMistakesAsync(text)), StringComparison.Ordinal);

    private static IEnumerable<string> FilesBelow(string folder) =>
        Directory.EnumerateDirectories(Checkout.PathOf(folder))
            .Where(below => Path.GetFileName(below) is not ("bin" or "obj" or "node_modules"))
            .SelectMany(FilesBelow).Concat(Directory.EnumerateFiles(Checkout.PathOf(folder)));

    private static async Task<List<string>> FindMistakesAsync(string text)
    {
        text = ProgramConstant().Replace(text.ReplaceLineEndings("\n"), CommandTree.Program);
        if (!text.Contains(CommandTree.Program, StringComparison.Ordinal))
        {
            return [];
        }

        text = Continuation().Replace(text, "");
        text = Interpolation().Replace(WrappedCode().Replace(text, code => code.Value.Replace('\n', ' ')), "VALUE");
        List<string> mistakes = [];
        foreach (Match mention in Mention().Matches(text))
        {
            string[] words = [.. mention.Groups["word"].Captures.Select(word => word.Value.TrimEnd('.', ',', ':'))];
            if (await FindUnknownWordAsync(words, isWhole: mention.Groups["opening"].Success) is { } unknown)
            {
                mistakes.Add($"milena {string.Join(' ', words)}: '{unknown}' is unknown");
            }
        }

        return mistakes;
    }

    /// <param name="isWhole">Whether all words belong to the command. False if prose may follow it.</param>
    /// <returns>The first word that the program does not know; null if it knows all.</returns>
    private static async Task<string?> FindUnknownWordAsync(string[] words, bool isWhole)
    {
        if (words[0] == CommandTree.CompleteCommandName)
        {
            return null;
        }

        if (await GetHelpAsync(words.TakeWhile(word => word[0] != '-')) is not { } help)
        {
            return words[0];
        }

        var options = words.Where(word => OptionName().IsMatch(word) && word is not ("--help" or "-h"))
            .Select(word => word.Split('=')[0]);
        if (CommandTree.CreateGroup(words[0])?.Parse(words, Arguments.Parsing)
            is { CommandResult.Command: ClusterCommand command } parsed)
        {
            return options.Except(command.Options.SelectMany(option => option.Aliases.Append(option.Name)))
                .FirstOrDefault()
                ?? parsed.UnmatchedTokens.FirstOrDefault(word => isWhole && char.IsAsciiLetterLower(word[0]));
        }

        // Command groups, and commands that parse their own arguments, are checked against their help text.
        if (GroupUsage().Match(help) is { Success: true } group
            && words.ElementAtOrDefault(group.Groups["word"].Captures.Count) is [>= 'a' and <= 'z', ..] next
            && !Regex.IsMatch(help, $"(?m)^  {Regex.Escape(next)} "))
        {
            return next;
        }

        if (help.Contains("the options of milena start", StringComparison.Ordinal))
        {
            help += await GetHelpAsync([]);
        }

        return options.FirstOrDefault(option => !Regex.IsMatch(help, $@"(?<![\w-]){Regex.Escape(option)}(?![\w-])"));
    }

    /// <returns>Null where the program has no such command.</returns>
    private static async Task<string?> GetHelpAsync(IEnumerable<string> words)
    {
        using var output = new StringWriter();
        var exitCode = await Commands.RunAsync([.. words, "--help"], new Terminal(output, TextWriter.Null));
        return exitCode == 0 ? output.ToString() : null;
    }

    // Matches "milena" and its arguments, unless "milena" is a folder name or the value of another program's option.
    // The match ends at the first word that is followed by punctuation.
    [GeneratedRegex("""
        (?<opening>[`'>]|^[ ]*)? (?<![\w.$=-]|(?<!milena|net\d+\.0)/|\s--?[a-zA-Z-]+[ ]) milena (?=[ ](--)?[a-z])
        ((?<![.,:]) [ ] (?<word>"[^"\n]*"|'[^'\n]*'|[^\s"'`|;\#&<>()\\]+))+
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.Multiline)]
    private static partial Regex Mention();

    // Matches a line continuation: the " + " between two C# string literals, or a shell's trailing backslash.
    [GeneratedRegex("""
        "\s*\+\s*\$?"|(?<=[ ])\\\n\s*
        """)]
    private static partial Regex Continuation();

    [GeneratedRegex("`milena[^`\n]*\n[^`\n]*`")]
    private static partial Regex WrappedCode();

    [GeneratedRegex(@"\{(CommandTree\.)?Program\}")]
    private static partial Regex ProgramConstant();

    [GeneratedRegex(@"\{\w[^{}\n]*\}")]
    private static partial Regex Interpolation();

    [GeneratedRegex("^--?[a-zA-Z]")]
    private static partial Regex OptionName();

    [GeneratedRegex("^usage: milena( (?<word>[a-z]+))+ COMMAND")]
    private static partial Regex GroupUsage();
}
