namespace Milena.Coordinators.Groups.Assigned;

/// <summary>
/// Tracks members that were sent additional partitions or tasks without an epoch change, and have not yet reported what
/// they own.
/// </summary>
/// <remarks>
/// Because the epoch is unchanged, the next heartbeat does not show whether the member received the response. This
/// state is not persisted, because members report what they own to a new coordinator.
/// </remarks>
internal sealed class UnconfirmedAssignments
{
    /// <summary>Bounds the wait. A member may never confirm an unusable assignment, such as a deleted topic.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);

    private readonly Dictionary<string, DateTimeOffset> _sentAt = new(StringComparer.Ordinal);

    public void Add(string memberId, DateTimeOffset now) => _sentAt[memberId] = now;

    public void Remove(string memberId) => _sentAt.Remove(memberId);

    public bool Contains(string memberId) => _sentAt.ContainsKey(memberId);

    /// <summary>
    /// Whether reconciliation must wait for the member's confirmation. Otherwise the coordinator might revoke a
    /// partition that the member never received. The member would see no change, and never acknowledge the revocation.
    /// </summary>
    public bool IsAwaited(string memberId, DateTimeOffset now) =>
        _sentAt.TryGetValue(memberId, out var sentAt) && now - sentAt < MaxWait;
}
