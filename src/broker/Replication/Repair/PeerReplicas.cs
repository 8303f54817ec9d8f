using System.Collections.Concurrent;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Storage;

namespace Milena.Replication;

/// <summary>What another broker's replica holds, at the time of one response.</summary>
internal sealed record PeerLog(
    int BrokerId,
    long StartOffset,
    long EndOffset,
    long PurgedOffset,
    IReadOnlyList<EpochStart> Epochs,
    ReadOnlyMemory<byte> Batches)
{
    /// <summary>The leader epoch of its last record; -1 if it has none.</summary>
    public int LastEpoch =>
        Epochs.Where(start => start.StartOffset < EndOffset).Select(start => start.Epoch).DefaultIfEmpty(-1).Last();

    /// <summary>
    /// Returns this log without the batches of later epochs. A batch can have a future epoch only through corruption.
    /// </summary>
    public PeerLog UpToEpoch(int epoch) => this with
    {
        EndOffset = Epochs.Where(start => start.Epoch > epoch)
            .Select(start => start.StartOffset)
            .Append(EndOffset)
            .Min(),
        Epochs = [.. Epochs.Where(start => start.Epoch <= epoch)],
    };

    /// <summary>Whether this log ends in a later epoch than the other, or in the same one and no earlier.</summary>
    public bool IsAtLeastAsAdvancedAs(PeerLog other) =>
        LastEpoch == other.LastEpoch ? EndOffset >= other.EndOffset : LastEpoch > other.LastEpoch;

    /// <inheritdoc cref="LeaderEpochs.CommonEndOffset"/>
    public long CommonEndOffset(Log log) => log.LeaderEpochs.CommonEndOffset(log.LogEndOffset, Epochs, EndOffset);
}

/// <param name="Log">Null if the replica could not be read.</param>
/// <param name="IsAbsent">
/// True if trying again soon is pointless: the broker is down, lacks this API, or has lost the replica's disk.
/// </param>
/// <param name="IsStarting">
/// True if the broker runs, but does not serve the replica yet. A frozen or cut-off one looks the same.
/// </param>
internal readonly record struct PeerResponse(PeerLog? Log, bool IsAbsent = false, bool IsStarting = false)
{
    /// <summary>The broker's registration before a failed request was sent; null if it had none.</summary>
    public BrokerRegistration? Broker { get; init; }
}

/// <summary>
/// Reads the replicas of other brokers (ReadReplica), over one connection for each broker that stays open while
/// requests wait.
/// </summary>
/// <remarks>Thread-safe.</remarks>
/// <param name="isNodeReachable">See <see cref="ReplicaHost.IsNodeReachable"/>.</param>
internal sealed class PeerReplicas(
    ReplicaMetadata metadata,
    ReplicationSettings settings,
    ILeaderConnector connector,
    Func<BrokerRegistration, bool> isNodeReachable,
    TimeProvider time)
{
    private const int MaxBytes = 4 << 20;

    /// <summary>
    /// How many requests without records share a round trip. After a crash of all nodes, each partition sends one.
    /// </summary>
    private const int MaxPipelined = 200;

    /// <summary>
    /// The longest time that a broker's failure is cached, so that the other partitions do not each wait for a timeout.
    /// </summary>
    private static readonly TimeSpan FailureLifetime = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentDictionary<int, Link> _links = new();

    /// <param name="leaderEpoch">The epoch that the replica must be in; -1 for any.</param>
    /// <param name="offset">-1 to read no records.</param>
    /// <param name="cancellationToken">The same for all calls, because they share round trips.</param>
    public async Task<PeerResponse> ReadAsync(
        int brokerId, ReplicaId id, int leaderEpoch, long offset, CancellationToken cancellationToken)
    {
        var request = new ReadReplicaRequest
        {
            TopicId = id.TopicId,
            PartitionIndex = id.Partition,
            CurrentLeaderEpoch = leaderEpoch,
            Offset = offset,
            MaxBytes = MaxBytes,
        };
        var link = _links.GetOrAdd(brokerId, _ => new Link());
        Batch batch;
        int index;
        lock (link.Gate)
        {
            var canBePipelined = offset < 0;
            if (canBePipelined && link.OpenBatch is { Requests.Count: < MaxPipelined } openBatch)
            {
                batch = openBatch;
            }
            else
            {
                List<ReadReplicaRequest> requests = [];
                // The sender takes this lock before it reads the list, so it sees the request that is added below.
                var sending = Task.Run(
                    () => SendWhenLinkIsFreeAsync(brokerId, link, requests, cancellationToken), CancellationToken.None);
                batch = new Batch(requests, sending);
                if (canBePipelined)
                {
                    link.OpenBatch = batch;
                }
            }

            index = batch.Requests.Count;
            batch.Requests.Add(request);
        }

        var responses = await batch.Responses.ConfigureAwait(false);
        return responses[index];
    }

    /// <summary>Whether a broker was absent at the time of the response, and may be back by now.</summary>
    public bool MayHaveReturned(PeerResponse response) => response.IsAbsent && HasRegistrationChanged(response.Broker);

    private async Task<PeerResponse[]> SendWhenLinkIsFreeAsync(
        int brokerId, Link link, List<ReadReplicaRequest> requests, CancellationToken cancellationToken)
    {
        Interlocked.Increment(ref link.SenderCount);
        await link.SendLock.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            lock (link.Gate)
            {
                if (link.OpenBatch?.Requests == requests)
                {
                    link.OpenBatch = null;
                }
            }

            if (link.Failure is { } failure && IsFailureCurrent(failure))
            {
                return [.. requests.Select(_ => failure.Response)];
            }

            return await SendBatchAsync(brokerId, link, requests, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            var remainingUsers = Interlocked.Decrement(ref link.SenderCount);
            if (remainingUsers == 0 || cancellationToken.IsCancellationRequested)
            {
                await link.CloseAsync().ConfigureAwait(false);
            }

            link.SendLock.Release();
        }
    }

    private async Task<PeerResponse[]> SendBatchAsync(
        int brokerId, Link link, List<ReadReplicaRequest> requests, CancellationToken cancellationToken)
    {
        if (metadata.BrokerOf(brokerId) is not { } broker || broker.EndPoint(settings.ListenerName) is not { } endPoint)
        {
            return [.. requests.Select(_ => new PeerResponse(Log: null, IsAbsent: true))];
        }

        try
        {
            link.Connection ??= await connector.ConnectAsync(
                brokerId, endPoint, settings.SocketTimeout, cancellationToken).ConfigureAwait(false);
            var responses = await link.Connection
                .RequestAllAsync<ReadReplicaResponse>(
                    ApiKey.ReadReplica, requests, settings.SocketTimeout, cancellationToken)
                .ConfigureAwait(false);
            return [.. requests.Zip(responses, (request, response) => ToPeerResponse(broker, request, response))];
        }
        catch (Exception e) when (e is IOException or TimeoutException or InvalidDataException)
        {
            var isAbsent = IsBrokerAbsent(broker, e);
            var failureResponse = new PeerResponse(Log: null, isAbsent, IsStarting: !isAbsent) { Broker = broker };
            link.Failure = new Failure(time.GetTimestamp(), failureResponse);
            await link.CloseAsync().ConfigureAwait(false);
            return [.. requests.Select(_ => failureResponse)];
        }
    }

    /// <param name="broker">The broker's registration before the request was sent.</param>
    private bool IsBrokerAbsent(BrokerRegistration broker, Exception error)
    {
        if (error is InvalidDataException)
        {
            return true;
        }

        // A broker that accepts the connection and then times out is starting.
        if (error is not IOException)
        {
            return false;
        }

        // Clients can fill a running broker's listen backlog, above all while it loads its logs and accepts nothing.
        if (!broker.Fenced || isNodeReachable(broker))
        {
            return false;
        }

        // A connection takes seconds to fail, in which the broker may have registered or been unfenced.
        return !HasRegistrationChanged(broker);
    }

    /// <summary>
    /// A cached failure expires when the broker's registration changes. A registration can cause an election at once,
    /// and the new leader must read that broker's replica.
    /// </summary>
    private bool IsFailureCurrent(Failure failure) =>
        time.GetElapsedTime(failure.At) < FailureLifetime && !HasRegistrationChanged(failure.Response.Broker);

    /// <summary>
    /// Whether the broker's current registration differs from the earlier one in epoch or fencing. False if either
    /// registration is missing.
    /// </summary>
    private bool HasRegistrationChanged(BrokerRegistration? earlier)
    {
        if (earlier is null || metadata.BrokerOf(earlier.Id) is not { } current)
        {
            return false;
        }

        return current.Epoch != earlier.Epoch || current.Fenced != earlier.Fenced;
    }

    private PeerResponse ToPeerResponse(
        BrokerRegistration broker, ReadReplicaRequest request, ReadReplicaResponse response)
    {
        if (response.ErrorCode != ErrorCode.None)
        {
            var isOffline = metadata.Current.FindTopic(request.TopicId)?.Find(request.PartitionIndex) is { } partition
                && !broker.IsOnline(partition.DirectoryOf(broker.Id));
            var isStarting = !isOffline
                && response.ErrorCode is ErrorCode.NotLeaderOrFollower or ErrorCode.UnknownLeaderEpoch
                    or ErrorCode.UnknownTopicOrPartition;
            var isAbsent = isOffline || response.ErrorCode == ErrorCode.KafkaStorageError;
            return new PeerResponse(Log: null, isAbsent, isStarting) { Broker = broker };
        }

        var epochs = response.Epochs.ConvertAll(start => new EpochStart(start.Epoch, start.StartOffset));
        // Copied, because the next request reuses the connection's buffer.
        var batches = response.Batches.ToArray();
        var log = new PeerLog(
            broker.Id, response.LogStartOffset, response.LogEndOffset, response.PurgedOffset, epochs, batches);
        return new PeerResponse(log);
    }

    private sealed record Batch(List<ReadReplicaRequest> Requests, Task<PeerResponse[]> Responses);

    private sealed record Failure(long At, PeerResponse Response);

    /// <summary>
    /// The connection to one broker and its last failure. Only the holder of <see cref="SendLock"/> uses them.
    /// </summary>
    private sealed class Link
    {
        public int SenderCount;

        public Lock Gate { get; } = new();

        /// <summary>
        /// The batch that further requests join while it waits for its turn. Guarded by <see cref="Gate"/>.
        /// </summary>
        public Batch? OpenBatch { get; set; }

        public SemaphoreSlim SendLock { get; } = new(1);

        public ILeaderConnection? Connection { get; set; }

        public Failure? Failure { get; set; }

        public async ValueTask CloseAsync()
        {
            if (Connection is { } connection)
            {
                Connection = null;
                await connection.DisposeAsync().ConfigureAwait(false);
            }
        }
    }
}
