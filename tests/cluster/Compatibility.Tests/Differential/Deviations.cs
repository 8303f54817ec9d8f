using Milena.Protocol;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>The intentional differences between Milena's and Kafka's responses.</summary>
public static class Deviations
{
    /// <param name="Field">The last segment of the field's path in the rendered response.</param>
    private sealed record Deviation(ApiKey Key, string Field, string Kafka, string Milena, string Reason);

    private static readonly Deviation[] All =
    [
        new(
            ApiKey.Produce,
            "ErrorCode",
            "UnknownServerError",
            "InvalidRecord",
            "Kafka meets an exception of its own upon an unknown codec; it is the client's batch that is wrong."),
        new(ApiKey.Produce, "ErrorCode", "UnknownServerError", "CorruptMessage", "The same for a payload that does not unpack."),
        new(ApiKey.Produce, "LogStartOffset", "0", "-1", "Goes with the two above: the log is not looked at."),
        new(ApiKey.Produce, "LogStartOffset", "-1", "0", "The same, where Kafka refuses an unknown codec for the version's sake before it looks."),
        new(ApiKey.OffsetFetch, "CommittedOffset", "-1", "0", "A group that has an offset in a topic reads all of its partitions."),
        new(ApiKey.DescribeConfigs, "ErrorMessage", "", "*", "An error comes with its reason."),
        new(ApiKey.FindCoordinator, "ErrorMessage", "", "*", "The same."),
        new(ApiKey.IncrementalAlterConfigs, "ErrorCode", "UnknownServerError", "InvalidConfig", "An unknown operation is the client's mistake."),
    ];

    /// <summary>Returns Milena's lines, with each known deviation replaced by Kafka's value.</summary>
    public static List<string> Undo(ApiKey key, List<string> kafka, List<string> milena)
    {
        var expected = kafka.ToHashSet();
        return milena.ConvertAll(line =>
        {
            if (expected.Contains(line))
            {
                return line;
            }

            var explained = All.FirstOrDefault(deviation => deviation.Key == key
                && line.EndsWith($"{deviation.Field} = {deviation.Milena}", StringComparison.Ordinal)
                && expected.Contains(line[..^deviation.Milena.Length] + deviation.Kafka));
            return explained is null ? line : line[..^explained.Milena.Length] + explained.Kafka;
        });
    }
}
