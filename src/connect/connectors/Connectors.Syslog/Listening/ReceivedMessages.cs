using System.Threading.Channels;

namespace Milena.Connectors.Syslog;

/// <param name="From">The address of the sender.</param>
internal readonly record struct Received(byte[] Bytes, string From, DateTimeOffset Time);

/// <summary>
/// A bounded buffer of messages that are waiting to be written to the topic. While it is full, reading from the network
/// pauses.
/// </summary>
internal sealed class ReceivedMessages
{
    private const int MaxMessages = 50_000;
    private const long MaxBytes = 32 << 20;

    private static readonly TimeSpan FullBufferPollInterval = TimeSpan.FromMilliseconds(10);

    private readonly Channel<Received> _messages = Channel.CreateBounded<Received>(
        new BoundedChannelOptions(MaxMessages) { SingleReader = true });
    private long _bytes;

    public async ValueTask AddAsync(Received message, CancellationToken cancellation)
    {
        while (Interlocked.Read(ref _bytes) > MaxBytes)
        {
            await Task.Delay(FullBufferPollInterval, cancellation);
        }

        Interlocked.Add(ref _bytes, message.Bytes.Length);
        await _messages.Writer.WriteAsync(message, cancellation);
    }

    /// <summary>The next messages; empty if none come within the given time.</summary>
    public async ValueTask<IReadOnlyList<Received>> TakeAsync(int max, TimeSpan timeout, CancellationToken cancellation)
    {
        if (!_messages.Reader.TryPeek(out _))
        {
            using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            deadline.CancelAfter(timeout);
            Task arrival = _messages.Reader.WaitToReadAsync(deadline.Token).AsTask();
            await arrival.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
        }

        var messages = new List<Received>();
        while (messages.Count < max && _messages.Reader.TryRead(out var message))
        {
            messages.Add(message);
            Interlocked.Add(ref _bytes, -message.Bytes.Length);
        }

        return messages;
    }
}
