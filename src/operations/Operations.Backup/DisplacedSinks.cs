using Milena.Model;

namespace Milena.Operations.Backup;

/// <summary>Finds the sinks that a restore would start on records that have other offsets than before.</summary>
internal static class DisplacedSinks
{
    private const string SinkGroupPrefix = "connect-";

    /// <returns>Null if there are none.</returns>
    public static string? Describe(List<TopicRestorePlan> plans)
    {
        if (!plans.Exists(RestoresConnectors))
        {
            return null;
        }

        var sinks = plans.Where(plan => !plan.KeepsOffsets)
            .SelectMany(plan => plan.Saved.Partitions.Where((_, number) => ChangesOffsets(plan, number)))
            .SelectMany(partition => partition.Groups.Keys)
            .Where(group => group.StartsWith(SinkGroupPrefix, StringComparison.Ordinal))
            .Select(group => group[SinkGroupPrefix.Length..])
            .Distinct()
            .Order(StringComparer.Ordinal)
            .ToList();
        if (sinks.Count == 0)
        {
            return null;
        }

        return $"These sinks are restored, but their records get new offsets: {string.Join(", ", sinks)}. "
            + "A sink that stores offsets in its destination then skips, repeats or overwrites records.";
    }

    private static bool RestoresConnectors(TopicRestorePlan plan) =>
        StatefulFeatures.SinkConnectors.Topics.Any(topic => topic.Matches(plan.Name, plan.Saved.Settings))
        && plan.Saved.Partitions.Any(partition => partition.Records > 0);

    /// <summary>Records without gaps that are written to a new partition get the offsets that they had.</summary>
    private static bool ChangesOffsets(TopicRestorePlan plan, int number)
    {
        var saved = plan.Saved.Partitions[number];
        var followsOtherRecords = plan.IsAppended && plan.Existing!.Ends[number] > 0;
        return followsOtherRecords || saved.Records != saved.End;
    }
}
