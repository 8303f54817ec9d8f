using Milena.Client;
using Milena.Model;
using Milena.Operations.Diagnostics;
using Milena.Protocol;

namespace Milena.Operations.Topics;

/// <summary>A schedule partition's status, as reported by its leader in <see cref="ReportKind.Schedules"/>.</summary>
/// <param name="Lateness">How long the earliest pending record has been due.</param>
/// <param name="Problem">Why records are not delivered; null if no reason is known.</param>
public sealed record ScheduleFacts(
    string Topic, int Partition, long Pending, long Overdue, TimeSpan Lateness, string? Problem)
{
    /// <summary>
    /// How long deliveries have been blocked. Unlike <see cref="Lateness"/>, this stays small while records that were
    /// scheduled for a past time are being delivered.
    /// </summary>
    public TimeSpan Stall { get; init; }
}

/// <summary>A schedule topic's target topic and its pending records.</summary>
/// <param name="Partitions">
/// The partitions' statuses. Omits a partition if its leader does not report to this client, or if mirroring suspends
/// its deliveries.
/// </param>
public sealed record TopicSchedules(string Target, IReadOnlyList<ScheduleFacts> Partitions)
{
    private static readonly TimeSpan Timeout = ResponseTimeout.FromSeconds(3);

    /// <returns>Null if the topic is not a schedule topic.</returns>
    public static async Task<TopicSchedules?> ReadAsync(
        AdminClient admin, TopicDetails topic, CancellationToken cancellation = default)
    {
        var resource = ConfigResource.Topic(topic.Name);
        var results = await admin
            .DescribeConfigsAsync([resource], [Schedules.TargetSetting], cancellation: cancellation)
            .ConfigureAwait(false);
        var settings = results.Values.GetValueOrDefault(resource);
        if (settings?.GetValueOrDefault(Schedules.TargetSetting)?.Value is not { Length: > 0 } target)
        {
            return null;
        }

        var leaders = topic.Partitions.Select(partition => partition.State.Leader).OfType<int>().Distinct();
        var requests = leaders.Select(leader => ResponseTimeout.OrNullAsync(
            deadline => NodeReport.ReadAsync<ScheduleFacts[]>(admin, leader, ReportKind.Schedules, deadline),
            Timeout,
            cancellation));
        var reports = await Task.WhenAll(requests).ConfigureAwait(false);
        var partitions = reports.SelectMany(report => report ?? []);
        return new TopicSchedules(
            target, [.. partitions.Where(facts => facts.Topic == topic.Name).DistinctBy(facts => facts.Partition)]);
    }
}
