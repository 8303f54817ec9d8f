namespace Milena.Bench.Raw;

/// <summary>A socket without encryption.</summary>
internal sealed class PlainChannel(int socket) : IChannel
{
    public bool HasBufferedBytes => false;

    public int Send(ReadOnlySpan<byte> bytes) =>
        Libc.CheckResult(Libc.Send(socket, in bytes[0], bytes.Length, Libc.DontWait), "send");

    public bool TryReceive(Span<byte> buffer, out int received)
    {
        var result = Libc.Receive(socket, ref buffer[0], buffer.Length, Libc.DontWait);
        received = (int)Math.Max(result, 0);
        return result < 0 ? Libc.CanRetry : received > 0;
    }
}
