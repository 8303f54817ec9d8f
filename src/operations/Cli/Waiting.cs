namespace Milena.Cli;

/// <summary>Tells a user at a screen what a command waits for, once nothing has come for a moment.</summary>
internal sealed class Waiting(Terminal terminal)
{
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(2);

    /// <param name="server">What is asked. Disposing the result ends the wait.</param>
    public IDisposable For(string server) =>
        new Timer(_ => Tell($"{CommandTree.Program}: waiting for an answer from {server}"), null, terminal.HasScreen ? Silence : Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

    private void Tell(string text) => terminal.Errors.WriteLine(text);
}
