using System.Net;

namespace Milena.Connectors.Elasticsearch;

/// <summary>
/// A request body that reports each part sent, so that a slow connection is not mistaken for a server that does not
/// respond.
/// </summary>
internal sealed class SentBytes(ReadOnlyMemory<byte> bytes, Action partSent) : HttpContent
{
    private const int MaxPartLength = 64 * 1024;

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
        SerializeToStreamAsync(stream, context, CancellationToken.None);

    protected override async Task SerializeToStreamAsync(
        Stream stream, TransportContext? context, CancellationToken cancellationToken)
    {
        for (var position = 0; position < bytes.Length; position += MaxPartLength)
        {
            await stream.WriteAsync(
                bytes.Slice(position, Math.Min(MaxPartLength, bytes.Length - position)), cancellationToken);
            partSent();
        }
    }

    protected override bool TryComputeLength(out long length)
    {
        length = bytes.Length;
        return true;
    }
}
