using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using Milena.Protocol;

namespace Milena.Wire;

/// <summary>The wire format of requests and responses: an int32 length, a header, the message.</summary>
internal static class Frames
{
    /// <summary>The largest response that a client accepts: the size limit of an array.</summary>
    public const int MaxBytes = int.MaxValue - 64;

    /// <summary>A whole request, its length in front.</summary>
    public static MessageBuffer Encode(
        ApiKey key, short version, int correlationId, string? clientId, IRequestMessage request)
    {
        var buffer = new MessageBuffer();
        try
        {
            var writer = new ProtocolWriter(buffer);
            // A placeholder for the length, which is known only at the end.
            writer.WriteInt32(0);
            var header = new RequestHeader
            {
                RequestApiKey = (short)key,
                RequestApiVersion = version,
                CorrelationId = correlationId,
                ClientId = clientId
            };
            header.Write(ref writer, ApiCatalog.RequestHeaderVersion((short)key, version));
            request.Write(ref writer, version);
            BinaryPrimitives.WriteInt32BigEndian(
                MemoryMarshal.AsMemory(buffer.Written).Span, buffer.Written.Length - sizeof(int));
            return buffer;
        }
        catch
        {
            buffer.Dispose();
            throw;
        }
    }

    /// <summary>Reads a broker's response from its frame.</summary>
    /// <param name="frame">Without its length.</param>
    /// <exception cref="InvalidDataException">The frame is not a valid response to that request.</exception>
    public static T Decode<T>(ApiKey key, short version, int correlationId, ReadOnlyMemory<byte> frame)
        where T : IResponseMessage
    {
        if (!TryDecode(key, version, correlationId, frame, out var response) || response is not T result)
        {
            throw new InvalidDataException($"The broker's response to {key} version {version} cannot be read.");
        }

        return result;
    }

    /// <inheritdoc cref="Decode"/>
    /// <returns>False if the frame is not a valid response to that request.</returns>
    public static bool TryDecode(
        ApiKey key,
        short version,
        int correlationId,
        ReadOnlyMemory<byte> frame,
        [NotNullWhen(true)] out IResponseMessage? response)
    {
        response = null;
        var reader = new ProtocolReader(frame);
        return ResponseHeader.TryRead(ref reader, ApiCatalog.ResponseHeaderVersion((short)key, version), out var header)
            && header.CorrelationId == correlationId
            && ApiCatalog.TryReadResponse((short)key, version, frame[reader.Position..], out response);
    }
}
