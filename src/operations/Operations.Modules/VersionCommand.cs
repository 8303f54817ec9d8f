using Milena.Cli;

namespace Milena.Operations.Modules;

/// <summary><c>milena version</c>, which is also <c>milena --version</c>.</summary>
internal sealed class VersionCommand(string version) : ICommand
{
    public string Name => "version";

    public string Summary => "print the version of this program";

    public string Help =>
        "\n\nPrints the version of this program. 'milena cluster features' shows what a cluster has agreed on.";

    public async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        new Arguments(arguments, options: []).NoWords();
        await terminal.Output.WriteLineAsync($"{CommandTree.Program} {version}");
        return ExitCodes.Success;
    }
}
