using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Security;

namespace Milena.Broker.Fetching;

/// <summary>
/// Serves a fetch and compresses the whole response, for a mirror behind a slow link. It needs the rights that the
/// fetch needs.
/// </summary>
public sealed class FetchCompressedHandler(FetchHandler fetches) : ApiHandler<FetchCompressedRequest>(
    ApiKey.FetchCompressed, new(0, 0), [new(Operation.Read, ResourceType.Topic)])
{
    private const int FastestLevel = 1;

    protected override async ValueTask<IResponseMessage?> HandleAsync(
        RequestContext context, FetchCompressedRequest request)
    {
        if (DecodeFetchRequest(request) is not { } fetch || RequestQuotas.IsFromFollower(fetch))
        {
            return new FetchCompressedResponse { ErrorCode = ErrorCode.InvalidRequest };
        }

        var fetchContext = new RequestContext(
            context.Connection, (short)ApiKey.Fetch, request.FetchVersion, context.CorrelationId, context.ClientId)
        {
            Authorizer = context.Authorizer,
            Audit = context.Audit,
            Message = fetch,
            ServiceRefused = context.ServiceRefused,
        };
        using var response = (FetchResponse)(await fetches.HandleAsync(fetchContext, (IRequestMessage)fetch))!;
        context.CloseReason = fetchContext.CloseReason;
        return CompressResponse(response, request.FetchVersion);
    }

    private FetchRequest? DecodeFetchRequest(FetchCompressedRequest request)
    {
        var reader = new ProtocolReader(request.Fetch);
        var version = request.FetchVersion;
        if (version < fetches.Versions.Min || version > fetches.Versions.Max)
        {
            return null;
        }

        return FetchRequest.TryRead(ref reader, version, out var fetch) ? fetch : null;
    }

    private static FetchCompressedResponse CompressResponse(FetchResponse response, short version)
    {
        using var uncompressed = new MessageBuffer();
        var writer = new ProtocolWriter(uncompressed);
        response.Write(ref writer, version);
        using var compressed = new PooledBytes(uncompressed.TotalLength / 4);
        Compression.Compress(CompressionCodec.Zstd, FastestLevel, uncompressed.ToArray(), compressed);
        return new FetchCompressedResponse
        {
            RecordBytes = response.Responses.Sum(
                topic => topic.Partitions.Sum(partition => (long)partition.Records.Length)),
            Fetch = compressed.Span.ToArray(),
        };
    }
}
