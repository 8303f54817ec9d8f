using System.Buffers;
using System.IO.Pipelines;
using System.Net.ServerSentEvents;
using System.Runtime.CompilerServices;
using System.Text;

namespace Milena.RestProxy.V3.Consuming;

/// <summary>
/// Writes records as server-sent events. The id of each event holds the next offsets of all partitions.
/// </summary>
/// <remarks>
/// A slow client causes backpressure: while it does not read, no more records are fetched for it.
/// </remarks>
internal sealed class EventStream(PipeWriter output, RecordSource source, RecordText text)
{
    private const int FlushBytes = 32 << 10;

    /// <summary>Collects events, because each write to the pipe's stream is sent on its own.</summary>
    private readonly BufferedStream _buffer = new(output.AsStream(leaveOpen: true), FlushBytes);

    public Task WriteAsync(IReadOnlyList<ConsumedRecord<byte[], byte[]>> records, CancellationToken cancellation) =>
        SendAsync(CreateEventsAsync(records, cancellation), cancellation);

    /// <summary>Writes an event that is not a record.</summary>
    public Task WriteAsync(string kind, ReadOnlyMemory<byte> json, CancellationToken cancellation) =>
        SendAsync(new[] { new SseItem<ReadOnlyMemory<byte>>(json, kind) }.ToAsyncEnumerable(), cancellation);

    /// <summary>Writes a comment, which shows the client and any proxies that the stream is alive.</summary>
    /// <remarks>
    /// The id is sent too, so that a client that has received no record yet reconnects at its starting position. An id
    /// alone is not an event, so <see cref="SseFormatter"/> cannot write it.
    /// </remarks>
    public async Task WriteHeartbeatAsync(CancellationToken cancellation)
    {
        var id = source.NextOffsets.Count > 0 ? $"id: {Offsets.Format(source.NextOffsets)}\n" : "";
        await _buffer.WriteAsync(Encoding.ASCII.GetBytes($":\n{id}\n"), cancellation);
        await FlushAsync(cancellation);
    }

    /// <remarks>An event's data is valid until the next event is read.</remarks>
    private async IAsyncEnumerable<SseItem<ReadOnlyMemory<byte>>> CreateEventsAsync(
        IReadOnlyList<ConsumedRecord<byte[], byte[]>> records, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var json = new ArrayBufferWriter<byte>();
        foreach (var record in records)
        {
            source.MarkDelivered(record);
            json.ResetWrittenCount();
            await text.WriteAsync(record, json, cancellation);
            yield return new(json.WrittenMemory) { EventId = Offsets.Format(source.NextOffsets) };
        }
    }

    private async Task SendAsync(IAsyncEnumerable<SseItem<ReadOnlyMemory<byte>>> events, CancellationToken cancellation)
    {
        await SseFormatter.WriteAsync(events, _buffer, (item, data) => data.Write(item.Data.Span), cancellation);
        await FlushAsync(cancellation);
    }

    private async ValueTask FlushAsync(CancellationToken cancellation)
    {
        await _buffer.FlushAsync(cancellation);
        // Only the pipe tells whether its reader has ended.
        var result = await output.FlushAsync(cancellation);
        if (result.IsCompleted)
        {
            throw new OperationCanceledException("The client has gone.");
        }
    }
}
