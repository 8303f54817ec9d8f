namespace Milena.Coordinators.Groups.Classic;

/// <summary>One assignor that a member offers, with the metadata that the member passes to the leader.</summary>
internal readonly record struct GroupProtocol(string Name, ReadOnlyMemory<byte> Metadata)
{
    public bool Matches(in GroupProtocol other) =>
        Name == other.Name && Metadata.Span.SequenceEqual(other.Metadata.Span);
}

/// <summary>
/// A member of a classic group. It holds copies of all bytes, never references to a request's buffer.
/// </summary>
internal sealed class ClassicMember(string id, string? instanceId, string clientId, string clientHost)
{
    public string Id { get; } = id;

    /// <summary>Null for a dynamic member.</summary>
    public string? InstanceId { get; } = instanceId;

    public string ClientId { get; } = clientId;

    public string ClientHost { get; } = clientHost;

    public int RebalanceTimeoutMs { get; set; }

    public int SessionTimeoutMs { get; set; }

    /// <summary>In the member's order of preference.</summary>
    public IReadOnlyList<GroupProtocol> Protocols { get; set; } = [];

    public ReadOnlyMemory<byte> Assignment { get; set; }

    /// <summary>
    /// True until the member's first JoinGroup gets its response. It cannot send heartbeats before that.
    /// </summary>
    public bool IsNew { get; set; }

    /// <summary>Set it through <see cref="ClassicGroup.SetAwaitingJoin"/>, which counts the waiting members.</summary>
    public ParkedRequest? AwaitingJoin { get; internal set; }

    public ParkedRequest? AwaitingSync { get; set; }

    /// <summary>When the member is removed, unless it sends a request before that.</summary>
    public DateTimeOffset Deadline { get; set; }

    /// <summary>
    /// When the member's session timer fires. This may be before the deadline, because heartbeats move only the
    /// deadline.
    /// </summary>
    public DateTimeOffset? TimerDue { get; set; }

    /// <summary>
    /// A member that waits for a response cannot send heartbeats, so its session does not expire. A new member still
    /// expires, because its client may be gone.
    /// </summary>
    public bool IsAwaitingResponse => !IsNew && (AwaitingJoin is not null || AwaitingSync is not null);

    public bool HasSameProtocols(IReadOnlyList<GroupProtocol> protocols)
    {
        if (protocols.Count != Protocols.Count)
        {
            return false;
        }

        for (var index = 0; index < protocols.Count; index++)
        {
            if (!protocols[index].Matches(Protocols[index]))
            {
                return false;
            }
        }

        return true;
    }

    public ReadOnlyMemory<byte> MetadataFor(string? protocolName)
    {
        foreach (var protocol in Protocols)
        {
            if (protocol.Name == protocolName)
            {
                return protocol.Metadata;
            }
        }

        return ReadOnlyMemory<byte>.Empty;
    }
}
