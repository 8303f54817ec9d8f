using System.Collections.Immutable;
using Milena.Coordinators.Groups.Assigned;

namespace Milena.Coordinators.Groups.Streams;

/// <summary>The address at which an instance serves queries of its state (<c>application.server</c>).</summary>
internal readonly record struct UserEndpoint(string Host, ushort Port);

/// <summary>The metadata that a member reports about itself, as stored in its metadata record.</summary>
/// <param name="RebalanceTimeoutMs">How long the member may take to give tasks up.</param>
/// <param name="ProcessId">The instance that the member is a thread of. Its threads share one state directory.</param>
/// <param name="Tags">Compared by reference: unchanged tags must stay the same array.</param>
internal sealed record MemberProfile(
    string ClientId,
    string ClientHost,
    string? Rack,
    int RebalanceTimeoutMs,
    int TopologyEpoch,
    string ProcessId,
    UserEndpoint? Endpoint,
    ImmutableArray<(string Key, string Value)> Tags);

/// <summary>
/// A stream thread in a streams group. Immutable, so that an updated member can be compared with its previous version.
/// </summary>
internal sealed record StreamsMember(string Id, MemberProfile Profile) : IEpochMember
{
    public int Epoch { get; init; }

    public int PreviousEpoch { get; init; }

    public MemberState State { get; init; }

    /// <summary>The tasks that the member may use now.</summary>
    public TaskSet Tasks { get; init; } = TaskSet.Empty;

    /// <summary>Tasks that the member was asked to give up, and may still be running.</summary>
    public TaskSet Revoking { get; init; } = TaskSet.Empty;

    /// <summary>
    /// The epoch in which the member received each active task in <see cref="Tasks"/> and <see cref="Revoking"/>.
    /// </summary>
    public ImmutableSortedDictionary<TaskId, int> Since { get; init; } = ImmutableSortedDictionary<TaskId, int>.Empty;

    /// <summary>Creates a member of which only the id is known. The member id also serves as its process id.</summary>
    public static StreamsMember CreatePlaceholder(string id)
    {
        var profile = new MemberProfile(
            ClientId: "",
            ClientHost: "",
            Rack: null,
            RebalanceTimeoutMs: -1,
            TopologyEpoch: 0,
            ProcessId: id,
            Endpoint: null,
            Tags: []);
        return new StreamsMember(id, profile);
    }

    public override string ToString() =>
        $"{Id} {Profile} tags={string.Join(',', Profile.Tags)} epoch={Epoch} after {PreviousEpoch} {State} {Tasks} revoking {Revoking} "
            + $"since {string.Join(',', Since)}";
}
