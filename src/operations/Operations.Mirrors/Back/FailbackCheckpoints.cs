using System.Globalization;
using Milena.Client;

namespace Milena.Operations.Mirrors.Back;

/// <summary>
/// For each partition, an offset up to which both logs match. They are stored in the topic's marks, so that the next
/// supervisor need not verify everything since the cutover.
/// </summary>
internal static class FailbackCheckpoints
{
    private const int PartitionsPerMark = 1000;

    public static List<long> Read(MirrorTopic topic)
    {
        List<long> checkpoints = [];
        for (var chunk = 0; topic.Marks.GetValueOrDefault(GetMarkName(chunk)) is { } text; chunk++)
        {
            checkpoints.AddRange(text.Split(',').Select(offset => long.Parse(offset, CultureInfo.InvariantCulture)));
        }

        return checkpoints;
    }

    public static Dictionary<string, string?> ToMarks(IEnumerable<long> offsets) =>
        offsets.Chunk(PartitionsPerMark)
            .Index()
            .ToDictionary(chunk => GetMarkName(chunk.Index), string? (chunk) => string.Join(',', chunk.Item));

    private static string GetMarkName(int chunk) => $"back.{chunk}";
}
