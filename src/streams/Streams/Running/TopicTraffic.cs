using System.Collections.Concurrent;
using Milena.Client;

namespace Milena.Streams;

/// <summary>
/// Counts the records that an application reads from each topic and writes to one sink topic. It may outlive the
/// application.
/// </summary>
/// <param name="sink">The topic whose written records are counted.</param>
internal sealed class TopicTraffic(string sink, TimeProvider time)
{
    private readonly ConcurrentDictionary<string, Input> _inputs = new();

    public string Sink => sink;

    public Throughput Written { get; } = new(time);

    /// <summary>The counters of each input topic.</summary>
    public IReadOnlyDictionary<string, Input> Inputs => _inputs;

    public Input GetOrAddInput(string topic) =>
        _inputs.GetOrAdd(topic, static (_, time) => new Input(new(time), new(time), new(time)), time);

    /// <param name="onRead">As <see cref="StreamsOptions.OnRead"/>.</param>
    public void CountReadRecords(
        IReadOnlyList<ConsumedRecord<ArraySegment<byte>, ArraySegment<byte>>> records, Action<string, int>? onRead)
    {
        // Records of one partition are adjacent.
        var next = 0;
        while (next < records.Count)
        {
            var first = next;
            var topic = records[first].Topic;
            var bytes = 0L;
            for (; next < records.Count; next++)
            {
                var record = records[next];
                if (record.Topic != topic)
                {
                    break;
                }

                bytes += record.Key.Count + record.Value.Count;
            }

            var count = next - first;
            var input = GetOrAddInput(topic);
            input.Records.AddBatch(count);
            input.Bytes.AddBatch(bytes);
            onRead?.Invoke(topic, count);
        }
    }

    /// <param name="Bytes">The total size of the keys and values.</param>
    /// <param name="Failed">The unreadable records. The code that owns this object increments this counter.</param>
    public sealed record Input(Throughput Records, Throughput Bytes, Throughput Failed);
}
