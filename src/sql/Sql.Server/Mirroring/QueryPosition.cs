using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Mirroring;

/// <summary>The read position of a query on a mirror's source cluster.</summary>
/// <param name="Offsets">The next offset to read in each input partition.</param>
/// <param name="IsKnown">
/// False if the query has records to read and no committed offset at all: its offsets may have expired.
/// </param>
internal sealed record QueryPosition(IReadOnlyDictionary<TopicPartition, long> Offsets, bool IsKnown)
{
    public static async Task<bool> HasMembersAsync(AdminClient source, string group, CancellationToken cancellation)
    {
        try
        {
            return (await source.DescribeGroupAsync(group, cancellation: cancellation)).Members.Count > 0;
        }
        catch (ClientException e) when (e.Code == ErrorCode.GroupIdNotFound)
        {
            return false;
        }
    }

    /// <param name="created">When the query's statement was written.</param>
    public static async Task<QueryPosition> ReadAsync(
        AdminClient source, string group, Plan query, DateTimeOffset created, CancellationToken cancellation)
    {
        var committed = (await source.ListGroupOffsetsAsync([group], requireStable: true, cancellation))[group];
        var offsets = new Dictionary<TopicPartition, long>();
        var hasRecords = false;
        foreach (var inputSource in query.Sources.DistinctBy(input => input.Topic))
        {
            IReadOnlyDictionary<int, FoundOffset>? startOffsets = null;
            foreach (var (index, end) in await source.ListOffsetsAsync(
                inputSource.Topic, OffsetSpec.Latest, cancellation: cancellation))
            {
                var partition = new TopicPartition(inputSource.Topic, index);
                if (committed.TryGetValue(partition, out var offset) && offset.Offset >= 0)
                {
                    offsets[partition] = offset.Offset;
                    continue;
                }

                // There is no committed offset, so work out where the query started. Left without an offset, it would
                // start at the end of the local topic and miss the records written since it was paused.
                var startsAtCreation = query.Begins is null && QueryOptions.BeginsAtEnd(inputSource, query.Settings);
                var start = startsAtCreation ? OffsetSpec.At(created) : OffsetSpec.Earliest;
                startOffsets ??= await source.ListOffsetsAsync(inputSource.Topic, start, cancellation: cancellation);
                var listedOffset = startOffsets[index].Offset ?? end.Offset ?? 0;
                var savedStart = query.Begins?.GetValueOrDefault(inputSource.Topic);
                var savedOffset = savedStart?.Offsets.ElementAtOrDefault(index) ?? 0;
                offsets[partition] = Math.Max(listedOffset, savedOffset);
                hasRecords |= offsets[partition] < end.Offset;
            }
        }

        return new QueryPosition(offsets, IsKnown: committed.Count > 0 || !hasRecords);
    }
}
