namespace Milena.Cli;

/// <summary>Suggests the command that a user probably meant to type.</summary>
/// <param name="names">The full names of all commands, such as <c>doctor</c> and <c>topic list</c>.</param>
internal sealed class CommandHints(IEnumerable<string> names)
{
    private readonly ILookup<string, string?> _subcommands =
        names.Select(name => name.Split(' ')).ToLookup(words => words[0], words => words.ElementAtOrDefault(1));

    /// <inheritdoc cref="Hints.For"/>
    public string For(IReadOnlyList<string> arguments)
    {
        var command = FindIntendedCommand(arguments[0], arguments.ElementAtOrDefault(1) ?? "");
        return command is null ? "" : $" Did you mean '{CommandTree.Program} {command}'?";
    }

    private string? FindIntendedCommand(string first, string second)
    {
        var groups = _subcommands.Select(group => group.Key).ToList();
        // Also recognize the names of Kafka's tools, such as kafka-topics.sh.
        var word = first.Replace("kafka-", "", StringComparison.Ordinal).Replace(".sh", "", StringComparison.Ordinal);
        var isGroup = groups.Contains(word);

        // The user may have swapped the words, as in "list topic".
        var parentGroups = groups.FindAll(group => _subcommands[group].Contains(word));
        if (!isGroup && Hints.Find(second, parentGroups) is { } parent)
        {
            return $"{parent} {word}";
        }

        var nearestGroup = isGroup ? word : Hints.Find(word, groups);
        if (nearestGroup is null)
        {
            return parentGroups is [var onlyParent] ? $"{onlyParent} {word}" : null;
        }

        var subcommands = _subcommands[nearestGroup].OfType<string>().ToList();
        var subcommand = subcommands.Contains(second) ? second : Hints.Find(second, subcommands);
        if (subcommand is not null)
        {
            return $"{nearestGroup} {subcommand}";
        }

        return nearestGroup == first ? null : nearestGroup;
    }
}
