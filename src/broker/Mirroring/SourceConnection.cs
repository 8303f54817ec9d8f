using Milena.Client;
using Milena.Model;
using Milena.Protocol;
using Milena.Replication;
using Milena.Wire;

namespace Milena.Mirroring;

/// <summary>
/// Reads from one broker of the source as a consumer without a group does, within the mirror's rate. One request at a
/// time.
/// </summary>
internal sealed class SourceConnection(MirrorSource source, ClusterLink cluster, int broker, ConnectionUse use)
{
    private const int MinFetchLimit = 64 << 10;
    private const int InitialFetchLimit = 1 << 20;
    private const int MaxFetchLimit = 16 << 20;
    private const int MaxPartitionBytes = 4 << 20;
    private const long EarliestTimestamp = -2;

    /// <summary>
    /// The fetch size grows while responses are faster than this, and shrinks otherwise, so that fetches do not time
    /// out on a slow link.
    /// </summary>
    private static readonly TimeSpan SlowResponse = TimeSpan.FromSeconds(3);

    private readonly LinkCompression _compression = new(source.Time);
    private IBrokerConnection? _connection;
    private int _fetchLimit = InitialFetchLimit;
    private TimeSpan _throttle;

    /// <summary>Waits until the mirror's rate and the source's own quota allow the next fetch.</summary>
    public async Task WaitForQuotaAsync(CancellationToken cancellation)
    {
        var pause = _throttle > TimeSpan.Zero ? _throttle : source.Quota.Pause;
        while (pause > TimeSpan.Zero)
        {
            await Task.Delay(pause, source.Time, cancellation).ConfigureAwait(false);
            pause = source.Quota.Pause;
        }

        _throttle = TimeSpan.Zero;
    }

    /// <param name="wanted">
    /// The partitions, in the order in which the source fills its response. Only the first partition that has records
    /// may exceed the size limits.
    /// </param>
    public async Task<Answer<FetchResponse>> FetchAsync(
        IEnumerable<(MirroredPartition Partition, long Offset)> wanted,
        TimeSpan maxWait,
        CancellationToken cancellation)
    {
        var request = CreateFetchRequest(wanted, maxWait);
        var startedAt = source.Time.GetTimestamp();
        var response = await FetchAsync(request, cancellation).ConfigureAwait(false);
        if (response.Message.ErrorCode != ErrorCode.None)
        {
            response.Dispose();
            throw new IOException($"It responds with {response.Message.ErrorCode}.");
        }

        var bytes = response.Message.Responses
            .Sum(topic => topic.Partitions.Sum(partition => (long)partition.Records.Length));
        source.Quota.Record(bytes);
        _throttle = TimeSpan.FromMilliseconds(Math.Max(0, response.Message.ThrottleTimeMs));
        var elapsed = source.Time.GetElapsedTime(startedAt);
        var isFull = bytes > Math.Min(_fetchLimit, MaxPartitionBytes) / 2;
        _compression.RecordResponse(bytes, isFull, elapsed);
        AdjustFetchLimit(bytes, elapsed);
        return response;
    }

    private FetchRequest CreateFetchRequest(
        IEnumerable<(MirroredPartition Partition, long Offset)> wanted, TimeSpan maxWait)
    {
        // One fetch uses at most a quarter of a second's quota.
        var limit = (int)Math.Clamp(source.Quota.BytesPerSecond / 4, 1, _fetchLimit);
        var request = new FetchRequest
        {
            MaxWaitMs = (int)maxWait.TotalMilliseconds,
            MinBytes = 1,
            MaxBytes = SubtractHeadroom(limit),
        };
        foreach (var (partition, offset) in wanted)
        {
            var name = partition.Replica.TopicPartition;
            var leader = partition.Leader;
            if (request.Topics.Count == 0 || request.Topics[^1].Topic != name.Topic)
            {
                request.Topics.Add(new() { Topic = name.Topic, TopicId = leader.TopicId });
            }

            request.Topics[^1].Partitions.Add(new()
            {
                Partition = name.Partition,
                CurrentLeaderEpoch = leader.LeaderEpoch,
                FetchOffset = offset,
                PartitionMaxBytes = SubtractHeadroom(Math.Min(limit, MaxPartitionBytes)),
            });
        }

        return request;
    }

    private void AdjustFetchLimit(long responseBytes, TimeSpan elapsed)
    {
        if (elapsed > SlowResponse)
        {
            _fetchLimit = Math.Max(MinFetchLimit, _fetchLimit / 4);
        }
        else if (responseBytes > _fetchLimit / 2)
        {
            _fetchLimit = Math.Min(MaxFetchLimit, 2 * _fetchLimit);
        }
    }

    /// <summary>The log start offsets of partitions.</summary>
    public async Task<ILookup<TopicPartition, ListOffsetsResponse.ListOffsetsPartitionResponse>> ListStartOffsetsAsync(
        IEnumerable<MirroredPartition> partitions, CancellationToken cancellation)
    {
        var byTopic = partitions.GroupBy(partition => partition.Replica.TopicPartition.Topic);
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            TimeoutMs = (int)cluster.Options.RequestTimeout.TotalMilliseconds / 2,
            Topics = [.. byTopic.Select(CreateListOffsetsTopic)],
        };
        using var response = await SendRequestAsync<ListOffsetsResponse>(ApiKey.ListOffsets, request, cancellation)
            .ConfigureAwait(false);
        return response.Message.Topics
            .SelectMany(
                topic => topic.Partitions.Select(
                    partition => (Name: new TopicPartition(topic.Name, partition.PartitionIndex), partition)))
            .ToLookup(found => found.Name, found => found.partition);
    }

    private static ListOffsetsRequest.ListOffsetsTopic CreateListOffsetsTopic(
        IGrouping<string, MirroredPartition> topic)
    {
        var partitions = topic.Select(partition => new ListOffsetsRequest.ListOffsetsPartition
        {
            PartitionIndex = partition.Replica.TopicPartition.Partition,
            CurrentLeaderEpoch = partition.Leader.LeaderEpoch,
            Timestamp = EarliestTimestamp,
        });
        return new() { Name = topic.Key, Partitions = [.. partitions] };
    }

    /// <summary>Reads the forks of topics from the broker that has served the last fetch. Kafka has none.</summary>
    public async Task<Dictionary<string, TopicForks>> ReadForksAsync(
        IEnumerable<string> topics, CancellationToken cancellation)
    {
        if (_connection is not WireConnection wire || !wire.Versions.TryFind(ApiKey.DescribeMirrors, out _))
        {
            return [];
        }

        var histories = await LogHistoryAdministration
            .ReadAsync(wire, [.. topics], cluster.Options.RequestTimeout, cancellation)
            .ConfigureAwait(false);
        return histories.ToDictionary(topic => topic.Name, topic => topic.History.Forks);
    }

    /// <summary>The next request opens a new connection.</summary>
    public async Task CloseAsync()
    {
        _fetchLimit = Math.Clamp(_fetchLimit / 4, MinFetchLimit, InitialFetchLimit);
        if (_connection is { } connection)
        {
            _connection = null;
            await connection.DisposeAsync().ConfigureAwait(false);
        }
    }

    private async Task<Answer<FetchResponse>> FetchAsync(FetchRequest request, CancellationToken cancellation)
    {
        if (!_compression.IsOn
            || _connection is not WireConnection wire
            || !wire.Versions.TryFind(ApiKey.FetchCompressed, out _))
        {
            return await SendRequestAsync<FetchResponse>(ApiKey.Fetch, request, cancellation).ConfigureAwait(false);
        }

        var version = wire.VersionOf(ApiKey.Fetch);
        using var packed = await SendRequestAsync<FetchCompressedResponse>(
            ApiKey.FetchCompressed, LinkCompression.Pack(request, version), cancellation)
            .ConfigureAwait(false);
        return _compression.Unpack(packed.Message, version);
    }

    /// <summary>
    /// Leaves room for the response's fields other than records. Buffer sizes are powers of two, so a response slightly
    /// over the limit would need a buffer twice as large.
    /// </summary>
    private static int SubtractHeadroom(int bytes) => bytes - (bytes / 64);

    /// <remarks>A lost connection is not replaced silently: the broker may have restarted with fewer records.</remarks>
    private async Task<Answer<T>> SendRequestAsync<T>(
        ApiKey key, IRequestMessage request, CancellationToken cancellation)
        where T : IResponseMessage
    {
        var timeout = cluster.Options.RequestTimeout;
        if (_connection is null)
        {
            _connection = await cluster.ConnectAsync(broker, use, cancellation).ConfigureAwait(false);
            var clusterIdRequest = new MetadataRequest { Topics = [], AllowAutoTopicCreation = false };
            using var response = await _connection.AskAsync<MetadataResponse>(
                ApiKey.Metadata, clusterIdRequest, timeout, cancellation).ConfigureAwait(false);
            source.VerifyClusterId(response.Message);
        }

        return await _connection.AskAsync<T>(key, request, timeout, cancellation).ConfigureAwait(false);
    }
}
