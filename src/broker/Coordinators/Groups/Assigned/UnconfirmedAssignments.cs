namespace Milena.Coordinators.Groups.Assigned;

/// <summary>
/// The members that were sent more partitions or tasks within their epoch, and have not reported what they own since.
/// </summary>
/// <remarks>
/// The epoch of a member's next heartbeat does not show whether such a response arrived. Nothing here is recorded: a
/// member reports what it owns to a new coordinator.
/// </remarks>
internal sealed class UnconfirmedAssignments
{
    /// <summary>A member that cannot use its assignment, such as one of a deleted topic, may never report.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);

    private readonly Dictionary<string, DateTimeOffset> _sentAt = new(StringComparer.Ordinal);

    public void Add(string memberId, DateTimeOffset now) => _sentAt[memberId] = now;

    public void Remove(string memberId) => _sentAt.Remove(memberId);

    public bool Contains(string memberId) => _sentAt.ContainsKey(memberId);

    /// <summary>
    /// Whether the member's next step must wait. A member that is asked to revoke what it never received sees no
    /// change, and reports nothing.
    /// </summary>
    public bool IsAwaited(string memberId, DateTimeOffset now) =>
        _sentAt.TryGetValue(memberId, out var sentAt) && now - sentAt < MaxWait;
}
