namespace Milena.Faults.Transactions;

/// <summary>An application that copies the load in transactions, as a member of a group.</summary>
internal interface ICopier
{
    /// <summary>
    /// How often it began again: after an error that its producer does not survive, or because another one has taken
    /// over.
    /// </summary>
    int Restarts { get; }

    Task RunAsync(CancellationToken stopping);
}
