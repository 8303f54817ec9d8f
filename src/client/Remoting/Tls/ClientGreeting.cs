namespace Milena.Remoting;

/// <summary>The bytes by which a client tells a secured node, before TLS, that it is not another node.</summary>
/// <remarks>
/// The node repeats them if it takes clients. They need no protection: without them, the peer needs a node's
/// certificate, and with them it gets no more than a client.
/// </remarks>
internal static class ClientGreeting
{
    /// <summary>No TLS record begins with its first byte.</summary>
    public static ReadOnlyMemory<byte> Bytes { get; } = "MILENA/1"u8.ToArray();

    /// <returns>False if the peer sends other bytes, or closes the connection.</returns>
    public static async Task<bool> TryReadAsync(Stream plain, CancellationToken cancellation)
    {
        var received = new byte[Bytes.Length];
        await plain.ReadAtLeastAsync(received, received.Length, throwOnEndOfStream: false, cancellation)
            .ConfigureAwait(false);
        return Bytes.Span.SequenceEqual(received);
    }
}
