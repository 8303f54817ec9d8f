using System.Collections.Concurrent;
using Milena.Client;

namespace Milena.Streams;

/// <summary>What the threads of an application have read from each topic, and written to one. It may outlive the application.</summary>
/// <param name="sink">The topic whose written records are counted.</param>
internal sealed class TopicTraffic(string sink, TimeProvider time)
{
    private readonly ConcurrentDictionary<string, Input> _inputs = new();

    public string Sink => sink;

    public Throughput Written { get; } = new(time);

    /// <summary>By topic.</summary>
    public IReadOnlyDictionary<string, Input> Inputs => _inputs;

    public Input Of(string topic) => _inputs.GetOrAdd(topic, static (_, time) => new Input(new(time), new(time), new(time)), time);

    /// <param name="onRead">As <see cref="StreamsOptions.OnRead"/>.</param>
    public void Read(IReadOnlyList<ConsumedRecord<ArraySegment<byte>, ArraySegment<byte>>> records, Action<string, int>? onRead)
    {
        // Records of one partition are adjacent.
        for (int first = 0, next = 0; first < records.Count; first = next)
        {
            var topic = records[first].Topic;
            var bytes = 0L;
            for (; next < records.Count && records[next] is var record && record.Topic == topic; next++)
            {
                bytes += record.Key.Count + record.Value.Count;
            }

            Of(topic).Records.AddBatch(next - first);
            Of(topic).Bytes.AddBatch(bytes);
            onRead?.Invoke(topic, next - first);
        }
    }

    /// <param name="Bytes">Of keys and values.</param>
    /// <param name="Failed">The records that could not be read. The owner counts them.</param>
    public sealed record Input(Throughput Records, Throughput Bytes, Throughput Failed);
}
