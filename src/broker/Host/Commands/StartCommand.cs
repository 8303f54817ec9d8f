using System.Collections;
using Milena.Host.Configuration;

namespace Milena.Host.Commands;

/// <summary>Runs a node until it is told to stop.</summary>
public sealed class StartCommand : ICommand
{
    public const string Word = "start";

    /// <summary>Stops the node, as the signals do that reach a console.</summary>
    public CancellationToken Stopping { get; init; }

    public string Name => Word;

    public string Summary => "run a node";

    public string Help => CommandLine.Help;

    /// <param name="arguments">May begin with <see cref="Word"/>.</param>
    public Task<int> RunAsync(IReadOnlyList<string> arguments, Terminal terminal)
    {
        var configuration = Configure(CommandLine.Parse(arguments));
        if (configuration.Join.Count > 0)
        {
            BatchScheduling.Begin();
        }

        return NodeRun.RunAsync(configuration, terminal, async (served, _) =>
        {
            if (served.IsFirst)
            {
                await terminal.Output.WriteLineAsync(Greeting.Of(served.Node, served.Health));
            }

            return null;
        }, Stopping);
    }

    /// <summary>What the user has typed, laid over the environment.</summary>
    /// <exception cref="StartupException">A key is unknown, or a value does not fit.</exception>
    internal static NodeConfiguration Configure(CommandLine typed) =>
        NodeConfiguration.Load(typed, Environment.GetEnvironmentVariables().Cast<DictionaryEntry>().Select(one =>
            KeyValuePair.Create((string)one.Key, (string?)one.Value ?? "")));
}
