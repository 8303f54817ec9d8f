using System.Collections.Immutable;
using System.Globalization;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Metadata.Controller;

/// <summary>What the quorum's next leader must know to finish a replacement of voters.</summary>
/// <param name="Count">The number of voters to return to; null while no voter is being replaced.</param>
/// <param name="Released">
/// The replicas whose vote the cluster itself takes or has taken, the oldest first. Unlike those that an administrator
/// has removed, they may vote again.
/// </param>
public sealed record VoterLedger(int? Count, ImmutableArray<ReplicaKey> Released)
{
    private const int NoCount = -1;

    /// <summary>Most released replicas never return, so the oldest entries are dropped.</summary>
    private const int MaxReleased = 64;

    public static VoterLedger Of(MetadataImage image) => image.Bookkeeping.Voters;

    /// <summary>The number of voters that an administrator has set; null if none is set.</summary>
    public static int? FindChosenCount(MetadataImage image) =>
        ParseCount(image.ConfigOf(ConfigResource.AllBrokers).GetValueOrDefault(OwnBrokerSettings.Voters));

    /// <summary>The number of voters that is set, or that the quorum had before a replacement; else null.</summary>
    public static int? FindWantedCount(MetadataImage image) => FindChosenCount(image) ?? Of(image).Count;

    public VoterLedger Release(IEnumerable<ReplicaKey> voters) =>
        this with { Released = [.. Released.Union(voters).TakeLast(MaxReleased)] };

    /// <summary>The records that store this ledger; none if the image has it already.</summary>
    public IReadOnlyList<IMessage> CreateRecords(MetadataImage image) =>
        Of(image).Count == Count && Of(image).Released.SequenceEqual(Released) ? [] : [ToRecord()];

    internal static VoterLedger Of(VoterLedgerRecord record) => new(
        record.VoterCount == NoCount ? null : record.VoterCount,
        [.. record.Released.Select(voter => new ReplicaKey(voter.NodeId, voter.DirectoryId))]);

    internal VoterLedgerRecord ToRecord() => new()
    {
        VoterCount = Count ?? NoCount,
        Released =
        [
            .. Released.Select(voter => new VoterLedgerRecord.Replica { NodeId = voter.Id, DirectoryId = voter.DirectoryId }),
        ],
    };

    private static int? ParseCount(string? text) => text is null ? null : int.Parse(text, CultureInfo.InvariantCulture);
}
