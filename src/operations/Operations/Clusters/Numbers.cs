using Milena.Client;
using Milena.Model;
using Milena.Operations.Diagnostics;

namespace Milena.Operations.Clusters;

/// <summary>The offsets of partitions. A member is null if the brokers did not report it in time.</summary>
internal sealed record Numbers(
    IReadOnlyDictionary<TopicPartition, FoundOffset>? First, IReadOnlyDictionary<TopicPartition, FoundOffset>? End)
{
    /// <summary>Limits the wait for a broker that has just failed. Health states do not depend on offsets.</summary>
    private static readonly TimeSpan Timeout = ResponseTimeout.FromSeconds(5);

    /// <summary>Reads the start and end offsets of all partitions whose leaders are reachable.</summary>
    public static async Task<Numbers> RequestAsync(AdminClient admin, Facts facts, CancellationToken cancellation)
    {
        var partitions = facts.ReachablePartitions();
        var offsets = await Task.WhenAll(ListOffsetsAsync(OffsetSpec.Earliest), ListOffsetsAsync(OffsetSpec.Latest))
            .ConfigureAwait(false);
        return new Numbers(offsets[0], offsets[1]);

        Task<IReadOnlyDictionary<TopicPartition, FoundOffset>?> ListOffsetsAsync(OffsetSpec spec) =>
            ResponseTimeout.OrNullAsync<IReadOnlyDictionary<TopicPartition, FoundOffset>>(
                async timeout => (await admin.ListOffsetsAsync(
                    partitions.ToDictionary(partition => partition, _ => spec), cancellation: timeout)
                    .ConfigureAwait(false)).Values,
                Timeout,
                cancellation);
    }
}
