using System.CommandLine;
using System.CommandLine.Completions;

namespace Milena.Cli;

/// <summary>Options and arguments that several commands have.</summary>
internal static class Options
{
    /// <summary>For what cannot be undone: see <see cref="Session.Confirm"/>.</summary>
    public static Option<bool> Yes() => new("--yes", "-y") { Description = "do it without asking, as scripts must" };

    public static Option<bool> DryRun() => new("--dry-run") { Description = "check everything, and change nothing" };

    public static Argument<string[]> Topics() => new Argument<string[]>("TOPIC") { Arity = ArgumentArity.OneOrMore }.Completing(ClusterNames.Topics);

    public static Argument<string> Topic() => new Argument<string>("TOPIC").Completing(ClusterNames.Topics);

    /// <summary>Settings as <c>KEY=VALUE</c>.</summary>
    public static Option<string[]> Set(string description) =>
        new("--set") { HelpName = "KEY=VALUE", Description = description, DefaultValueFactory = _ => [] };

    /// <exception cref="CommandException">One has no equals sign.</exception>
    public static Dictionary<string, string> Assignments(IEnumerable<string> texts)
    {
        var settings = new Dictionary<string, string>();
        foreach (var text in texts)
        {
            settings[
                text.IndexOf('=') is var equals and > 0
                    ? text[..equals].Trim()
                    : throw new CommandException($"KEY=VALUE is expected, such as retention.ms=86400000, not '{text}'.")
            ] = text[(equals + 1)..].Trim();
        }

        return settings;
    }

    /// <summary>Adds names from the cluster to the shell completion of an argument.</summary>
    public static Argument<T> Completing<T>(this Argument<T> argument, Func<CompletionContext, IEnumerable<string>> names)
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
}
