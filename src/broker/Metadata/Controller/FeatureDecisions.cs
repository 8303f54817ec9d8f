using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Metadata.Releases;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <param name="Min">The lowest level that this version supports.</param>
/// <param name="Max">The highest level that this version supports.</param>
public sealed record Feature(string Name, short Min, short Max);

/// <summary>
/// The Kafka features that Milena implements, and their supported levels.
/// </summary>
public static class Features
{
    public const string MetadataVersionName = "metadata.version";

    /// <summary>
    /// Kafka 4.3's own level of metadata.version: clients and tools show it, and choose record formats by it.
    /// </summary>
    public const short MetadataVersion = 30;

    /// <summary>
    /// From this level of metadata.version on, brokers report their cordoned log directories (KIP-1066).
    /// </summary>
    public const short CordonedDirectoriesVersion = 30;

    /// <summary>
    /// At level 1 the controller remembers the replicas outside the ISR that hold all committed records (KIP-966).
    /// </summary>
    public const string EligibleLeadersName = "eligible.leader.replicas.version";

    /// <summary>
    /// At level 2 clients have a producer epoch for each transaction, and brokers add partitions to transactions
    /// (KIP-890).
    /// </summary>
    public const string TransactionVersionName = "transaction.version";

    /// <summary>At level 1 there are share groups (KIP-932).</summary>
    public const string ShareVersionName = "share.version";

    /// <summary>At level 1 there are streams groups (KIP-1071).</summary>
    public const string StreamsVersionName = "streams.version";

    /// <summary>
    /// Level 1 announces the consumer group protocol (KIP-848). The protocol also works at level 0, because clusters
    /// that were created without this feature already have such groups.
    /// </summary>
    public const string GroupVersionName = "group.version";

    /// <summary>The features that brokers register and whose levels the controller decides.</summary>
    public static IReadOnlyList<Feature> Supported { get; } =
    [
        new(EligibleLeadersName, Min: 0, Max: 1),
        new(GroupVersionName, Min: 0, Max: 1),
        new(MetadataVersionName, Min: 7, Max: MetadataVersion),
        new(ShareVersionName, Min: 0, Max: 1),
        new(StreamsVersionName, Min: 0, Max: 1),
        new(TransactionVersionName, Min: 0, Max: 2),
    ];

    /// <summary>
    /// The quorum's own feature. Its level is always the highest, and is stored in the quorum's control records, not in
    /// the image.
    /// </summary>
    public static Feature Quorum { get; } = new(QuorumApis.KRaftVersion, 0, VoterSet.KRaftVersion);

    public static bool KeepsEligibleLeaders(MetadataImage image) =>
        image.Features.GetValueOrDefault(EligibleLeadersName) > 0;

    public static bool SharesGroups(MetadataImage image) => image.Features.GetValueOrDefault(ShareVersionName) > 0;

    public static bool HasStreamsGroups(MetadataImage image) =>
        image.Features.GetValueOrDefault(StreamsVersionName) > 0;

    public static bool CordonsDirectories(MetadataImage image) =>
        image.Features.GetValueOrDefault(MetadataVersionName) >= CordonedDirectoriesVersion;
}

/// <summary>
/// Raises and lowers the cluster's feature levels (KIP-584, KIP-778): all updates of a request, or none.
/// </summary>
/// <remarks>
/// A level is accepted only if this controller and all registered brokers support it. Absent brokers count too, because
/// they will return.
/// </remarks>
public static class UpdateFeaturesDecision
{
    private const sbyte Upgrade = 1;
    private const sbyte UnsafeDowngrade = 3;

    /// <summary>A cluster begins at the highest levels, unless its initial voters have chosen others.</summary>
    internal static IEnumerable<IMessage> CreateInitialFeatureRecords(MetadataImage image, ControllerContext context)
    {
        List<IMessage> records =
        [
            .. Features.Supported
                .Select(
                    feature => new FeatureLevelRecord
                    {
                        Name = feature.Name,
                        FeatureLevel = context.InitialFeatures?[feature.Name] ?? feature.Max,
                    })
                .Where(record => record.FeatureLevel > 0),
        ];
        return [.. records, .. DeriveEligibleLeaderRecords(image, records, context)];
    }

    public static Decision Decide(MetadataImage image, UpdateFeaturesRequest request, ControllerContext context)
    {
        var records = new List<IMessage>();
        // If a feature is named twice, the last update wins, as in Kafka.
        foreach (var update in request.FeatureUpdates.GroupBy(update => update.Feature)
            .Select(updates => updates.Last()))
        {
            if (ValidateUpdate(image, update) is { } reason)
            {
                return Decision.Reject(new UpdateFeaturesResponse
                {
                    ErrorCode = ErrorCode.InvalidUpdateVersion,
                    ErrorMessage = ErrorText.Clip(
                        $"No feature was changed, for {update.Feature} cannot go to level {update.MaxVersionLevel}: {reason}"),
                });
            }

            if (update.Feature == ReleaseLevels.Feature)
            {
                records.AddRange(ReleaseFeatures.RaiseLevelIfSupported(image));
            }
            else if (update.MaxVersionLevel != GetFinalizedLevel(image, update.Feature))
            {
                records.Add(new FeatureLevelRecord { Name = update.Feature, FeatureLevel = update.MaxVersionLevel });
            }
        }

        var response = new UpdateFeaturesResponse { ErrorMessage = null };
        return new Decision(
            request.ValidateOnly ? [] : [.. records, .. DeriveEligibleLeaderRecords(image, records, context)],
            response);
    }

    /// <summary>The additional records for enabling or disabling eligible leader replicas.</summary>
    private static IEnumerable<IMessage> DeriveEligibleLeaderRecords(
        MetadataImage image, List<IMessage> records, ControllerContext context)
    {
        var updated = image.With(records);
        return (Features.KeepsEligibleLeaders(image), Features.KeepsEligibleLeaders(updated)) switch
        {
            (false, true) => UnifyMinInSyncReplicas(image, context),
            (true, false) => context.CreatePartitionChanges(updated, mayLead: _ => true).EligibilityChanged(),
            _ => [],
        };
    }

    /// <summary>
    /// Removes the brokers' own values of min.insync.replicas. The controller assumes that leaders commit nothing while
    /// the ISR is below that size, so the controller and all leaders must use the same value.
    /// </summary>
    private static IEnumerable<IMessage> UnifyMinInSyncReplicas(MetadataImage image, ControllerContext context)
    {
        var removals = image.Configs
            .Where(config => config.Key.Type == ConfigResourceType.Broker && config.Key != ConfigResource.AllBrokers)
            .Where(config => config.Value.ContainsKey(MinInSyncReplicas.Setting))
            .OrderBy(config => config.Key.Name, StringComparer.Ordinal)
            .Select(config => MinInSyncDecisions.CreateRecord(config.Key, value: null));
        return [.. removals, .. MinInSyncDecisions.CopyClusterSetting(image, context)];
    }

    /// <returns>0 if the feature is not finalized.</returns>
    private static short GetFinalizedLevel(MetadataImage image, string name) =>
        name == Features.Quorum.Name ? Features.Quorum.Max : image.Features.GetValueOrDefault(name);

    private static string? ValidateUpdate(MetadataImage image, UpdateFeaturesRequest.FeatureUpdateKey update)
    {
        var level = update.MaxVersionLevel;
        var type = update.UpgradeType;
        if (type is < Upgrade or > UnsafeDowngrade)
        {
            return $"{type} is no type of upgrade.";
        }

        if (update.Feature == ReleaseLevels.Feature)
        {
            return ReleaseFeatures.CheckUpdate(image, level);
        }

        if (Features.Supported.Append(Features.Quorum).FirstOrDefault(feature => feature.Name == update.Feature)
            is not { } feature)
        {
            return "this version does not know it.";
        }

        if (level < feature.Min || level > feature.Max)
        {
            return $"this version knows the levels {feature.Min} to {feature.Max}.";
        }

        if (feature != Features.Quorum
            && image.Brokers.Values.FirstOrDefault(broker => !SupportsFeatureLevel(broker, feature.Name, level))
                is { } outdatedBroker)
        {
            return $"broker {outdatedBroker.Id} does not know it.";
        }

        var current = GetFinalizedLevel(image, update.Feature);
        if (level < current)
        {
            return CheckDowngrade(feature, type);
        }

        return level > current && type != Upgrade ? "this would be an upgrade." : null;
    }

    private static bool SupportsFeatureLevel(BrokerRegistration broker, string name, short level) =>
        level == 0
        || broker.Features.Any(feature => feature.Name == name && feature.Min <= level && level <= feature.Max);

    /// <remarks>
    /// As in Kafka, metadata.version cannot be lowered, because levels below 30 cannot hold the metadata of level 30.
    /// Neither can kraft.version, because voters have directory ids.
    /// </remarks>
    private static string? CheckDowngrade(Feature feature, sbyte type)
    {
        if (type == Upgrade)
        {
            return "this would be a downgrade, which has to be asked for as one.";
        }

        if (feature == Features.Quorum || feature.Name == Features.MetadataVersionName)
        {
            return "a downgrade would lose metadata.";
        }

        if (feature.Name == Features.GroupVersionName)
        {
            return "it would have no effect. group.coordinator.rebalance.protocols turns the protocol off.";
        }

        return null;
    }
}
