using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Backup;

/// <summary>Admin calls for a cluster whose topics and groups may be deleted at any time.</summary>
internal static class AdminResults
{
    /// <summary>Lists an offset of each partition that still exists.</summary>
    public static async Task<Dictionary<TopicPartition, long>> FindOffsetsAsync(
        this AdminClient admin,
        IEnumerable<TopicPartition> partitions,
        OffsetSpec spec,
        bool readCommitted,
        CancellationToken cancellation)
    {
        var specs = partitions.ToDictionary(partition => partition, _ => spec);
        var found = await admin.ListOffsetsAsync(specs, readCommitted, cancellation).ConfigureAwait(false);
        found.ThrowUnless(ErrorCode.UnknownTopicOrPartition);
        return found.Values.ToDictionary(offset => offset.Key, offset => offset.Value.Offset ?? 0);
    }

    /// <summary>Throws if there is any error other than the expected one.</summary>
    public static void ThrowUnless<TKey>(this Results<TKey> results, ErrorCode expected)
        where TKey : notnull
    {
        if (results.Errors.Values.Any(error => error.Code != expected))
        {
            results.ThrowIfFailed();
        }
    }
}
