using System.Globalization;
using Milena.Metadata.Controller;
using Milena.Model;

namespace Milena.Host.Configuration;

/// <summary>
/// Replaces values that Kafka's table of settings allows, and with which a coordinator's topic cannot be made or
/// written.
/// </summary>
/// <remarks>
/// They are not refused, because a node with such a value must still start if it uses no groups or already has its
/// topics.
/// </remarks>
internal static class InternalTopicSettings
{
    /// <summary>The least <c>segment.bytes</c> of any topic.</summary>
    private const int MinSegmentBytes = 1 << 20;

    private static readonly string[] Topics =
        ["offsets.topic", "transaction.state.log", "share.coordinator.state.topic"];

    /// <param name="kafka">The settings that a node is given, each of them valid by itself.</param>
    /// <returns>A sentence for each value that was replaced.</returns>
    public static List<string> Correct(Dictionary<string, string> kafka)
    {
        var corrections = new List<string>();
        foreach (var topic in Topics)
        {
            CorrectSetting(
                $"{topic}.segment.bytes", bytes => Math.Max(bytes, MinSegmentBytes), "no topic has smaller segments");
            CorrectSetting(
                $"{topic}.num.partitions",
                count => Math.Min(count, PartitionAssignment.MaxNewPartitions),
                "no new topic has more");
            CorrectSetting(
                $"{topic}.compression.codec",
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
