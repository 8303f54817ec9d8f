using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.RegularExpressions;

namespace Milena.Cli;

/// <summary>Builds a command's <c>--help</c> text, and the messages for mistakes in its arguments.</summary>
internal static partial class HelpText
{
    private const string Indent = "  ";

    public static string Of(ClusterCommand command)
    {
        var arguments = string.Concat(command.Arguments.Select(argument => $" {FormatUsage(argument)}"));
        var ownOptions = command.Options.Where(option => !option.Hidden && !command.Shared.All.Contains(option))
            .ToList();
        var rows = command.Arguments.Where(argument => argument.Description is not null)
            .Select(argument => (argument.Name, argument.Description))
            .Concat(ownOptions.Select(ToHelpRow)).Concat(command.Shared.All.Select(ToHelpRow)).ToList();
        var width = rows.Max(row => row.Name.Length);
        var notes = command.Notes is null ? "" : $" {command.Notes}";
        var service = command.Shared.Service;
        var unreachable = service is null
            ? "no broker responds or accepts the login"
            : $"the {service.Name} does not respond";
        List<string> parts =
        [
            $"usage: {CommandTree.Program} {NameOf(command)}{arguments} [options]",
            $"{char.ToUpperInvariant(command.Description![0])}{command.Description[1..]}.{notes}",
            string.Join(
                Environment.NewLine, rows.Select(row => $"{Indent}{row.Name.PadRight(width)}  {row.Description}")),
            "Exit code: 0 it is done, 1 it is refused or the result is negative, 2 the arguments are wrong, 3 "
                + $"{unreachable}.",
        ];
        return string.Join(Environment.NewLine + Environment.NewLine, parts);
    }

    /// <summary>The words that choose a command, such as <c>topic list</c>.</summary>
    public static string NameOf(Command command) =>
        command.Parents.OfType<Command>().FirstOrDefault() is { } parent
            ? $"{NameOf(parent)} {command.Name}"
            : command.Name;

    /// <summary>The first mistake in what the user has typed, as a sentence; null where there is none.</summary>
    public static string? FirstErrorIn(ParseResult parsed)
    {
        var words = parsed.CommandResult.Children.OfType<ArgumentResult>()
            .SelectMany(argument => argument.Tokens, (_, token) => token.Value)
            .Concat(parsed.UnmatchedTokens);
        if (Arguments.FindUnknownOption(parsed, words) is { } name)
        {
            return DescribeUnknownOption(name, parsed.CommandResult.Command);
        }

        return parsed.Errors is [var error, ..] ? DescribeParseError(error) : null;
    }

    private static string DescribeUnknownOption(string name, Command command)
    {
        // Kafka's tools use options such as --topic and --group where these commands take a positional argument.
        if (command.Arguments.FirstOrDefault(
            argument => $"--{argument.Name}".Equals(name, StringComparison.OrdinalIgnoreCase)) is { } positional)
        {
            return $"Unknown option '{name}'. Give {positional.Name} without an option.";
        }

        var options = command.Options.Where(option => !option.Hidden)
            .SelectMany(option => option.Aliases.Append(option.Name));
        return $"Unknown option '{name}'.{Hints.For(name, options.Append("--help"))}";
    }

    private static string DescribeParseError(ParseError error) => error switch
    {
        { SymbolResult: ArgumentResult { Tokens: [], Argument: var argument, Parent: CommandResult } } =>
            $"{argument.Name} is missing.",
        _ when Unmatched().Match(error.Message) is { Success: true } match =>
            $"'{match.Groups[1].Value}' is not expected.",
        _ when Unreadable().Match(error.Message) is { Success: true } match =>
            $"{match.Groups["name"].Value} cannot be '{match.Groups["value"].Value}'.",
        _ when Valueless().Match(error.Message) is { Success: true } match =>
            $"The option {match.Groups[1].Value} needs a value.",
        _ => error.Message.ReplaceLineEndings(" ").Replace("\t", "", StringComparison.Ordinal),
    };

    private static (string Name, string? Description) ToHelpRow(Option option)
    {
        var shortAliases = option.Aliases.Where(alias => alias.Length == 2);
        var names = string.Join(", ", shortAliases.Append(option.Name));
        var usage = option.HelpName is null ? names : $"{names} {option.HelpName}";
        return (usage, option.Description);
    }

    private static string FormatUsage(Argument argument)
    {
        var name = argument.Arity.MaximumNumberOfValues > 1 ? $"{argument.Name}..." : argument.Name;
        return argument.Arity.MinimumNumberOfValues == 0 ? $"[{name}]" : name;
    }

    // These patterns match the error messages of System.CommandLine.
    [GeneratedRegex("^Unrecognized command or argument '(.*)'", RegexOptions.Singleline)]
    private static partial Regex Unmatched();

    [GeneratedRegex(
        "^Cannot parse argument '(?<value>.*)' for (?:option|command) '(?<name>[^']*)'", RegexOptions.Singleline)]
    private static partial Regex Unreadable();

    [GeneratedRegex("^Required argument missing for option: '([^']*)'")]
    private static partial Regex Valueless();
}
