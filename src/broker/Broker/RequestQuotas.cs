using System.Diagnostics;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;
using Milena.Security.Quotas;

namespace Milena.Broker;

/// <summary>Charges requests to their clients' quotas, and throttles clients that exceed them.</summary>
/// <remarks>
/// A throttled client gets its response at once, with the time to wait; its connection reads no further request until then. Followers, and brokers
/// that ask on behalf of clients, have no quota here: replication has its own limits, and a throttled client must not break up the cluster.
/// </remarks>
public sealed class RequestQuotas(ClientQuotas quotas, TimeProvider time)
{
    private const int NoFollower = -1;

    public ClientQuotas Quotas => quotas;

    /// <summary>Whether any request has to be counted.</summary>
    public bool AreSet => quotas.AreSet;

    /// <inheritdoc cref="IRequestDispatcher.DispatchAsync"/>
    public async ValueTask<IResponseMessage?> HandleAsync(IApiHandler handler, RequestContext context, IRequestMessage request)
    {
        // Before login all clients are the same user, so a client that used up that quota would keep the others from logging in.
        if (context.Connection.Login is { IsDone: false } || IsOfBroker(handler, request))
        {
            return await handler.HandleAsync(context, request);
        }

        // The bytes of a produce request are gone once it is handled.
        var produced = BytesOf(request);
        var began = Stopwatch.GetTimestamp();
        var result = handler.HandleAsync(context, request);
        var busy = Stopwatch.GetElapsedTime(began);
        var response = await result;
        var (client, id) = (context.Connection.Principal, context.ClientId);
        var pause = quotas.Take(QuotaKeys.RequestPercentage, client, id, 100 * busy.TotalSeconds);
        pause = Longer(pause, produced > 0 ? quotas.Take(QuotaKeys.ProducerByteRate, client, id, produced) : TimeSpan.Zero);
        pause = Longer(
            pause, BytesOf(response) is > 0 and var fetched ? quotas.Take(QuotaKeys.ConsumerByteRate, client, id, fetched) : TimeSpan.Zero);
        if (response is IThrottledResponse throttled)
        {
            // The handler may have applied a quota of its own.
            pause = Longer(pause, TimeSpan.FromMilliseconds(throttled.ThrottleTimeMs));
            throttled.ThrottleTimeMs = (int)Math.Ceiling(pause.TotalMilliseconds);
        }

        if (pause > TimeSpan.Zero)
        {
            context.Throttle = pause;
            context.Connection.PauseUntil(time.GetUtcNow() + pause);
        }

        return response;
    }

    internal static bool IsOfFollower(FetchRequest fetch) => fetch.ReplicaId > NoFollower || fetch.ReplicaState.ReplicaId > NoFollower;

    private static TimeSpan Longer(TimeSpan one, TimeSpan other) => one > other ? one : other;

    private static bool IsOfBroker(IApiHandler handler, IRequestMessage request) => request switch
    {
        FetchRequest fetch => IsOfFollower(fetch),
        OffsetForLeaderEpochRequest epochs => epochs.ReplicaId > NoFollower,
        AddPartitionsToTxnRequest add => add.Transactions.Count > 0,
        _ => handler is IGuardedApiHandler && handler.Permissions[0].Operation == Operation.ClusterAction,
    };

    private static long BytesOf(IRequestMessage request) => request switch
    {
        ProduceRequest produce => produce.TopicData.Sum(topic => topic.PartitionData.Sum(partition => (long)partition.Records.Length)),
        AppendToKeysRequest appends => appends.Appends.Sum(append => (long)append.Records.Length),
        RestoreRecordsRequest restore => restore.Records.Length,
        _ => 0,
    };

    private static long BytesOf(IResponseMessage? response) => response switch
    {
        FetchResponse fetched => fetched.Responses.Sum(topic => topic.Partitions.Sum(partition => (long)partition.Records.Length)),
        ReadKeyResponse read => read.Records.Sum(record => (long)record.Value.Length + record.Headers.Length),
        FetchCompressedResponse compressed => compressed.RecordBytes,
        ShareFetchResponse shared => shared.Responses.Sum(topic => topic.Partitions.Sum(partition => (long)partition.Records.Length)),
        _ => 0,
    };
}
