using Milena.Faults.Transactions;

namespace Milena.Faults.Mirrors;

/// <summary>Copies the load with Kafka's Java client. It ends by SIGKILL, often within a transaction.</summary>
internal sealed class JavaCopier(CopyTopics topics, TransactionLedger ledger) : ICopier
{
    /// <summary>Each process numbers its transactions itself, in a range of this size.</summary>
    private const long Range = 1_000_000_000;

    public int Restarts => 0;

    public Task RunAsync(CancellationToken stopping) =>
        Task.Factory.StartNew(
            () => Run(stopping), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private void Run(CancellationToken stopping)
    {
        using var java = JavaProgram.Client(
            "copy", topics.Bootstrap, topics.Source, topics.Copy, topics.Group, $"{topics.Partitions}",
            $"{ledger.Begin() * Range}");
        using var killing = stopping.Register(java.Kill);
        foreach (var words in java.Results())
        {
            ledger.End(long.Parse(words[0], null), isCommitted: bool.Parse(words[1]));
        }

        if (!stopping.IsCancellationRequested)
        {
            java.Finish();
        }
    }
}
