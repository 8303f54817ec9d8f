using System.CommandLine;
using Milena.Host.Configuration;
using Milena.Host.Modules;

namespace Milena.Host.Recovery;

/// <summary>The arguments of <see cref="RecoverCommand"/>: its own, and those that locate the node.</summary>
/// <param name="ExportFile">Null unless the command only exports.</param>
/// <param name="SurvivorFiles">The exports of all survivors; empty if this node is the only one.</param>
internal sealed record RecoverOptions(
    NodeConfiguration Node,
    string? ExportFile,
    IReadOnlyList<string> SurvivorFiles,
    bool Forgets,
    bool AdoptsTiered,
    bool IsConfirmed)
{
    private static readonly string[] NodeOptions =
        ["--config", "--data", "--cluster-listen", "--quorum-listen", "--set"];

    public static IReadOnlyList<Option> CreateOptions() =>
    [
        .. CommandOptions.WithValues([.. NodeOptions, "--export", "--survivors"]),
        CommandOptions.Flag("--forget"),
        CommandOptions.Flag("--adopt-tiered"),
        CommandOptions.Flag("--yes"),
    ];

    /// <exception cref="CommandException">An option is unknown, or lacks its value.</exception>
    /// <exception cref="StartupException">The node's options are wrong.</exception>
    public static RecoverOptions Parse(IReadOnlyList<NodeModule> modules, IReadOnlyList<string> arguments)
    {
        var parsed = new Arguments(arguments, CreateOptions());
        parsed.NoWords();
        var nodeWords = NodeOptions.SelectMany(parsed.All, (option, value) => $"{option}={value}");
        return new RecoverOptions(
            NodeConfiguration.Load(CommandLine.Parse(modules, [.. nodeWords])),
            parsed.Find("--export"),
            [.. parsed.All("--survivors").SelectMany(files => files.Split(','))],
            Forgets: parsed.Has("--forget"),
            AdoptsTiered: parsed.Has("--adopt-tiered"),
            IsConfirmed: parsed.Has("--yes"));
    }
}
