namespace Milena.Faults.Transactions;

/// <summary>An application that copies the load in transactions, as a member of a group.</summary>
internal interface ICopier
{
    /// <summary>
    /// Gets the number of restarts caused by a fatal producer error or a takeover by another producer.
    /// </summary>
    int Restarts { get; }

    Task RunAsync(CancellationToken stopping);
}
