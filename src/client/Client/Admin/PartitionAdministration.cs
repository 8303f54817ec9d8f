using Milena.Model;
using Milena.Protocol;

namespace Milena.Client;

/// <summary>Finds offsets, deletes records, elects leaders, and moves partitions to other brokers.</summary>
public static class PartitionAdministration
{
    extension(AdminClient admin)
    {
        /// <summary>Looks up an offset, such as the end offset, for each partition of a topic.</summary>
        /// <param name="readCommitted">Whether <see cref="OffsetSpec.Latest"/> means the last stable offset.</param>
        /// <exception cref="ClientException">There is no such topic, or a partition cannot be asked.</exception>
        public async Task<IReadOnlyDictionary<int, FoundOffset>> ListOffsetsAsync(
            string topic, OffsetSpec spec, bool readCommitted = false, CancellationToken cancellation = default)
        {
            var description = await admin.DescribeTopicAsync(topic, cancellation: cancellation).ConfigureAwait(false);
            var specs = description.Partitions.ToDictionary(
                partition => new TopicPartition(topic, partition.Partition), _ => spec);
            var results = await admin.ListOffsetsAsync(specs, readCommitted, cancellation).ConfigureAwait(false);
            results.ThrowIfFailed();
            return results.Values.ToDictionary(result => result.Key.Partition, result => result.Value);
        }

        /// <inheritdoc cref="ListOffsetsAsync(AdminClient, string, OffsetSpec, bool, CancellationToken)"/>
        public Task<Results<TopicPartition, FoundOffset>> ListOffsetsAsync(
            IReadOnlyDictionary<TopicPartition, OffsetSpec> partitions,
            bool readCommitted = false,
            CancellationToken cancellation = default) =>
            admin.Calls.ForEachAsync<TopicPartition, FoundOffset>(
                "find the offset in",
                partitions.Keys,
                admin.Calls.Routes.Leader<TopicPartition>(partition => partition),
                request => ListOffsetsAsync(request, partitions, readCommitted),
                cancellation);

        /// <summary>Deletes the records of a partition below an offset.</summary>
        /// <param name="before">The first offset to keep; null deletes up to the high watermark.</param>
        /// <returns>The first offset that is left.</returns>
        /// <exception cref="ClientException">There is no such partition, or the offset is beyond its end.</exception>
        public async Task<long> DeleteRecordsAsync(
            TopicPartition partition, long? before, CancellationToken cancellation = default) =>
            (await admin.DeleteRecordsAsync(
                new Dictionary<TopicPartition, long?> { [partition] = before }, cancellation)
                .ConfigureAwait(false))[partition];

        /// <inheritdoc cref="DeleteRecordsAsync(AdminClient, TopicPartition, long?, CancellationToken)"/>
        public Task<Results<TopicPartition, long>> DeleteRecordsAsync(
            IReadOnlyDictionary<TopicPartition, long?> before, CancellationToken cancellation = default) =>
            admin.Calls.ForEachAsync<TopicPartition, long>(
                "delete records of",
                before.Keys,
                admin.Calls.Routes.Leader<TopicPartition>(partition => partition),
                async request =>
                {
                    var topics = request.Keys.GroupBy(key => key.Topic);
                    var response = await request.RequestAsync(new DeleteRecordsRequest
                    {
                        TimeoutMs = request.TimeoutMs,
                        Topics = [.. topics.Select(topic => ToDeleteRecordsTopic(topic, before))],
                    }).ConfigureAwait(false);
                    foreach (var topic in response.Topics)
                    {
                        foreach (var result in topic.Partitions)
                        {
                            var partition = new TopicPartition(topic.Name, result.PartitionIndex);
                            request.SetResult(partition, result.ErrorCode, message: null, result.LowWatermark);
                        }
                    }
                },
                cancellation);

        /// <summary>Runs leader elections. A partition that needs no election counts as a success.</summary>
        /// <param name="partitions">Null for all.</param>
        public async Task<Results<TopicPartition>> ElectLeadersAsync(
            IEnumerable<TopicPartition>? partitions = null,
            ElectionType type = ElectionType.Preferred,
            CancellationToken cancellation = default) =>
            await admin.Calls.ForEachAsync<TopicPartition, bool>(
                "elect a leader of",
                // List all partitions explicitly. For a null list, the response would omit those that succeeded.
                partitions ?? await admin.Calls.ListPartitionsAsync(cancellation).ConfigureAwait(false),
                admin.Calls.Routes.Controller,
                async request =>
                {
                    var response = await request.RequestAsync(new ElectLeadersRequest
                    {
                        ElectionType = (sbyte)type,
                        TimeoutMs = request.TimeoutMs,
                        TopicPartitions =
                        [
                            .. request.Keys.GroupBy(key => key.Topic).Select(topic =>
                                new ElectLeadersRequest.TopicPartitionsStruct
                                {
                                    Topic = topic.Key,
                                    Partitions = [.. topic.Select(partition => partition.Partition)]
                                }),
                        ],
                    }).ConfigureAwait(false);
                    if (!request.CheckTopLevelSuccess(response.ErrorCode))
                    {
                        return;
                    }

                    foreach (var topic in response.ReplicaElectionResults)
                    {
                        foreach (var result in topic.PartitionResult)
                        {
                            var partition = new TopicPartition(topic.Topic, result.PartitionId);
                            var code = result.ErrorCode == ErrorCode.ElectionNotNeeded
                                ? ErrorCode.None
                                : result.ErrorCode;
                            request.SetResult(partition, code, result.ErrorMessage, value: true);
                        }
                    }
                },
                cancellation).ConfigureAwait(false);

        /// <summary>
        /// Starts to move a partition to other brokers. <see cref="ListReassignmentsAsync"/> shows the progress.
        /// </summary>
        /// <param name="replicas">The brokers that are to hold it, the preferred leader first.</param>
        /// <exception cref="ClientException">There is no such partition or broker.</exception>
        public async Task ReassignPartitionAsync(
            TopicPartition partition, IReadOnlyList<int> replicas, CancellationToken cancellation = default) =>
            (await admin.ReassignPartitionsAsync(
                new Dictionary<TopicPartition, IReadOnlyList<int>?> { [partition] = replicas }, cancellation)
                .ConfigureAwait(false)).ThrowIfFailed();

        /// <inheritdoc cref="ReassignPartitionAsync"/>
        /// <param name="replicas">
        /// The brokers that are to hold each partition, the preferred leader first; null cancels a move that is in
        /// progress.
        /// </param>
        public async Task<Results<TopicPartition>> ReassignPartitionsAsync(
            IReadOnlyDictionary<TopicPartition, IReadOnlyList<int>?> replicas,
            CancellationToken cancellation = default) =>
            await admin.RequestReassignmentsAsync(replicas, mayChangeFactor: true, cancellation).ConfigureAwait(false);

        /// <param name="mayChangeFactor">
        /// If false, a move to another number of replicas fails with <see cref="ErrorCode.InvalidReplicationFactor"/>.
        /// </param>
        internal async Task<Results<TopicPartition>> RequestReassignmentsAsync(
            IReadOnlyDictionary<TopicPartition, IReadOnlyList<int>?> replicas,
            bool mayChangeFactor,
            CancellationToken cancellation) =>
            await admin.Calls.ForEachAsync<TopicPartition, bool>(
                "reassign",
                replicas.Keys,
                admin.Calls.Routes.Controller,
                async request =>
                {
                    var topics = request.Keys.GroupBy(key => key.Topic);
                    var response = await request.RequestAsync(new AlterPartitionReassignmentsRequest
                    {
                        TimeoutMs = request.TimeoutMs,
                        AllowReplicationFactorChange = mayChangeFactor,
                        Topics = [.. topics.Select(topic => ToReassignableTopic(topic, replicas))],
                    }).ConfigureAwait(false);
                    if (!request.CheckTopLevelSuccess(response.ErrorCode, response.ErrorMessage))
                    {
                        return;
                    }

                    foreach (var topic in response.Responses)
                    {
                        foreach (var result in topic.Partitions)
                        {
                            var partition = new TopicPartition(topic.Name, result.PartitionIndex);
                            request.SetResult(partition, result.ErrorCode, result.ErrorMessage, value: true);
                        }
                    }
                },
                cancellation,
                changes: true).ConfigureAwait(false);

        /// <summary>The moves of partitions that are in progress.</summary>
        /// <param name="partitions">The partitions to list; null for all.</param>
        public Task<IReadOnlyDictionary<TopicPartition, Reassignment>> ListReassignmentsAsync(
            IReadOnlyCollection<TopicPartition>? partitions = null, CancellationToken cancellation = default) =>
            admin.Calls.ExecuteSingleAsync<IReadOnlyDictionary<TopicPartition, Reassignment>>(
                "list the reassignments",
                admin.Calls.Routes.Controller,
                async request =>
                {
                    var response = await request.RequestAsync(new ListPartitionReassignmentsRequest
                    {
                        TimeoutMs = request.TimeoutMs,
                        Topics = partitions?.GroupBy(partition => partition.Topic)
                            .Select(topic => new ListPartitionReassignmentsRequest.ListPartitionReassignmentsTopics
                            {
                                Name = topic.Key,
                                PartitionIndexes = [.. topic.Select(partition => partition.Partition)],
                            }).ToList(),
                    }).ConfigureAwait(false);
                    request.SetResult(key: "", response.ErrorCode, response.ErrorMessage, ReadReassignments(response));
                },
                cancellation);
    }

    private static DeleteRecordsRequest.DeleteRecordsTopic ToDeleteRecordsTopic(
        IGrouping<string, TopicPartition> topic, IReadOnlyDictionary<TopicPartition, long?> before)
    {
        const long upToHighWatermark = -1;
        var partitions = topic.Select(partition => new DeleteRecordsRequest.DeleteRecordsPartition
        {
            PartitionIndex = partition.Partition,
            Offset = before[partition] ?? upToHighWatermark,
        });
        return new() { Name = topic.Key, Partitions = [.. partitions] };
    }

    private static AlterPartitionReassignmentsRequest.ReassignableTopic ToReassignableTopic(
        IGrouping<string, TopicPartition> topic, IReadOnlyDictionary<TopicPartition, IReadOnlyList<int>?> replicas)
    {
        var partitions = topic.Select(partition => new AlterPartitionReassignmentsRequest.ReassignablePartition
        {
            PartitionIndex = partition.Partition,
            Replicas = replicas[partition]?.ToList(),
        });
        return new() { Name = topic.Key, Partitions = [.. partitions] };
    }

    private static Dictionary<TopicPartition, Reassignment> ReadReassignments(
        ListPartitionReassignmentsResponse response)
    {
        var reassignments = new Dictionary<TopicPartition, Reassignment>();
        foreach (var topic in response.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                reassignments.Add(
                    new TopicPartition(topic.Name, partition.PartitionIndex),
                    new Reassignment(partition.Replicas, partition.AddingReplicas, partition.RemovingReplicas));
            }
        }

        return reassignments;
    }

    private static async Task ListOffsetsAsync(
        AdminRequest<TopicPartition, FoundOffset> request,
        IReadOnlyDictionary<TopicPartition, OffsetSpec> partitions,
        bool readCommitted)
    {
        var version = request.VersionOf(ApiKey.ListOffsets);
        // An older broker would mistake the negative constant of a newer offset spec for a timestamp.
        var partitionsBySupport = request.Keys.ToLookup(partition => partitions[partition].FirstVersion <= version);
        foreach (var partition in partitionsBySupport[false])
        {
            request.SetResult(
                partition, ErrorCode.UnsupportedVersion, "The broker is too old for this request.", value: null!);
        }

        var supported = partitionsBySupport[true];
        if (!supported.Any())
        {
            return;
        }

        var response = await request.RequestAsync(new ListOffsetsRequest
        {
            ReplicaId = -1,
            IsolationLevel = readCommitted ? (sbyte)1 : (sbyte)0,
            TimeoutMs = request.TimeoutMs,
            Topics =
            [
                .. supported.GroupBy(partition => partition.Topic).Select(
                    topic => new ListOffsetsRequest.ListOffsetsTopic
                    {
                        Name = topic.Key,
                        Partitions = [.. topic.Select(partition =>
                            new ListOffsetsRequest.ListOffsetsPartition
                            {
                                PartitionIndex = partition.Partition,
                                Timestamp = partitions[partition].Timestamp,
                            })],
                    }),
            ],
        }).ConfigureAwait(false);
        foreach (var topic in response.Topics)
        {
            foreach (var result in topic.Partitions)
            {
                var partition = new TopicPartition(topic.Name, result.PartitionIndex);
                request.SetResult(partition, result.ErrorCode, message: null, ToFoundOffset(result));
            }
        }
    }

    private static FoundOffset ToFoundOffset(ListOffsetsResponse.ListOffsetsPartitionResponse result)
    {
        long? offset = result.Offset < 0 ? null : result.Offset;
        DateTimeOffset? time = result.Timestamp < 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(result.Timestamp);
        return new FoundOffset(offset, time, result.LeaderEpoch);
    }
}
