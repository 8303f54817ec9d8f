using Milena.Model;

namespace Milena.Replication;

/// <summary>
/// Appends that build on each other, and have no sequence numbers. Once the replica has rejected one, it rejects all
/// later ones.
/// </summary>
public sealed class AppendSeries
{
    /// <summary>The error of the first rejected append. Accessed only by the replica's actor.</summary>
    internal ErrorCode FirstError { get; set; }
}
