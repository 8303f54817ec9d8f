namespace Milena.Bench.Raw;

/// <summary>Moves the bytes of a connected socket, and never waits.</summary>
internal interface IChannel
{
    /// <summary>Whether more bytes may be ready, although epoll will not report them.</summary>
    bool HasBufferedBytes { get; }

    /// <returns>How many bytes were taken; 0 if the socket's buffer is full.</returns>
    int Send(ReadOnlySpan<byte> bytes);

    /// <param name="received">0 if nothing has arrived.</param>
    /// <returns>False if the connection is closed or reset.</returns>
    bool TryReceive(Span<byte> buffer, out int received);
}
