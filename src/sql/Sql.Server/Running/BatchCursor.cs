using Milena.Client;
using Milena.Model;
using Milena.Platform;
using Milena.Sql.Columns;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Reads record batches from the cluster. The consumer and its buffers are created on the first seek.
/// </summary>
internal sealed class BatchCursor(MilenaClient client, string topic, ServiceMemory memory) : IBatchCursor
{
    private readonly MemoryAccount _reserved = StatementBudget.OpenAccount(memory, "The query");
    private BatchConsumer? _consumer;

    public void Seek(int partition, long offset)
    {
        if (_consumer is null)
        {
            var buffers = new FetchBuffers(memory);
            _reserved.Add(buffers.Bytes);

            // The cursor reads one partition at a time, so let that partition use the whole fetch size.
            _consumer = new BatchConsumer(
                client.Cluster, buffers.Options with { MaxPartitionBytes = buffers.Options.MaxBytes });
        }

        _consumer.Seek(new TopicPartition(topic, partition), offset);
    }

    public async ValueTask<StoredBatch> NextAsync(CancellationToken cancellation)
    {
        var (header, records) = await _consumer!.NextAsync(cancellation);

        // The background fetcher may advance the consumer's position at any time, so use the position only if there is
        // no batch to take the offset from.
        var nextOffset = records.IsEmpty ? _consumer.Position : header.NextOffset;
        return new StoredBatch(header, records, nextOffset);
    }

    public async ValueTask DisposeAsync()
    {
        using (_reserved)
        {
            if (_consumer is not null)
            {
                await _consumer.DisposeAsync();
            }
        }
    }
}
