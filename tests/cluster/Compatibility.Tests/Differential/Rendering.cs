using System.Collections;
using System.Globalization;
using System.Reflection;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>
/// Prints a response a field a line, such as <c>Topics[0].ErrorCode = None</c>; free fields as <c>*</c> unless null or
/// empty.
/// </summary>
public static class Rendering
{
    /// <summary>Ids, times and addresses, which differ from run to run, and texts for people.</summary>
    private static readonly HashSet<string> FreeFields =
    [
        "TopicId", "ClusterId", "Port", "ErrorMessage", "LogAppendTimeMs", "ProducerId", "MemberId", "Leader",
        "ThrottleTimeMs",
        "FinalizedFeaturesEpoch",
        "SessionId", "LeaderEpoch", "LogDir", "TotalBytes", "UsableBytes", "BatchIndexErrorMessage", "StatusDetail",
    ];

    /// <summary>How far each log has come, and when: free where it says anything at all.</summary>
    private static readonly HashSet<string> FreeWhenKnown =
        [
            .. new[]
            {
                "HighWatermark", "ReplicaDirectoryId", "LogEndOffset", "LastFetchTimestamp", "LastCaughtUpTimestamp"
            }.Select(name => $"DescribeQuorumResponse.{name}")
        ];

    public static List<string> Of(IMessage? response)
    {
        var lines = new List<string>();
        if (response is null)
        {
            lines.Add("the connection was closed");
        }
        else
        {
            RenderFields(response, "", lines);
        }

        return lines;
    }

    private static void RenderFields(object message, string path, List<string> lines)
    {
        foreach (var property in message.GetType().GetProperties(BindingFlags.Public | BindingFlags.Instance))
        {
            if (property.GetIndexParameters().Length == 0)
            {
                var value = property.GetValue(message);
                var isFree = FreeWhenKnown.Contains($"{message.GetType().DeclaringType?.Name}.{property.Name}")
                    && value is not -1L
                    && !Guid.Empty.Equals(value);
                if (property.Name == "ErrorMessage")
                {
                    value = NormalizeErrorMessage(message, (string?)value);
                }

                var fieldPath = path.Length == 0 ? property.Name : $"{path}.{property.Name}";
                RenderValue(isFree ? "*" : value, fieldPath, property.Name, lines);
            }
        }
    }

    /// <summary>
    /// Without an error, a message is null or empty; Kafka's "NONE" counts as null. With an error, it is free whether
    /// there is a text, but an empty one is still distinguished.
    /// </summary>
    private static string? NormalizeErrorMessage(object message, string? text)
    {
        var errorCode = message.GetType().GetProperty("ErrorCode")?.GetValue(message);
        if (errorCode is ErrorCode.None)
        {
            return text == "NONE" ? null : text;
        }

        return text ?? "*";
    }

    private static void RenderValue(object? value, string path, string name, List<string> lines)
    {
        switch (value)
        {
            case not (null or "") when FreeFields.Contains(name):
                lines.Add($"{path} = *");
                break;
            case null:
                lines.Add($"{path} = null");
                break;
            case string or bool or Guid or ErrorCode:
                lines.Add($"{path} = {value}");
                break;
            case IFormattable number when value.GetType().IsPrimitive:
                lines.Add($"{path} = {number.ToString(null, CultureInfo.InvariantCulture)}");
                break;
            case Records records:
                lines.Add(
                    $"{path} = {(records.IsNull ? "null" : Convert.ToHexString(ClearBrokerAssignedFields(records.Memory.ToArray())))}");
                break;
            case ReadOnlyMemory<byte> bytes:
                lines.Add($"{path} = {Convert.ToHexString(bytes.Span)}");
                break;
            case IEnumerable list:
                var index = 0;
                foreach (var item in SortByIdentity(list))
                {
                    RenderValue(item, $"{path}[{index++}]", name, lines);
                }

                lines.Add($"{path}.Count = {index}");
                break;
            default:
                RenderFields(value, path, lines);
                break;
        }
    }

    /// <summary>Lists are sets to clients: they are compared in the order of what identifies their items.</summary>
    private static IEnumerable<object?> SortByIdentity(IEnumerable list) => list.Cast<object?>()
        .OrderBy(RenderIdentity, StringComparer.Ordinal)
        .ThenBy(RenderAsSortKey, StringComparer.Ordinal);

    private static string RenderIdentity(object? item)
    {
        if (item is null or string || item.GetType().IsPrimitive)
        {
            return string.Create(CultureInfo.InvariantCulture, $"{item,20}");
        }

        string[] keys = ["Name", "GroupId", "ResourceName", "ApiKey", "PartitionIndex", "Index", "Partition", "NodeId"];
        var values = keys.Select(key => item.GetType().GetProperty(key)?.GetValue(item));
        return string.Join('|', values.Select(value => string.Create(CultureInfo.InvariantCulture, $"{value,20}")));
    }

    /// <summary>Where free fields alone tell items apart, such as topics by their ids.</summary>
    private static string RenderAsSortKey(object? item)
    {
        var lines = new List<string>();
        if (item is not (null or string) && !item.GetType().IsPrimitive && item is not Guid)
        {
            RenderFields(item, "", lines);
        }

        return string.Join('\n', lines);
    }

    /// <summary>
    /// The leader epoch in a batch is the broker's, and so is the time in one that is stamped with it.
    /// </summary>
    private static byte[] ClearBrokerAssignedFields(byte[] records)
    {
        var rest = records.AsSpan();
        while (RecordBatchHeader.TryRead(rest, out var header) == ErrorCode.None)
        {
            rest[RecordBatchHeader.LeaderEpochAt..][..sizeof(int)].Clear();
            if (header.TimestampType == TimestampType.LogAppendTime)
            {
                rest[RecordBatchHeader.CrcAt..][..sizeof(uint)].Clear();
                rest[RecordBatchHeader.MaxTimestampAt..][..sizeof(long)].Clear();
            }

            rest = header.SizeInBytes < rest.Length ? rest[header.SizeInBytes..] : [];
        }

        // What the size limit cut off before the header's end.
        rest[Math.Min(RecordBatchHeader.LeaderEpochAt, rest.Length)..].Clear();
        return records;
    }
}
