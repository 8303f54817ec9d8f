using System.Collections;
using System.Globalization;
using System.Reflection;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>
/// Renders a message with one field per line, such as <c>Topics[0].ErrorCode = None</c>. Fields that may differ between
/// the brokers are masked as <c>*</c>, unless they are null or empty.
/// </summary>
public static class Rendering
{
    /// <summary>Ids, times and addresses, which differ from run to run, and human-readable messages.</summary>
    private static readonly HashSet<string> MaskedFields =
    [
        "TopicId", "ClusterId", "Port", "ErrorMessage", "LogAppendTimeMs", "ProducerId", "MemberId", "Leader",
        "ThrottleTimeMs",
        "FinalizedFeaturesEpoch",
        "SessionId", "LeaderEpoch", "LogDir", "TotalBytes", "UsableBytes", "BatchIndexErrorMessage", "StatusDetail",
    ];

    /// <summary>Quorum progress fields, which are masked unless they are unset (-1 or an empty id).</summary>
    private static readonly HashSet<string> MaskedWhenSet =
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
                var isMasked = MaskedWhenSet.Contains($"{message.GetType().DeclaringType?.Name}.{property.Name}")
                    && value is not -1L
                    && !Guid.Empty.Equals(value);
                if (property.Name == "ErrorMessage")
                {
                    value = NormalizeErrorMessage(message, (string?)value);
                }

                var fieldPath = path.Length == 0 ? property.Name : $"{path}.{property.Name}";
                RenderValue(isMasked ? "*" : value, fieldPath, property.Name, lines);
            }
        }
    }

    /// <summary>
    /// Without an error, Kafka's message "NONE" counts as null. With an error, a null message matches any text, but an
    /// empty message is still distinguished.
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
            case not (null or "") when MaskedFields.Contains(name):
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

    /// <summary>Clients ignore the order of lists, so items are sorted by their identifying fields.</summary>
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

    /// <summary>A tie-breaker for items that are identified only by masked fields, such as topic ids.</summary>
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
    /// Zeroes each batch's leader epoch. With LogAppendTime, also zeroes the timestamp and the CRC that covers it.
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

        // The size limit may have cut the last batch within its header. Zero that header from the leader epoch on.
        rest[Math.Min(RecordBatchHeader.LeaderEpochAt, rest.Length)..].Clear();
        return records;
    }
}
