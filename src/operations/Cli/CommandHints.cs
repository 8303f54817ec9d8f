namespace Milena.Cli;

/// <summary>Finds the whole command that a user has meant.</summary>
/// <param name="names">Those of all commands, such as <c>doctor</c> and <c>topic list</c>.</param>
internal sealed class CommandHints(IEnumerable<string> names)
{
    private readonly ILookup<string, string?> _subcommands =
        names.Select(name => name.Split(' ')).ToLookup(words => words[0], words => words.ElementAtOrDefault(1));

    /// <inheritdoc cref="Hints.For"/>
    public string For(IReadOnlyList<string> arguments) =>
        Find(arguments[0], arguments.ElementAtOrDefault(1) ?? "") is { } meant ? $" Did you mean '{CommandTree.Program} {meant}'?" : "";

    private string? Find(string first, string second)
    {
        var groups = _subcommands.Select(group => group.Key).ToList();
        // Kafka's tools are named as in kafka-topics.sh.
        var word = first.Replace("kafka-", "", StringComparison.Ordinal).Replace(".sh", "", StringComparison.Ordinal);
        var owners = groups.FindAll(group => _subcommands[group].Contains(word));
        if (!groups.Contains(word) && Hints.Find(second, owners) is { } owner)
        {
            return $"{owner} {word}";
        }

        if ((groups.Contains(word) ? word : Hints.Find(word, groups)) is not { } nearest)
        {
            return owners is [var only] ? $"{only} {word}" : null;
        }

        var subcommands = _subcommands[nearest].OfType<string>().ToList();
        return (subcommands.Contains(second) ? second : Hints.Find(second, subcommands)) is { } subcommand ? $"{nearest} {subcommand}"
            : nearest == first ? null
            : nearest;
    }
}
