using Milena.Operations.Topics;

namespace Milena.Operations.Diagnostics;

/// <summary>
/// Finds schedule topics whose deliveries are held up. Brokers leave paused topics out of their reports.
/// </summary>
internal sealed class OverdueSchedules : ICheck
{
    /// <summary>
    /// Long enough to ignore a failover, or an open transaction that blocks a partition until its default timeout.
    /// </summary>
    private static readonly TimeSpan MaxStall = TimeSpan.FromMinutes(2);

    public IEnumerable<Finding> Check(Facts facts) => facts.Brokers
        .Where(broker => broker.Responds)
        .SelectMany(broker => broker.Report?.StalledSchedules ?? [])
        .Where(partition => partition.Stall > MaxStall)
        .GroupBy(partition => partition.Topic)
        .Select(
            topic => CreateFinding(
                topic.Key,
                [
                    .. topic.OrderByDescending(partition => partition.Stall)
                        .DistinctBy(partition => partition.Partition),
                ]));

    private static Finding CreateFinding(string topic, List<ScheduleFacts> partitions)
    {
        var problem = DescribeStall(topic, partitions);
        var reason = partitions.Select(partition => partition.Problem).FirstOrDefault(text => text is not null);
        var remedy =
            "End the transaction that is open in the topic, if there is one. Otherwise the broker is overloaded.";
        if (reason is not null)
        {
            problem = $"{problem} {Checks.EndSentence(reason)}";
            remedy = "Remove that cause, and deliveries continue by themselves.";
        }

        return new Finding(
            Danger.Warning,
            problem,
            $"{remedy} To see the records: milena topic schedules {Checks.QuoteForShell(topic)}")
        {
            About = topic,
            Subject = new(SubjectKind.Topic, topic),
        };
    }

    private static string DescribeStall(string topic, List<ScheduleFacts> partitions)
    {
        var overdue = partitions.Sum(partition => partition.Overdue);
        if (overdue > 0)
        {
            var noun = overdue == 1 ? "record" : "records";
            return $"The schedule topic {topic} has {overdue} overdue {noun}.";
        }

        // A leader without an index cannot count its overdue records.
        var names = Checks.Names(partitions.ConvertAll(facts => $"partition {facts.Partition}"));
        return $"The schedule topic {topic} has no index of {names}.";
    }
}
