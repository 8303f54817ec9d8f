namespace Milena.Cli;

/// <summary>Prints a notice that names the server when a response takes longer than a short delay.</summary>
internal sealed class WaitIndicator(Terminal terminal)
{
    private static readonly TimeSpan NoticeDelay = TimeSpan.FromSeconds(2);

    /// <param name="server">The server that is called. Dispose the result to end the wait.</param>
    public IDisposable BeginWait(string server)
    {
        var dueTime = terminal.HasScreen ? NoticeDelay : Timeout.InfiniteTimeSpan;
        return new Timer(_ => PrintNotice(server), state: null, dueTime, period: Timeout.InfiniteTimeSpan);
    }

    private void PrintNotice(string server) =>
        terminal.Errors.WriteLine($"{CommandTree.Program}: waiting for a response from {server}");
}
