namespace Milena.Coordinators.Groups;

/// <summary>
/// A member's progress toward its target assignment. The numbers are those of Kafka's records of consumer groups.
/// </summary>
internal enum MemberState : sbyte
{
    /// <summary>The member owns everything that is assigned to it in its current epoch.</summary>
    Stable = 0,

    /// <summary>The member was asked to revoke partitions or tasks, and has not confirmed that yet.</summary>
    Revoking = 1,

    /// <summary>The member waits for partitions or tasks that other members have not revoked yet.</summary>
    Waiting = 2,
}
