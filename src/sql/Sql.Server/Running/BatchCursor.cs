using Milena.Client;
using Milena.Model;
using Milena.Sql.Columns;

namespace Milena.Sql.Server.Running;

/// <summary>Reads record batches from the cluster. It has no consumer and no buffers until it is first used.</summary>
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

            // It reads one partition at a time, so that partition may fill the response.
            _consumer = new BatchConsumer(
                client.Cluster, buffers.Options with { MaxPartitionBytes = buffers.Options.MaxBytes });
        }

        _consumer.Seek(new TopicPartition(topic, partition), offset);
    }

    public async ValueTask<StoredBatch> NextAsync(CancellationToken cancellation)
    {
        var (header, records) = await _consumer!.NextAsync(cancellation);

        // The fetcher may move the position at any time, so it counts only where there are no records.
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
