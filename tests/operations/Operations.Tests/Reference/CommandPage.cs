using Milena.Cli;
using Milena.Node;
using Milena.Operations.Modules;

namespace Milena.Operations.Tests.Reference;

/// <summary>The page of commands: the help of each, as the program prints it.</summary>
internal static class CommandPage
{
    public static ReferencePage Create()
    {
        var commands = new CommandList(NodeModules.All, "").Tree.HelpTexts.ToList();
        var page = new ReferencePage("Commands")
            .Text("Each command prints its section with `--help`. Without a command, the program runs a node.")
            .Table(
                ["Command", "Subcommands"],
                commands.Select(command => command.Name).GroupBy(name => name.Split(' ')[0]).Select(CreateRow));
        foreach (var (name, help) in commands)
        {
            var lines = help.ReplaceLineEndings("\n").Trim().Split('\n').Select(line => line.TrimEnd());
            page.Heading($"{CommandTree.Program} {name}").Text($"```text\n{string.Join('\n', lines)}\n```");
        }

        return page;
    }

    private static string[] CreateRow(IGrouping<string, string> group) =>
    [
        group.Contains(group.Key) ? LinkTo(group.Key, group.Key) : group.Key,
        string.Join(
            ", ", group.Where(name => name != group.Key).Select(name => LinkTo(name, name[(group.Key.Length + 1)..]))),
    ];

    private static string LinkTo(string command, string text) =>
        $"[{text}](#{CommandTree.Program}-{command.Replace(' ', '-')})";
}
