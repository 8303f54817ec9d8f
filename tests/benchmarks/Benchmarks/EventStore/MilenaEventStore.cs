using System.Diagnostics;
using System.Text;
using Milena.Client;
using Milena.Model;
using Milena.Support;

namespace Milena.Benchmarks.EventStore;

/// <summary>A topic with a key index.</summary>
internal sealed class MilenaEventStore(MilenaClient[] clients, string topic, int partitions, int processId)
    : IEventStore
{
    public string Name => "Milena";

    public TimeSpan ServerCpu
    {
        get
        {
            using var process = Process.GetProcessById(processId);
            return process.TotalProcessorTime;
        }
    }

    public static async Task<IEventStore> CreateAsync(
        NodeProcess node, string topic, bool hasFsync, EventStoreOptions options)
    {
        MilenaClient[] clients =
            [.. Enumerable.Range(0, options.Clients).Select(_ => MilenaClient.Connect(node.Address))];
        var settings = new Dictionary<string, string> { [KeyIndexes.Setting] = "true", ["retention.ms"] = "-1" };
        if (!hasFsync)
        {
            settings["milena.acceptable.loss.ms"] = "60000";
        }

        await clients[0].Admin.CreateTopicAsync(topic, options.Partitions, configs: settings);
        return new MilenaEventStore(clients, topic, options.Partitions, node.ProcessId);
    }

    public async ValueTask<long?> AppendAsync(int writer, string key, long expectedVersion, byte[] data)
    {
        try
        {
            return await clients[writer % clients.Length].Keys.AppendAsync(topic, key, expectedVersion, data);
        }
        catch (VersionConflictException)
        {
            return null;
        }
    }

    /// <remarks>
    /// The keys that the benchmark reads are written with conditional appends, so that their layout in the log matches
    /// that of a real application.
    /// </remarks>
    public async Task LoadAsync(IEnumerable<EventId> events, int longKeys)
    {
        var versions = Enumerable.Repeat(Task.FromResult(KeyVersion.None), longKeys).ToArray();
        await using var producer = clients[0].CreateProducer(new ProducerOptions());
        foreach (var id in events)
        {
            if (id.KeyNumber < longKeys)
            {
                versions[id.KeyNumber] = clients[0].Keys.AppendAsync(
                    topic, id.Key, await versions[id.KeyNumber], id.Data.ToArray());
            }
            else
            {
                await producer.PostAsync(topic, Encoding.UTF8.GetBytes(id.Key), id.Data.ToArray());
            }
        }

        await Task.WhenAll(versions);
        await producer.FlushAsync();
    }

    public async Task<List<byte[]>> ReadAsync(string key)
    {
        var events = new List<byte[]>();
        await foreach (var record in clients[0].Keys.ReadAsync<string, byte[]>(topic, key))
        {
            events.Add(record.Value!);
        }

        return events;
    }

    public async Task<long> CountAsync()
    {
        await using var consumer = clients[0].CreateConsumer<byte[], byte[]>();
        var ends = await consumer.EndOffsetsAsync(
            [.. Enumerable.Range(0, partitions).Select(partition => new TopicPartition(topic, partition))]);
        return ends.Values.Sum();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var client in clients)
        {
            await client.DisposeAsync();
        }
    }
}
