using Milena.Metadata.Controller;
using Milena.Metadata.Quorum;

namespace Milena.Host.Membership;

/// <summary>One step towards the voters that the cluster wants.</summary>
internal closed record VoterChange
{
    public sealed record Add(HandshakeResponse Node) : VoterChange;

    public sealed record Remove(ReplicaKey Voter, DepartureReason Reason) : VoterChange;

    public sealed record Store(VoterLedger Ledger) : VoterChange;
}

/// <summary>Why a voter loses its vote.</summary>
internal enum DepartureReason
{
    Forgotten,
    NewDirectory,
    Decommissioned,

    /// <summary>The quorum has more voters than it wants.</summary>
    Surplus,
}
