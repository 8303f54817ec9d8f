using System.Collections.Immutable;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Host.Services;
using Milena.Operations.Diagnostics;

namespace Milena.Host.Health;

/// <summary>The health of a node, for the tools that start it, stop it and route to it.</summary>
/// <param name="BrokerId">This node's own id.</param>
/// <param name="Problems">What is wrong with its services, a sentence each; what clients notice comes first.</param>
/// <param name="MinInSync">What a topic, by name, asks for (<c>min.insync.replicas</c>).</param>
/// <param name="Drain">Moves the node's leaderships away and takes it out of the ISRs; false if the controller did not answer.</param>
/// <param name="Return">Undoes the drain.</param>
public sealed record NodeHealth(
    int BrokerId,
    Func<IEnumerable<string>> Problems,
    Func<MetadataImage> Image,
    Func<QuorumStatus> Quorum,
    Func<string, int> MinInSync,
    Func<Task<bool>> Drain,
    Func<Task<bool>> Return)
{
    /// <inheritdoc cref="ClusterWatch.JudgeAsync"/>
    public required Func<TimeSpan, CancellationToken, Task<Verdict>> JudgeAsync { get; init; }

    private BrokerRegistration? Self => Image().Brokers.GetValueOrDefault(BrokerId);

    public bool IsDrained => Self is { InControlledShutdown: true };

    /// <summary>Why clients are better served by another node now; empty when they are not. Of several reasons the first one only.</summary>
    public ImmutableArray<string> NotReady() => [.. Problems().Take(1)];

    public RestartSafety SafeToRestart()
    {
        var quorum = Quorum();
        var safety = RestartSafety.Of(Image(), BrokerId, MinInSync, [.. quorum.Voters.All.Select(voter => voter.Key.Id)], quorum.Replaced);
        return quorum.HearsLeader ? safety : safety with { Reasons = safety.Reasons.Add(MetadataService.QuorumIsSilent) };
    }
}
