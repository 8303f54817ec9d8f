using Milena.Protocol;
using Milena.Wire;

namespace Milena.Broker.Mirrors;

/// <summary>Gives handlers access to the node's mirror supervisors, which are clients of other clusters.</summary>
public interface IMirrorSupervisors
{
    /// <summary>Queries the source cluster for its id, and for the topics that match the settings.</summary>
    Task<MirrorSource> CheckAsync(MirrorSettings settings);

    /// <summary>The status of a mirror's copiers; empty if its supervisor does not run on this node.</summary>
    List<DescribeMirrorsResponse.Round> RoundsOf(string mirror);
}

/// <param name="Problem">Why the source cannot be used; null if it can.</param>
public sealed record MirrorSource(string ClusterId, IReadOnlyList<string> Topics, string? Problem = null);
