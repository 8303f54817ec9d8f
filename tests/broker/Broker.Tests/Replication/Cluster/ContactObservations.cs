using Milena.Metadata.Quorum;
using Milena.Replication;

namespace Milena.Broker.Tests.Replication;

/// <summary>Stands in for the quorum that a <see cref="ControllerContact"/> observes.</summary>
internal static class ContactObservations
{
    /// <inheritdoc cref="CreateStatus"/>
    public static void Observe(
        this ControllerContact contact, bool hasLeaderContact, long? ageMs = null, long? committedEnd = null) =>
        contact.ObserveQuorum(() => CreateStatus(hasLeaderContact, ageMs, committedEnd));

    /// <param name="ageMs">The age of the last answered fetch; null for the only voter.</param>
    /// <param name="committedEnd">Null if that fetch has not reached the leader's high watermark.</param>
    public static QuorumStatus CreateStatus(bool hasLeaderContact, long? ageMs = null, long? committedEnd = null) =>
        new(QuorumRole.Follower, 1, 1, null, hasLeaderContact, true, true, VoterSet.Empty, committedEnd ?? 0, 0, 0, 0, [])
        {
            ContactAgeMs = ageMs,
            CaughtUpMs = committedEnd is null ? null : -(ageMs ?? 0),
        };
}
