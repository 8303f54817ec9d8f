using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Records;

/// <summary>Finds the partitions that hold a key, whichever partitioner wrote it, by reading the topic.</summary>
internal sealed class KeyLocator(MilenaClient client, string topic)
{
    /// <summary>Finds the partitions that have a value of the key, or that cannot be read to rule one out.</summary>
    /// <returns>Empty if there is none, or if the key can only be where this client's producer puts it.</returns>
    /// <exception cref="ClientException">There is no such topic, or a partition does not respond.</exception>
    public async Task<IReadOnlyList<int>> FindPartitionsAsync(byte[] key, CancellationToken cancellation)
    {
        var view = await client.Cluster.GetExistingTopicAsync(topic, cancellation).ConfigureAwait(false);
        if (view.KeyPartitioning != KeyPartitioning.None)
        {
            return [];
        }

        var ranges = await FindRangesAsync(cancellation).ConfigureAwait(false);
        if (ranges.Count == 1)
        {
            return [];
        }

        try
        {
            return await SearchAsync(key, ranges, cancellation).ConfigureAwait(false);
        }
        catch (ClientException e) when (e.Code == ErrorCode.TopicAuthorizationFailed)
        {
            // The user may write the topic, but not read it.
            return [.. ranges.Where(range => range.Value.From < range.Value.To).Select(range => range.Key).Order()];
        }
    }

    private async Task<Dictionary<int, (long From, long To)>> FindRangesAsync(CancellationToken cancellation)
    {
        var starts = await client.Admin.ListOffsetsAsync(topic, OffsetSpec.Earliest, cancellation: cancellation)
            .ConfigureAwait(false);
        var ends = await client.Admin.ListOffsetsAsync(topic, OffsetSpec.Latest, cancellation: cancellation)
            .ConfigureAwait(false);
        return starts.ToDictionary(
            start => start.Key, start => (start.Value.Offset ?? 0, ends[start.Key].Offset ?? 0));
    }

    /// <remarks>Uncommitted values count, because their transactions may still commit.</remarks>
    private async Task<IReadOnlyList<int>> SearchAsync(
        byte[] key, Dictionary<int, (long From, long To)> ranges, CancellationToken cancellation)
    {
        var found = new SortedSet<int>();
        await using var windows = new WindowReader(client, topic, ranges.Count)
        {
            StallTimeout = client.Cluster.Options.CallTimeout,
        };
        await windows.ReadAsync(ranges, Inspect, _ => { }, cancellation).ConfigureAwait(false);
        return [.. found];

        ValueTask<bool> Inspect(RawRecord raw)
        {
            var isValueOfKey = raw.Record is { Key: { } other, Value: not null } && other.SequenceEqual(key);
            if (isValueOfKey || raw.Damage is not null)
            {
                found.Add(raw.Record.Partition);
            }

            return ValueTask.FromResult(!found.Contains(raw.Record.Partition));
        }
    }
}
