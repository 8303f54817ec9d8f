using System.Buffers;
using System.IO.Pipelines;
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

    public async Task WriteAsync(IReadOnlyList<ConsumedRecord<byte[], byte[]>> records, CancellationToken cancellation)
    {
        foreach (var record in records)
        {
            source.MarkDelivered(record);
            WriteId();
            output.Write("data: "u8);
            await text.WriteAsync(record, output, cancellation);
            output.Write("\n\n"u8);
            if (output.UnflushedBytes > FlushBytes)
            {
                await FlushAsync(cancellation);
            }
        }

        await FlushAsync(cancellation);
    }

    /// <summary>Writes a comment, which shows the client and any proxies that the stream is alive.</summary>
    /// <remarks>
    /// The id is sent too, so that a client that has received no record yet reconnects at its starting position. An id
    /// alone is not an event.
    /// </remarks>
    public async Task WriteHeartbeatAsync(CancellationToken cancellation)
    {
        output.Write(":\n"u8);
        if (source.NextOffsets.Count > 0)
        {
            WriteId();
        }

        output.Write("\n"u8);
        await FlushAsync(cancellation);
    }

    /// <summary>Writes an event that is not a record.</summary>
    /// <param name="json">The event's data. Must not contain line breaks.</param>
    public async Task WriteAsync(string kind, ReadOnlyMemory<byte> json, CancellationToken cancellation)
    {
        output.Write(Encoding.ASCII.GetBytes($"event: {kind}\ndata: "));
        output.Write(json.Span);
        output.Write("\n\n"u8);
        await FlushAsync(cancellation);
    }

    private void WriteId() => output.Write(Encoding.ASCII.GetBytes($"id: {Offsets.Format(source.NextOffsets)}\n"));

    private async ValueTask FlushAsync(CancellationToken cancellation)
    {
        var result = await output.FlushAsync(cancellation);
        if (result.IsCompleted)
        {
            throw new OperationCanceledException("The client has gone.");
        }
    }
}
