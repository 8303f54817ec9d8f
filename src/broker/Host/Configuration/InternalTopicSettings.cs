using System.Globalization;
using Milena.Metadata.Controller;
using Milena.Model;

namespace Milena.Host.Configuration;

/// <summary>
/// Corrects values that pass Kafka's validation but would make it impossible to create or write a coordinator's topic.
/// </summary>
/// <remarks>
/// Such values are corrected instead of rejected, because a node that uses no groups, or already has its internal
/// topics, must still start.
/// </remarks>
internal static class InternalTopicSettings
{
    /// <summary>The smallest <c>segment.bytes</c> that a topic may have.</summary>
    private const int MinSegmentBytes = 1 << 20;

    private static readonly string[] SettingPrefixes =
        ["offsets.topic", "transaction.state.log", "share.coordinator.state.topic"];

    /// <param name="kafka">The broker settings, already validated individually. Modified in place.</param>
    /// <returns>A warning for each value that was replaced.</returns>
    public static List<string> Correct(Dictionary<string, string> kafka)
    {
        var corrections = new List<string>();
        foreach (var prefix in SettingPrefixes)
        {
            CorrectSetting(
                $"{prefix}.segment.bytes", bytes => Math.Max(bytes, MinSegmentBytes), "no topic has smaller segments");
            CorrectSetting(
                $"{prefix}.num.partitions",
                count => Math.Min(count, PartitionAssignment.MaxNewPartitions),
                "no new topic has more");
            CorrectSetting(
                $"{prefix}.compression.codec",
                codec => Enum.IsDefined((CompressionCodec)codec) ? codec : 0,
                "there is no such codec");
        }

        return corrections;

        void CorrectSetting(string name, Func<int, int> toUsableValue, string reason)
        {
            if (!kafka.TryGetValue(name, out var text))
            {
                return;
            }

            var configured = int.Parse(text, CultureInfo.InvariantCulture);
            var corrected = toUsableValue(configured);
            if (corrected != configured)
            {
                kafka[name] = corrected.ToString(CultureInfo.InvariantCulture);
                corrections.Add($"{name} is {kafka[name]} instead of {configured}: {reason}");
            }
        }
    }
}
