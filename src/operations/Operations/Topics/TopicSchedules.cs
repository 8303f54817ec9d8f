using Milena.Client;
using Milena.Model;
using Milena.Operations.Diagnostics;

namespace Milena.Operations.Topics;

/// <summary>What the leader of a schedule partition reports of it, in <see cref="NodeReports.Schedules"/>.</summary>
/// <param name="Lateness">How long the earliest pending record has been due.</param>
/// <param name="Problem">Why records are not delivered; null if no reason is known.</param>
public sealed record ScheduleFacts(
    string Topic, int Partition, long Pending, long Overdue, TimeSpan Lateness, string? Problem)
{
    /// <summary>
    /// How long deliveries have been held up. It stays short while records are delivered that were written for a time
    /// in the past.
    /// </summary>
    public TimeSpan Stall { get; init; }
}

/// <summary>The target of a schedule topic, and what waits in it.</summary>
/// <param name="Partitions">
/// Without those whose leader does not report to this client, or delivers nothing because of a mirror.
/// </param>
public sealed record TopicSchedules(string Target, IReadOnlyList<ScheduleFacts> Partitions)
{
    private static readonly TimeSpan Timeout = ResponseTimeout.FromSeconds(3);

    /// <returns>Null for a topic that is no schedule topic.</returns>
    public static async Task<TopicSchedules?> ReadAsync(
        AdminClient admin, TopicDetails topic, CancellationToken cancellation = default)
    {
        var settings = await ReadSettingAsync(
            admin, ConfigResource.Topic(topic.Name), Schedules.TargetSetting, cancellation).ConfigureAwait(false);
        if (settings?.GetValueOrDefault(Schedules.TargetSetting)?.Value is not { Length: > 0 } target)
        {
            return null;
        }

        var leaders = topic.Partitions.Select(partition => partition.State.Leader).OfType<int>().Distinct();
        var requests = leaders.Select(leader => ResponseTimeout.OrNullAsync(
            deadline => ReadSettingAsync(admin, ConfigResource.Broker(leader), NodeReports.Schedules, deadline),
            Timeout,
            cancellation));
        var reports = await Task.WhenAll(requests).ConfigureAwait(false);
        var partitions = reports.OfType<IReadOnlyDictionary<string, ConfigEntry>>()
            .SelectMany(report => NodeReport.Read<ScheduleFacts[]>(report, NodeReports.Schedules) ?? []);
        return new TopicSchedules(
            target, [.. partitions.Where(facts => facts.Topic == topic.Name).DistinctBy(facts => facts.Partition)]);
    }

    private static async Task<IReadOnlyDictionary<string, ConfigEntry>?> ReadSettingAsync(
        AdminClient admin, ConfigResource resource, string name, CancellationToken cancellation)
    {
        var results =
            await admin.DescribeConfigsAsync([resource], [name], cancellation: cancellation).ConfigureAwait(false);
        return results.Values.GetValueOrDefault(resource);
    }
}
