using Milena.Metadata.Image;
using Milena.Settings;

namespace Milena.Coordinators.Groups.Sharing;

/// <summary>The broker settings for members of share groups, with Kafka's defaults.</summary>
public sealed record ShareMembershipSettings : EpochGroupSettings
{
    /// <summary><c>group.share.max.size</c>, in members.</summary>
    public int MaxSize { get; init; } = 200;

    public static ShareMembershipSettings From(StaticSettings settings) => new()
    {
        BrokerId = settings.NodeId,
        SessionTimeout = BoundedSetting.From(
            settings,
            "group.share.session.timeout.ms",
            "group.share.min.session.timeout.ms",
            "group.share.max.session.timeout.ms"),
        HeartbeatInterval = BoundedSetting.From(
            settings,
            "group.share.heartbeat.interval.ms",
            "group.share.min.heartbeat.interval.ms",
            "group.share.max.heartbeat.interval.ms"),
        AssignmentInterval = BoundedSetting.From(
            settings,
            "group.share.assignment.interval.ms",
            "group.share.min.assignment.interval.ms",
            "group.share.max.assignment.interval.ms"),
        MaxSize = settings.GetInt("group.share.max.size"),
    };

    public TimeSpan SessionTimeoutOf(string groupId, MetadataImage cluster) =>
        SessionTimeout.GetDurationForGroup("share.session.timeout.ms", groupId, cluster);

    public TimeSpan HeartbeatIntervalOf(string groupId, MetadataImage cluster) =>
        HeartbeatInterval.GetDurationForGroup("share.heartbeat.interval.ms", groupId, cluster);

    public TimeSpan AssignmentIntervalOf(string groupId, MetadataImage cluster) =>
        AssignmentInterval.WithDynamicDefault("group.share.assignment.interval.ms", BrokerId, cluster)
            .GetDurationForGroup("share.assignment.interval.ms", groupId, cluster);
}
