using System.Globalization;
using Milena.Protocol;

namespace Milena.Wire.Migrations;

/// <summary>
/// A failover's id and the truncations of an AlterMirror request, as the named texts that 0.5.0 reads and writes. Its
/// brokers also drop the tagged fields of a request that they forward.
/// </summary>
internal static class AlterMirrorTexts
{
    /// <summary>Repeats the tagged fields as texts.</summary>
    public static void AddTexts(AlterMirrorRequest request)
    {
        if (request.FailoverId != Guid.Empty)
        {
            request.Settings = [new() { Name = MirrorMarks.FailoverRequest, Value = request.FailoverId.ToString("N") }];
        }

        foreach (var topic in request.Topics.Where(topic => topic.Truncations.Count > 0))
        {
            topic.Values = topic.Truncations.ConvertAll(truncation => new AlterMirrorRequest.NamedValue
            {
                Name = truncation.PartitionIndex.ToString(CultureInfo.InvariantCulture),
                Value = FormatTruncation(truncation.LeaderEpoch, truncation.Offset, truncation.SavedEndOffset),
            });
        }
    }

    /// <summary>Fills the tagged fields of a request that has only texts.</summary>
    public static void ReadTexts(AlterMirrorRequest request)
    {
        var failover = request.Settings.Find(setting => setting.Name == MirrorMarks.FailoverRequest)?.Value;
        if (request.FailoverId == Guid.Empty && Guid.TryParse(failover, out var failoverId))
        {
            request.FailoverId = failoverId;
        }

        if ((MirrorAction)request.Action == MirrorAction.Truncate)
        {
            foreach (var topic in request.Topics.Where(topic => topic.Truncations.Count == 0))
            {
                topic.Truncations = topic.Values.ConvertAll(value => ParseTruncation(value.Name, value.Value));
            }
        }
    }

    public static string FormatTruncation(int leaderEpoch, long offset, long savedEndOffset) =>
        string.Create(CultureInfo.InvariantCulture, $"{leaderEpoch},{offset},{savedEndOffset}");

    /// <returns>For invalid texts, a truncation of partition -1, which the controller rejects.</returns>
    public static AlterMirrorRequest.Truncation ParseTruncation(string partition, string? text)
    {
        var culture = CultureInfo.InvariantCulture;
        if (text?.Split(',') is [var epochText, var offsetText, var endText]
            && int.TryParse(partition, culture, out var index)
            && int.TryParse(epochText, culture, out var epoch)
            && long.TryParse(offsetText, culture, out var offset)
            && long.TryParse(endText, culture, out var end))
        {
            return new() { PartitionIndex = index, LeaderEpoch = epoch, Offset = offset, SavedEndOffset = end };
        }

        return new() { PartitionIndex = -1 };
    }
}
