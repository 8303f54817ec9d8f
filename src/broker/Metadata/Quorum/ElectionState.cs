namespace Milena.Metadata.Quorum;

/// <summary>
/// The durable election state of a replica: its epoch, its vote in that epoch, and the leader it knew.
/// </summary>
/// <param name="LeaderId">
/// Null when unknown. Stored only for tools: a starting replica always discovers the leader again.
/// </param>
/// <param name="Voted">The candidate that the replica voted for; null if it has not voted in this epoch.</param>
public sealed record ElectionState(int Epoch, int? LeaderId, ReplicaKey? Voted)
{
    public static ElectionState Initial { get; } = new(Epoch: 0, LeaderId: null, Voted: null);
}
