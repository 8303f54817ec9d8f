using Milena.Coordinators.Runtime;
using Milena.Metadata.Image;

namespace Milena.Coordinators.Groups;

/// <summary>One call of the coordinator: its time, the cluster as it is now, and where its effects go.</summary>
/// <param name="Now">Monotonic, for deadlines in memory.</param>
/// <param name="WallTime">For timestamps that are stored.</param>
/// <param name="Cluster">The metadata image, for topics and group settings.</param>
internal readonly record struct Step(
    DateTimeOffset Now, DateTimeOffset WallTime, MetadataImage Cluster, CoordinatorEffects Effects)
{
    public long WallTimeMs => WallTime.ToUnixTimeMilliseconds();
}

/// <summary>A request that is parked until the rebalance continues: its reply target and its version.</summary>
internal sealed record ParkedRequest(object ReplyTo, short ApiVersion);

/// <summary>
/// The kinds of timers that groups set. Owner is the group id, Member the member id where there is one.
/// </summary>
internal static class TimerKinds
{
    /// <summary>A member, or a member id that was handed out and not used yet, has been silent for too long.</summary>
    public const string Session = "group-session";

    /// <summary>The time for joining is up.</summary>
    public const string Join = "group-join";

    /// <summary>The time for syncing is up.</summary>
    public const string Sync = "group-sync";

    /// <summary>Look for offsets that have expired; owned by no group.</summary>
    public const string Expiry = "group-offset-expiry";

    /// <summary>Continue removing the offsets of deleted topics; owned by no group.</summary>
    public const string Purge = "group-offset-purge";

    public static TimerName SessionOf(string groupId, string memberId) => new(Session, groupId, memberId);

    public static TimerName JoinOf(string groupId) => new(Join, groupId);

    public static TimerName SyncOf(string groupId) => new(Sync, groupId);
}
