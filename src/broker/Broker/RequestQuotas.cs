using System.Diagnostics;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;
using Milena.Security.Quotas;

namespace Milena.Broker;

/// <summary>Charges requests to their clients' quotas, and throttles clients that exceed them.</summary>
/// <remarks>
/// A throttled client gets its response at once, with the time to wait; its connection reads no further request until
/// then. Requests from brokers are exempt, including those made on behalf of clients: replication has its own
/// throttles, and throttling one client must not stall the traffic between brokers.
/// </remarks>
public sealed class RequestQuotas(ClientQuotas quotas)
{
    private const int NoFollower = -1;

    /// <summary>
    /// The maximum random addition to a consumer's throttle time. Without it, consumers that share a quota would all
    /// resume together, and the one with the lowest latency would always use up the quota. Jitter costs no throughput,
    /// because the quota keeps accruing.
    /// </summary>
    private static readonly TimeSpan MaxFetchJitter = TimeSpan.FromMilliseconds(100);

    public ClientQuotas Quotas => quotas;

    /// <summary>Whether any request has to be counted.</summary>
    public bool AreSet => quotas.AreSet;

    /// <inheritdoc cref="IRequestDispatcher.DispatchAsync"/>
    public async ValueTask<IResponseMessage?> HandleAsync(
        IApiHandler handler, RequestContext context, IRequestMessage request)
    {
        // Before login all clients are the same user, so a client that used up that quota would keep the others from
        // logging in.
        if (context.Connection.Login is { IsDone: false } || IsFromBroker(handler, request))
        {
            return await handler.HandleAsync(context, request);
        }

        // Charge before appending, so that the producer's already pipelined requests are throttled too.
        var pause = ChargeProducer(context, request);
        context.Connection.Throttle.Pause(context.ApiKey, pause);
        var startedAt = Stopwatch.GetTimestamp();
        var pendingResponse = handler.HandleAsync(context, request);
        var handlerTime = Stopwatch.GetElapsedTime(startedAt);
        var response = await pendingResponse;
        pause = Max(pause, ChargeRequestTime(context, handlerTime));
        pause = Max(pause, ChargeConsumer(context, response));
        if (response is IThrottledResponse throttled)
        {
            // The handler may have applied a quota of its own.
            pause = Max(pause, TimeSpan.FromMilliseconds(throttled.ThrottleTimeMs));
            throttled.ThrottleTimeMs = (int)Math.Ceiling(pause.TotalMilliseconds);
        }

        context.Throttle = pause;
        context.Connection.Throttle.Pause(context.ApiKey, pause);
        return response;
    }

    private TimeSpan ChargeProducer(RequestContext context, IRequestMessage request)
    {
        var recordBytes = CountProducedBytes(request);
        if (recordBytes == 0)
        {
            return TimeSpan.Zero;
        }

        return quotas.Take(
            QuotaKeys.ProducerByteRate,
            context.Connection.Principal,
            context.ClientId,
            context.RequestBytes ?? recordBytes);
    }

    private TimeSpan ChargeRequestTime(RequestContext context, TimeSpan handlerTime)
    {
        // The quota is a percentage, so one second of handler time costs 100 units.
        var pause = quotas.Take(
            QuotaKeys.RequestPercentage,
            context.Connection.Principal,
            context.ClientId,
            100 * handlerTime.TotalSeconds);
        // Cap the throttle time, so that one stall of the broker cannot cost a client its group membership (KIP-124).
        return pause < quotas.Sample ? pause : quotas.Sample;
    }

    /// <summary>Charges the fetched bytes. A response that is empty because of the quota is throttled too.</summary>
    private TimeSpan ChargeConsumer(RequestContext context, IResponseMessage? response)
    {
        if (CountFetchedBytes(response) is not { } bytes)
        {
            return TimeSpan.Zero;
        }

        var pause = quotas.Take(QuotaKeys.ConsumerByteRate, context.Connection.Principal, context.ClientId, bytes);
        if (pause <= TimeSpan.Zero)
        {
            return TimeSpan.Zero;
        }

        var jitter = MaxFetchJitter * Random.Shared.NextDouble();
        return pause + jitter;
    }

    internal static bool IsFromFollower(FetchRequest fetch) =>
        fetch.ReplicaId > NoFollower || fetch.ReplicaState.ReplicaId > NoFollower;

    private static TimeSpan Max(TimeSpan first, TimeSpan second) => first > second ? first : second;

    private static bool IsFromBroker(IApiHandler handler, IRequestMessage request) => request switch
    {
        FetchRequest fetch => IsFromFollower(fetch),
        OffsetForLeaderEpochRequest epochs => epochs.ReplicaId > NoFollower,
        AddPartitionsToTxnRequest add => add.Transactions.Count > 0,
        _ => handler is IGuardedApiHandler && handler.Permissions[0].Operation == Operation.ClusterAction,
    };

    private static long CountProducedBytes(IRequestMessage request) => request switch
    {
        ProduceRequest produce =>
            produce.TopicData.Sum(topic => topic.PartitionData.Sum(partition => (long)partition.Records.Length)),
        AppendToKeysRequest appends => appends.Appends.Sum(append => (long)append.Records.Length),
        RestoreRecordsRequest restore => restore.Records.Length,
        _ => 0,
    };

    private static long? CountFetchedBytes(IResponseMessage? response) => response switch
    {
        FetchResponse fetched =>
            fetched.Responses.Sum(topic => topic.Partitions.Sum(partition => (long)partition.Records.Length)),
        ReadKeyResponse read => read.Records.Sum(record => (long)record.Value.Length + record.Headers.Length),
        FetchCompressedResponse compressed => compressed.RecordBytes,
        ShareFetchResponse shared =>
            shared.Responses.Sum(topic => topic.Partitions.Sum(partition => (long)partition.Records.Length)),
        _ => null,
    };
}
