using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Server.Running;

/// <summary>
/// Reads topics for pull queries. Streams are read from the cluster. Tables are read from a copy in memory, which is kept up to date
/// from the first query on.
/// </summary>
internal sealed class PullQueryReader(MilenaClient client) : ITopicReader, IAsyncDisposable
{
    /// <summary>How long a table is followed after its last query.</summary>
    private static readonly TimeSpan Idle = TimeSpan.FromMinutes(10);

    private readonly ConcurrentDictionary<string, Lazy<FollowedTable>> _tables = [];

    /// <summary>Stale copies that were replaced. They are not disposed yet, because queries may still wait for them.</summary>
    private readonly ConcurrentDictionary<FollowedTable, bool> _replaced = [];

    public async IAsyncEnumerable<StoredRecord> ReadAsync(
        Source source, byte[]? key, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        if (!source.IsTable)
        {
            await foreach (var record in ReadStreamAsync(source.Topic, cancellation))
            {
                yield return record;
            }

            yield break;
        }

        foreach (var record in await AskAsync(source, key, cancellation))
        {
            yield return record;
        }
    }

    public async ValueTask DisposeAsync() =>
        await Task.WhenAll(_tables.Values.Select(table => table.Value).Concat(_replaced.Keys).Select(table => table.DisposeAsync().AsTask()));

    private async Task<IReadOnlyList<StoredRecord>> AskAsync(Source source, byte[]? key, CancellationToken cancellation)
    {
        await DropIdleAsync();
        var name = $"{source.Topic} {source.Window?.Kind}";
        while (true)
        {
            var table = _tables.GetOrAdd(name, _ => new Lazy<FollowedTable>(() => new FollowedTable(client, source.Topic, source.Window)));
            try
            {
                return key is null ? await table.Value.AllAsync(cancellation) : await table.Value.FindAsync(key, cancellation);
            }
            catch (Exception e) when (!cancellation.IsCancellationRequested)
            {
                if (_tables.TryRemove(KeyValuePair.Create(name, table)))
                {
                    await table.Value.DisposeAsync();
                }

                // Retry with a new copy if the topic was recreated, or if another query disposed this copy.
                if (e is not (TopicReplacedException or OperationCanceledException))
                {
                    throw;
                }
            }
        }
    }

    private async ValueTask DropIdleAsync()
    {
        foreach (var idle in _tables.Where(table => table.Value.IsValueCreated && table.Value.Value.IdleFor > Idle))
        {
            if (_tables.TryRemove(idle))
            {
                await idle.Value.Value.DisposeAsync();
            }
        }

        foreach (var stale in _tables.Where(table => table.Value.IsValueCreated && table.Value.Value.IsStale))
        {
            if (_tables.TryRemove(stale))
            {
                _replaced[stale.Value.Value] = true;
            }
        }

        foreach (var (idle, _) in _replaced.Where(table => table.Key.IdleFor > Idle))
        {
            if (_replaced.TryRemove(idle, out _))
            {
                await idle.DisposeAsync();
            }
        }
    }

    /// <summary>All records that the topic holds now, in order within each partition.</summary>
    private async IAsyncEnumerable<StoredRecord> ReadStreamAsync(string topic, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await using var consumer = client.CreateConsumer<byte[], byte[]>(null, QueryOptions.Reading);
        var partitions = Enumerable.Range(0, (await client.Admin.DescribeTopicAsync(topic, cancellation: cancellation)).Partitions.Count)
            .Select(partition => new TopicPartition(topic, partition))
            .ToList();
        var begins = await consumer.BeginningOffsetsAsync(partitions, cancellation);
        var left = (await consumer.EndOffsetsAsync(partitions, cancellation)).Where(end => end.Value > begins[end.Key]).ToDictionary();
        consumer.Assign(left.Keys.ToDictionary(partition => partition, partition => begins[partition]));
        while (left.Count > 0)
        {
            foreach (var record in await consumer.PollAsync(cancellation))
            {
                if (left.TryGetValue(record.TopicPartition, out var end) && record.Offset < end)
                {
                    yield return record.Stored();
                }
            }

            foreach (var (partition, _) in left.Where(end => consumer.Position(end.Key) >= end.Value).ToList())
            {
                left.Remove(partition);
                consumer.Unassign(partition);
            }
        }
    }
}

internal static class Reading
{
    public static StoredRecord Stored(this ConsumedRecord<byte[], byte[]> record) =>
        new(record.Key, record.Value, record.Timestamp.ToUnixTimeMilliseconds(), record.Headers);
}
