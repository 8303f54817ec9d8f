using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using Milena.Protocol;

namespace Milena.Network;

/// <summary>The rules for accepting and decoding requests, shared by all transports.</summary>
internal static class RequestRules
{
    /// <summary>The API key (2 bytes), API version (2) and correlation id (4) that start every request.</summary>
    private const int MinFrameBytes = 8;

    /// <summary>
    /// A produce request up to this size does not wait for memory. A follower interrupts its own waiting fetch with an
    /// empty produce request (acks=0, the only request without a response), which must always get through.
    /// </summary>
    private const int SmallProduceBytes = 1024;

    /// <summary>
    /// Other requests up to this size do not wait for memory either. A follower's first fetch of 20,000 partitions is
    /// about this large.
    /// </summary>
    private const int SmallRequestBytes = 1024 * 1024;

    /// <summary>The first two bytes of a TLS handshake, in every version since 1.0.</summary>
    private const int TlsPrefix = 0x1603;

    /// <summary>The first four bytes of HTTP requests, read as a frame size.</summary>
    private static readonly HashSet<int> HttpPrefixes =
        [.. new[] { "GET ", "POST", "HEAD", "PUT ", "DELE", "OPTI" }
            .Select(verb => BinaryPrimitives.ReadInt32BigEndian(Encoding.ASCII.GetBytes(verb)))];

    /// <param name="size">The size that the frame announces.</param>
    /// <param name="maxBytes">The largest size that the client may send now.</param>
    /// <returns>Null if the size is accepted; otherwise why the connection must be closed.</returns>
    public static string? CheckFrameSize(int size, int maxBytes)
    {
        if (size >= MinFrameBytes && size <= maxBytes)
        {
            return null;
        }

        var firstTwoBytes = size >> 16;
        if (firstTwoBytes == TlsPrefix)
        {
            return "it begins with TLS, and this listener has none (security.protocol=PLAINTEXT or SASL_PLAINTEXT in the client)";
        }

        if (HttpPrefixes.Contains(size))
        {
            return "it speaks HTTP, and this listener is for Kafka clients";
        }

        return $"a request of {size} bytes is outside the limits of {MinFrameBytes} and {maxBytes}";
    }

    public static bool WaitsForMemory(int size, short apiKey)
    {
        var carriesRecords = (ApiKey)apiKey is ApiKey.Produce or ApiKey.AppendToKeys or ApiKey.RestoreRecords;
        var threshold = carriesRecords ? SmallProduceBytes : SmallRequestBytes;
        return size > threshold;
    }

    /// <param name="request">
    /// Null for an ApiVersions request of an unsupported version, which gets a special response.
    /// </param>
    /// <param name="reason">Why the connection must be closed.</param>
    public static bool TryDecodeFrame(
        RequestFrame frame,
        ClientConnection client,
        IRequestDispatcher dispatcher,
        [NotNullWhen(true)] out RequestContext? context,
        out IRequestMessage? request,
        [NotNullWhen(false)] out string? reason)
    {
        context = null;
        request = null;
        reason = null;
        var bytes = frame.Bytes.Span;
        var apiKey = BinaryPrimitives.ReadInt16BigEndian(bytes);
        var apiVersion = BinaryPrimitives.ReadInt16BigEndian(bytes[2..]);
        var correlationId = BinaryPrimitives.ReadInt32BigEndian(bytes[4..]);
        if (!dispatcher.Serves(apiKey, apiVersion))
        {
            if (apiKey != (short)ApiKey.ApiVersions)
            {
                reason = $"API key {apiKey} in version {apiVersion} is not served";
                return false;
            }

            context = new RequestContext(client, apiKey, apiVersion: 0, correlationId, clientId: null, frame);
            return true;
        }

        if (!RequestDecoder.TryRead(frame.Bytes, apiKey, apiVersion, out var clientId, out request))
        {
            reason = $"a {ApiCatalog.Find(apiKey)?.Name} request in version {apiVersion} cannot be decoded";
            return false;
        }

        context = new RequestContext(client, apiKey, apiVersion, correlationId, clientId, frame);
        return true;
    }
}

