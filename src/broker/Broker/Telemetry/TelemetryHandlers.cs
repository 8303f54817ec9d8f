using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;

namespace Milena.Broker.Telemetry;

/// <summary>
/// Tells a client which of its metrics to push, and how often (KIP-714). As in Kafka, every client may ask.
/// </summary>
public sealed class GetTelemetrySubscriptionsHandler(BrokerContext broker, TelemetryClients clients)
    : ApiHandler<GetTelemetrySubscriptionsRequest>(
        ApiKey.GetTelemetrySubscriptions, new(0, 0), [])
{
    public override bool IsAdvertised => clients.HasSubscriptions;

    protected override ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, GetTelemetrySubscriptionsRequest request)
    {
        var instanceId = request.ClientInstanceId == Guid.Empty ? Uuid.New(Random.Shared) : request.ClientInstanceId;
        var client = clients.GetOrCreateClient(context, instanceId);
        return ResponseTo(new GetTelemetrySubscriptionsResponse
        {
            ClientInstanceId = client.InstanceId,
            SubscriptionId = client.SubscriptionId,
            AcceptedCompressionTypes =
                [
                    (sbyte)CompressionCodec.Zstd,
                    (sbyte)CompressionCodec.Lz4,
                    (sbyte)CompressionCodec.Gzip,
                    (sbyte)CompressionCodec.Snappy,
                ],
            PushIntervalMs = client.Asked.IntervalMs,
            TelemetryMaxBytes = broker.Settings.GetInt("telemetry.max.bytes"),
            // Request cumulative values. They stay correct if a push is lost or the client switches brokers.
            DeltaTemporality = false,
            RequestedMetrics = [.. client.Asked.Prefixes],
        });
    }
}

/// <summary>
/// Takes the metrics of a client, and passes them to the broker's receiver (KIP-714). As in Kafka, every client may
/// push.
/// </summary>
public sealed partial class PushTelemetryHandler(BrokerContext broker, TelemetryClients clients)
    : ApiHandler<PushTelemetryRequest>(
        ApiKey.PushTelemetry, new(0, 0), [])
{
    private int _hasWarned;

    public override bool IsAdvertised => clients.HasSubscriptions;

    protected override ValueTask<IResponseMessage?> HandleAsync(RequestContext context, PushTelemetryRequest request)
    {
        if (request.ClientInstanceId == Guid.Empty)
        {
            return ResponseTo(new PushTelemetryResponse { ErrorCode = ErrorCode.InvalidRequest });
        }

        var client = clients.GetOrCreateClient(context, request.ClientInstanceId);
        return ResponseTo(new PushTelemetryResponse { ErrorCode = AcceptPush(client, request) });
    }

    private ErrorCode AcceptPush(TelemetryClients.Client client, PushTelemetryRequest request)
    {
        if (client.HasTerminated)
        {
            return ErrorCode.InvalidRequest;
        }

        if (request.SubscriptionId != client.SubscriptionId)
        {
            return ErrorCode.UnknownSubscriptionId;
        }

        // Half of the interval, because clients spread their first push over 0.5 to 1.5 intervals.
        if (!request.Terminating
            && client.PushedAt is { } lastPush
            && broker.Time.GetElapsedTime(lastPush).TotalMilliseconds < client.Asked.IntervalMs / 2)
        {
            return ErrorCode.ThrottlingQuotaExceeded;
        }

        client.PushedAt = broker.Time.GetTimestamp();
        client.HasTerminated = request.Terminating;
        var codec = (CompressionCodec)request.CompressionType;
        var maxBytes = broker.Settings.GetInt("telemetry.max.bytes");
        if (!Compression.IsKnown(codec))
        {
            return ErrorCode.UnsupportedCompressionType;
        }

        if (request.Metrics.Length > maxBytes)
        {
            return ErrorCode.TelemetryTooLarge;
        }

        if (request.Metrics.IsEmpty)
        {
            return ErrorCode.None;
        }

        return DeliverMetrics(client, codec, request.Metrics.Span, maxBytes);
    }

    private ErrorCode DeliverMetrics(
        TelemetryClients.Client client, CompressionCodec codec, ReadOnlySpan<byte> metrics, int maxBytes)
    {
        if (broker.ClientMetrics is not { } receiver)
        {
            if (Interlocked.Exchange(ref _hasWarned, 1) == 0)
            {
                NoReceiver(broker.Logs.CreateLogger("Milena.Broker"));
            }

            return ErrorCode.None;
        }

        var error = Compression.Decompress(
            codec, metrics, Math.Min(maxBytes, Compression.MaxDecompressedBound), out var output, out _);
        using (output)
        {
            if (error == ErrorCode.MessageTooLarge)
            {
                return ErrorCode.TelemetryTooLarge;
            }

            if (output is null || !receiver.TryReceive(client.Names, client.Asked, output.Memory))
            {
                return ErrorCode.InvalidRecord;
            }

            return ErrorCode.None;
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "This node drops the metrics that clients push: it has neither --metrics-listen nor a collector of OpenTelemetry")]
    private static partial void NoReceiver(ILogger log);
}
