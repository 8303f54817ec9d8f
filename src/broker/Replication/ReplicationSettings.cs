using System.Globalization;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Settings;

namespace Milena.Replication;

/// <summary>The settings of leaders and followers, with Kafka's names.</summary>
/// <param name="MaxLag">
/// <c>replica.lag.time.max.ms</c>: a follower that has not caught up for so long leaves the in-sync replicas.
/// </param>
/// <param name="MaxBytesPerPartition"><c>replica.fetch.max.bytes</c>.</param>
/// <param name="MaxBytes"><c>replica.fetch.response.max.bytes</c>.</param>
/// <param name="MinBytes"><c>replica.fetch.min.bytes</c>: the leader waits until it has this many bytes.</param>
/// <param name="MaxWait"><c>replica.fetch.wait.max.ms</c>: the longest time that the leader waits for them.</param>
/// <param name="BackOff">
/// <c>replica.fetch.backoff.ms</c>: the pause after an error of a partition or of a whole leader.
/// </param>
/// <param name="SocketTimeout"><c>replica.socket.timeout.ms</c>.</param>
/// <param name="ListenerName">The listener on which followers connect to their leaders.</param>
/// <param name="QuotaWindows">
/// <c>replication.quota.window.num</c>: the number of windows over which throttled replication is measured.
/// </param>
/// <param name="QuotaWindow"><c>replication.quota.window.size.seconds</c>.</param>
/// <param name="MoveThreads">
/// <c>num.replica.alter.log.dirs.threads</c>: how many threads move replicas between log directories; null for one per
/// directory.
/// </param>
/// <param name="MoveQuotaWindows">
/// <c>alter.log.dirs.replication.quota.window.num</c>: the number of windows for moves between log directories.
/// </param>
/// <param name="MoveQuotaWindow"><c>alter.log.dirs.replication.quota.window.size.seconds</c>.</param>
/// <param name="TierInterval">
/// <c>remote.log.manager.task.interval.ms</c>: how often leaders look for segments to copy to tiered storage or to
/// delete there.
/// </param>
public sealed record ReplicationSettings(
    TimeSpan MaxLag,
    int MaxBytesPerPartition,
    int MaxBytes,
    int MinBytes,
    TimeSpan MaxWait,
    TimeSpan BackOff,
    TimeSpan SocketTimeout,
    string ListenerName,
    int QuotaWindows,
    TimeSpan QuotaWindow,
    int? MoveThreads,
    int MoveQuotaWindows,
    TimeSpan MoveQuotaWindow,
    TimeSpan TierInterval)
{
    public FailureTimeouts Timeouts { get; init; } = FailureTimeouts.Default;

    /// <summary>Whether the operator has chosen <see cref="MaxWait"/>. It then also holds for idle fetches.</summary>
    public bool IsMaxWaitSet { get; init; }

    public static ReplicationSettings From(ConfigResolver configs)
    {
        var listener = FindValue("inter.broker.listener.name");
        if (string.IsNullOrEmpty(listener))
        {
            listener = FindValue("security.inter.broker.protocol")!;
        }

        return new ReplicationSettings(
            GetDuration("replica.lag.time.max.ms"),
            (int)GetLong("replica.fetch.max.bytes"),
            (int)GetLong("replica.fetch.response.max.bytes"),
            (int)GetLong("replica.fetch.min.bytes"),
            GetDuration("replica.fetch.wait.max.ms"),
            GetDuration("replica.fetch.backoff.ms"),
            GetDuration("replica.socket.timeout.ms"),
            listener,
            (int)GetLong("replication.quota.window.num"),
            TimeSpan.FromSeconds(GetLong("replication.quota.window.size.seconds")),
            GetOptionalInt("num.replica.alter.log.dirs.threads"),
            (int)GetLong("alter.log.dirs.replication.quota.window.num"),
            TimeSpan.FromSeconds(GetLong("alter.log.dirs.replication.quota.window.size.seconds")),
            GetDuration("remote.log.manager.task.interval.ms"))
        {
            Timeouts = new FailureTimeouts(configs.Static),
            IsMaxWaitSet = configs.Static.FindSet("replica.fetch.wait.max.ms") is not null,
        };

        string? FindValue(string name) => configs.BrokerValue(MetadataImage.Empty, name);
        long GetLong(string name) => long.Parse(FindValue(name)!, CultureInfo.InvariantCulture);
        int? GetOptionalInt(string name) => FindValue(name) is null ? null : (int)GetLong(name);
        TimeSpan GetDuration(string name) => TimeSpan.FromMilliseconds(Math.Min(GetLong(name), int.MaxValue - 1));
    }
}
