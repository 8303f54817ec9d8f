using System.CommandLine;
using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;
using Milena.Host.Modules;

namespace Milena.Host.Commands;

/// <summary>Runs a node until it is asked to stop.</summary>
public sealed partial class StartCommand(IReadOnlyList<NodeModule> modules) : ICommand
{
    public const string Word = "start";

    /// <summary>Stops the node when cancelled, like SIGINT or SIGTERM.</summary>
    public CancellationToken Stopping { get; init; }

    public string Name => Word;

    public string Summary => "run a node";

    public string Help => CommandLine.HelpFor(modules);

    public IReadOnlyList<Option> Options => CommandLine.CreateOptions(modules);

    /// <param name="arguments">May begin with <see cref="Word"/>.</param>
    public Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        StartupWarmup.Begin();
        var configuration = NodeConfiguration.Load(CommandLine.Parse(modules, arguments));
        if (configuration.Join.Count > 0)
        {
            BatchScheduling.Begin();
        }

        return NodeRun.RunAsync(configuration, terminal, OnNodeReadyAsync, Stopping);

        async Task<IAsyncDisposable?> OnNodeReadyAsync(NodeRun.Served served, CancellationToken stopping)
        {
            if (served.IsFirst)
            {
                await PrintBannerAsync(served, terminal);
                _ = StartupMemory.ReleaseLaterAsync(stopping);
            }

            return null;
        }
    }

    private static async Task PrintBannerAsync(NodeRun.Served served, Terminal terminal)
    {
        try
        {
            await terminal.Output.WriteLineAsync(StartupBanner.Format(served.Node, served.Health));
        }
        catch (IOException error)
        {
            BannerLost(served.Node.Context.Log, error.Message);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "The node is ready, but cannot write to standard output: {Reason}")]
    private static partial void BannerLost(ILogger log, string reason);
}
