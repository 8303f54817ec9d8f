using System.CommandLine;
using System.CommandLine.Parsing;

namespace Milena.Cli.Completion;

/// <summary>Finds completions for a partly typed command line.</summary>
/// <param name="groups">Creates the command group for a first word; returns null if there is none.</param>
/// <param name="first">The words that may follow the program's name.</param>
/// <param name="others">The commands outside the groups.</param>
/// <param name="start">What the program does without a command.</param>
internal sealed class Completer(
    Func<string, Command?> groups, IReadOnlyList<Suggestion> first, IReadOnlyList<ICommand> others, ICommand? start)
{
    /// <param name="line">The command line from the program's name up to the cursor.</param>
    public IEnumerable<Suggestion> Complete(string line)
    {
        var words = CommandLineParser.SplitCommandLine(line).Skip(1).ToList();
        var startsNewWord = line.Length == 0 || char.IsWhiteSpace(line[^1]) || words.Count == 0;
        var partialWord = startsNewWord ? "" : words[^1];
        if (partialWord.Length > 0)
        {
            words.RemoveAt(words.Count - 1);
        }

        return FindSuggestions(words, partialWord)
            .Where(found => found.Text.StartsWith(partialWord, StringComparison.Ordinal))
            .DistinctBy(found => found.Text);
    }

    private IEnumerable<Suggestion> FindSuggestions(List<string> words, string partialWord)
    {
        if (words.Count == 0 && !partialWord.StartsWith('-'))
        {
            return first;
        }

        if (words.Count == 0 || words[0].StartsWith('-') || words[0] == start?.Name)
        {
            return SuggestOptions(start?.Options ?? []);
        }

        foreach (var command in others)
        {
            var nameWords = command.Name.Split(' ');
            if (nameWords.SequenceEqual(words.Take(nameWords.Length)))
            {
                return [.. SuggestNextNameWord(words), .. SuggestOptions(command.Options)];
            }
        }

        if (groups(words[0]) is { } group)
        {
            return [.. SuggestNextNameWord(words), .. SuggestInGroup(group, words, partialWord)];
        }

        return SuggestNextNameWord(words);
    }

    /// <summary>The next word in the names of the commands outside the groups.</summary>
    private IEnumerable<Suggestion> SuggestNextNameWord(List<string> words)
    {
        foreach (var command in others)
        {
            var nameWords = command.Name.Split(' ');
            if (nameWords.Length == words.Count + 1 && nameWords.Take(words.Count).SequenceEqual(words))
            {
                yield return new Suggestion(nameWords[^1], command.Summary);
            }
        }
    }

    private static IEnumerable<Suggestion> SuggestOptions(IEnumerable<Option> options) =>
        options.Where(option => !option.Hidden).Select(option => new Suggestion(option.Name, option.Description ?? ""));

    private static IEnumerable<Suggestion> SuggestInGroup(Command group, List<string> words, string partialWord)
    {
        var parsed = group.Parse(words, Arguments.Parsing);
        var command = parsed.CommandResult.Command;
        var context = parsed.GetCompletionContext();
        var precedingOption = command.Options.FirstOrDefault(
            option => option.Name == words[^1] || option.Aliases.Contains(words[^1]));
        if (precedingOption is not null && precedingOption.ValueType != typeof(bool))
        {
            return ToSuggestions(precedingOption.CompletionSources.SelectMany(source => source(context)));
        }

        if (partialWord.StartsWith('-'))
        {
            return SuggestOptions(command.Options);
        }

        var nextArgument = command.Arguments.FirstOrDefault(
            argument => (parsed.GetResult(argument)?.Tokens.Count ?? 0) < argument.Arity.MaximumNumberOfValues);
        return
        [
            .. command.Subcommands.Select(subcommand => new Suggestion(subcommand.Name, subcommand.Description ?? "")),
            .. ToSuggestions(nextArgument?.CompletionSources.SelectMany(source => source(context)) ?? [])
        ];
    }

    private static IEnumerable<Suggestion> ToSuggestions(
        IEnumerable<System.CommandLine.Completions.CompletionItem> items) =>
        items.Select(item => new Suggestion(item.Label, item.Detail ?? ""));
}

/// <param name="Text">The whole word.</param>
/// <param name="Meaning">A description, for shells that show one.</param>
internal sealed record Suggestion(string Text, string Meaning);
