using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>A client's connection to whichever broker has a role, such as a partition's leader.</summary>
/// <remarks>Only one task at a time may use it.</remarks>
/// <param name="findBroker">Returns null if the broker is not known at the moment.</param>
internal sealed class BrokerRoute(SimulatedCluster cluster, SimulatedProcess process, Func<Task<int?>> findBroker)
{
    /// <summary>For the timeouts within requests. It is shorter than the client's own.</summary>
    public const int BrokerTimeoutMs = 3000;

    public static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMilliseconds(400);

    private RequestConnection? _connection;
    private int _brokerId;

    /// <summary>Whether a client finds the broker again and repeats its request after this error.</summary>
    public static bool IsRetriable(ErrorCode error) => error
        is ErrorCode.NotLeaderOrFollower or ErrorCode.LeaderNotAvailable or ErrorCode.ReplicaNotAvailable
        or ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId or ErrorCode.NotController
        or ErrorCode.NotEnoughReplicas or ErrorCode.NotEnoughReplicasAfterAppend or ErrorCode.KafkaStorageError
        or ErrorCode.RequestTimedOut or ErrorCode.NetworkException or ErrorCode.OffsetNotAvailable
        or ErrorCode.CoordinatorNotAvailable or ErrorCode.CoordinatorLoadInProgress or ErrorCode.NotCoordinator
        or ErrorCode.ConcurrentTransactions or ErrorCode.UnstableOffsetCommit;

    /// <summary>Repeats a request until it gets a response without a retriable error.</summary>
    /// <param name="finalErrors">The errors that the caller handles. Any other is a violation.</param>
    public async Task<TResponse> SendAsync<TResponse>(
        IRequestMessage<TResponse> request, Func<TResponse, ErrorCode> errorOf, params ErrorCode[] finalErrors)
        where TResponse : class, IResponseMessage
    {
        while (true)
        {
            if (await TrySendAsync(request, errorOf, finalErrors) is { } response)
            {
                return response;
            }
        }
    }

    /// <summary>Like <see cref="SendAsync"/>, with a single attempt.</summary>
    /// <returns>Null, after a backoff, if the attempt has failed. The request may still take effect.</returns>
    public async Task<TResponse?> TrySendAsync<TResponse>(
        IRequestMessage<TResponse> request, Func<TResponse, ErrorCode> errorOf, params ErrorCode[] finalErrors)
        where TResponse : class, IResponseMessage
    {
        var response = await TrySendAsync(request, RequestTimeout);
        var error = response is null ? ErrorCode.NetworkException : errorOf(response);
        if (error == ErrorCode.None || finalErrors.Contains(error))
        {
            return response;
        }

        if (!IsRetriable(error))
        {
            throw new ViolationException($"Broker {_brokerId} has responded to {request.GetType().Name} with {error}.");
        }

        await BackOffAsync($"{request.GetType().Name}: {error}");
        return null;
    }

    /// <returns>Null if no response has arrived.</returns>
    public async Task<TResponse?> TrySendAsync<TResponse>(IRequestMessage<TResponse> request, TimeSpan timeout)
        where TResponse : class, IResponseMessage
    {
        if (await TryConnectAsync() is not { } connection)
        {
            return null;
        }

        return (TResponse?)await connection.TryRequestAsync(request, timeout);
    }

    /// <returns>Null if the broker is unknown or cannot be reached.</returns>
    public async Task<RequestConnection?> TryConnectAsync()
    {
        if (_connection is { IsClosed: false })
        {
            return _connection;
        }

        if (await findBroker() is not { } brokerId)
        {
            return null;
        }

        _brokerId = brokerId;
        try
        {
            var machine = cluster.NodeOf(brokerId).Machine;
            _connection = await RequestConnection.OpenAsync(cluster.Network, process, machine, Port.Kafka);
            return _connection;
        }
        catch (IOException error)
        {
            process.Log($"Cannot connect to broker {brokerId}: {error.Message}");
            return null;
        }
    }

    /// <summary>Waits a moment. The next request looks for the broker again.</summary>
    public async Task BackOffAsync(string reason)
    {
        process.Log($"Backs off from broker {_brokerId} after {reason}");
        Disconnect();
        await process.DelayUpToAsync(MaxBackoff);
    }

    public void Disconnect() => _connection?.Close();
}
