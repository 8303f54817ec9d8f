using Milena.Commands;
using Milena.Connect.Modules;
using Milena.Node;
using Milena.Operations.Modules;
using Milena.Operations.Tests.Mirrors.Failover.Sites;
using Milena.Support;

namespace Milena.Operations.Tests.Survival;

internal static class SiteCommands
{
    /// <summary>Runs a command as a message has printed it. No argument may contain a space.</summary>
    public static Task<string> RunLineAsync(this Site site, string line) =>
        site.RunCommandAsync(line.Replace("'", "", StringComparison.Ordinal).Split(' ')[1..]);

    /// <summary>Runs a command of <c>milena</c> against the site, and confirms what it asks.</summary>
    /// <returns>What it has printed.</returns>
    /// <exception cref="CommandException">It has failed. The message has its output.</exception>
    public static async Task<string> RunCommandAsync(this Site site, params string[] arguments)
    {
        string[] address = arguments[0] == "connect"
            ? ["--worker", $"{site.UrlOf(ConnectModule.Port)}"]
            : ["--server", site.Address];
        using var printed = new StringWriter();
        using var writer = TextWriter.Synchronized(printed);
        var command = $"milena {string.Join(' ', arguments)}";
        var exitCode = await new CommandList(NodeModules.All, version: "")
            .RunAsync([.. arguments, .. address], new Terminal(writer, writer) { ReadLine = () => "yes" })
            .InTime(command);
        if (exitCode != ExitCodes.Success)
        {
            throw new CommandException($"{command} ended with {exitCode}: {printed}");
        }

        return printed.ToString();
    }
}
