using Milena.Metadata.Image;
using Milena.Settings;

namespace Milena.Coordinators.Groups.Sharing;

/// <summary>The broker settings for members of share groups, with Kafka's defaults.</summary>
public sealed record ShareMembershipSettings
{
    /// <summary><c>group.share.session.timeout.ms</c>; a group's own is <c>share.session.timeout.ms</c>.</summary>
    public BoundedSetting SessionTimeout { get; init; } = new(45_000, 45_000, 60_000);

    /// <summary><c>group.share.heartbeat.interval.ms</c>; a group's own is <c>share.heartbeat.interval.ms</c>.</summary>
    public BoundedSetting HeartbeatInterval { get; init; } = new(5_000, 5_000, 15_000);

    /// <summary>
    /// <c>group.share.assignment.interval.ms</c>: how long an assignment lasts before the next is made. A group's own is
    /// <c>share.assignment.interval.ms</c>.
    /// </summary>
    public BoundedSetting AssignmentInterval { get; init; } = new(1_000, 0, 15_000);

    /// <summary><c>group.share.max.size</c>, in members.</summary>
    public int MaxSize { get; init; } = 200;

    /// <summary>The broker whose run-time settings count.</summary>
    public int BrokerId { get; init; } = -1;

    public static ShareMembershipSettings From(StaticSettings settings) => new()
    {
        BrokerId = settings.NodeId,
        SessionTimeout = new(
            settings.GetInt("group.share.session.timeout.ms"),
            settings.GetInt("group.share.min.session.timeout.ms"),
            settings.GetInt("group.share.max.session.timeout.ms")),
        HeartbeatInterval = new(
            settings.GetInt("group.share.heartbeat.interval.ms"),
            settings.GetInt("group.share.min.heartbeat.interval.ms"),
            settings.GetInt("group.share.max.heartbeat.interval.ms")),
        AssignmentInterval = new(
            settings.GetInt("group.share.assignment.interval.ms"),
            settings.GetInt("group.share.min.assignment.interval.ms"),
            settings.GetInt("group.share.max.assignment.interval.ms")),
        MaxSize = settings.GetInt("group.share.max.size"),
    };

    public TimeSpan SessionTimeoutOf(string groupId, MetadataImage cluster) => SessionTimeout.TimeOf("share.session.timeout.ms", groupId, cluster);

    public TimeSpan HeartbeatIntervalOf(string groupId, MetadataImage cluster) =>
        HeartbeatInterval.TimeOf("share.heartbeat.interval.ms", groupId, cluster);

    public TimeSpan AssignmentIntervalOf(string groupId, MetadataImage cluster) =>
        AssignmentInterval.InForce("group.share.assignment.interval.ms", BrokerId, cluster)
            .TimeOf("share.assignment.interval.ms", groupId, cluster);
}
