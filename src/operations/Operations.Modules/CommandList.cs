using Milena.Cli;
using Milena.Host.Commands;
using Milena.Host.Commands.Secure;
using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.Host.Recovery;

namespace Milena.Operations.Modules;

/// <summary>
/// Finds the command that the user has typed among those of the host, the modules and the cluster, and runs it.
/// </summary>
/// <param name="version">What <c>--version</c> prints.</param>
public sealed class CommandList(IReadOnlyList<NodeModule> modules, string version)
{
    /// <summary>The commands. They are created lazily, because starting a node does not need them.</summary>
    public CommandTree Tree => field ??= new CommandTree(
        [
            .. modules.SelectMany(module => module.CreateCommands(modules)),
            new RecoverCommand(modules),
            new SecureInitCommand(modules, TimeProvider.System),
            new SecureAddNodeCommand(TimeProvider.System),
            new SecureRenewCommand(TimeProvider.System),
            new SecureChangeAuthorityCommand(TimeProvider.System),
            new SecureChangePasswordCommand(),
            new VersionCommand(version),
        ],
        new StartCommand(modules));

    /// <param name="arguments">The command line. If it names no command, <c>start</c> is assumed.</param>
    /// <returns>The program's exit code.</returns>
    public async Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        try
        {
            return await FindAndRunAsync(arguments, terminal);
        }
        catch (StartupException e)
        {
            await terminal.Errors.WriteLineAsync($"{CommandTree.Program}: {e.Message}");
            return ExitCodes.Usage;
        }
    }

    private async Task<int> FindAndRunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        if (arguments is [var first, ..] && !first.StartsWith('-') && first is not (StartCommand.Word or "help"))
        {
            return await Tree.RunAsync(arguments, terminal);
        }

        if (arguments is ["--version"])
        {
            return await new VersionCommand(version).RunAsync([], terminal);
        }

        if (!arguments.Any(argument => argument is "--help" or "-h" or "help"))
        {
            return await new StartCommand(modules).RunAsync(arguments, terminal);
        }

        await terminal.Output.WriteLineAsync(
            $"{CommandLine.HelpFor(modules)}{Environment.NewLine}{Environment.NewLine}{Tree.List}");
        return ExitCodes.Success;
    }
}
