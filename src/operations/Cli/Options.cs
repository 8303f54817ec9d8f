using System.CommandLine;
using System.CommandLine.Completions;
using System.CommandLine.Parsing;
using Milena.Platform;

namespace Milena.Cli;

/// <summary>Options and arguments that several commands have.</summary>
internal static class Options
{
    /// <summary>Skips the confirmation of an irreversible action. See <see cref="Session.Confirm"/>.</summary>
    public static Option<bool> Yes() => new("--yes", "-y") { Description = "do it without asking, as scripts must" };

    public static Option<bool> DryRun() => new("--dry-run") { Description = "check everything, and change nothing" };

    public static Argument<string[]> Topics() =>
        new Argument<string[]>("TOPIC") { Arity = ArgumentArity.OneOrMore }.Completing(ClusterNames.Topics);

    public static Argument<string> Topic() => new Argument<string>("TOPIC").Completing(ClusterNames.Topics);

    /// <summary>Settings as <c>KEY=VALUE</c>.</summary>
    public static Option<string[]> Set(string description) =>
        new("--set") { HelpName = "KEY=VALUE", Description = description, DefaultValueFactory = _ => [] };

    /// <exception cref="CommandException">A text is not of the form KEY=VALUE.</exception>
    public static Dictionary<string, string> ParseAssignments(IEnumerable<string> texts)
    {
        var settings = new Dictionary<string, string>();
        foreach (var text in texts)
        {
            var separator = text.IndexOf('=');
            if (separator <= 0)
            {
                throw new CommandException($"KEY=VALUE is expected, such as retention.ms=86400000, not '{text}'.");
            }

            var key = text[..separator].Trim();
            settings[key] = text[(separator + 1)..].Trim();
        }

        return settings;
    }

    /// <summary>Restricts an option to the given values, and offers them for shell completion.</summary>
    public static void OneOf(this Option option, params string[] choices)
    {
        option.CompletionSources.Add(choices);
        option.Validators.Add(
            result => RejectInvalidValue(result, option.Name, choices, value => !choices.Contains(value)));
    }

    /// <inheritdoc cref="OneOf(Option, string[])"/>
    public static void OneOf(this Argument argument, params string[] choices)
    {
        argument.CompletionSources.Add(choices);
        argument.Validators.Add(
            result => RejectInvalidValue(result, argument.Name, choices, value => !choices.Contains(value)));
    }

    /// <summary>
    /// Offers the given values for shell completion, and rejects likely misspellings of them, ignoring case. Other
    /// values are accepted, because the server may support more.
    /// </summary>
    public static void UsuallyOneOf(this Option option, params string[] choices)
    {
        option.CompletionSources.Add(choices);
        option.Validators.Add(result => RejectInvalidValue(
            result, option.Name, choices,
            value => !choices.Contains(value, StringComparer.OrdinalIgnoreCase)
                && Spelling.Nearest(value, choices) is not null));
    }

    /// <summary>Adds names from the cluster to the shell completion of an argument.</summary>
    public static Argument<T> Completing<T>(
        this Argument<T> argument, Func<CompletionContext, IEnumerable<string>> names)
    {
        argument.CompletionSources.Add(names);
        return argument;
    }

    /// <inheritdoc cref="Completing{T}(Argument{T}, Func{CompletionContext, IEnumerable{string}})"/>
    public static Option<T> Completing<T>(this Option<T> option, Func<CompletionContext, IEnumerable<string>> names)
    {
        option.CompletionSources.Add(names);
        return option;
    }

    private static void RejectInvalidValue(
        SymbolResult result, string name, string[] choices, Func<string, bool> isInvalid)
    {
        if (result.Tokens.Select(token => token.Value).FirstOrDefault(isInvalid) is { } value)
        {
            result.AddError(
                $"{name} is {string.Join(", ", choices[..^1])} or {choices[^1]}, not '{value}'.{Hints.For(value, choices)}");
        }
    }
}
