using System.Collections.Concurrent;
using Milena.Model;

namespace Milena.Client;

/// <summary>Where a record has got its place.</summary>
internal readonly record struct Appended(ProducerBatch Batch, short Index);

/// <summary>Lets the records of a topic into their batches in the order of the calls, also when some have to wait for metadata or for room.</summary>
internal sealed class TopicEntrance(string topic, ClusterLink cluster, ProducerOptions options, MemoryBudget memory, Sender sender)
{
    private readonly ConcurrentDictionary<int, PartitionQueue> _queues = new();
    private readonly StickyPartition _sticky = new();
    private readonly Lock _lock = new();
    private Task _last = Task.CompletedTask;

    public IEnumerable<PartitionQueue> Queues => _queues.Values;

    /// <returns>False when the record has to wait: then it is for <see cref="EnterAsync(KeptRecord, CancellationToken)"/>.</returns>
    /// <exception cref="ClientException">The topic has no such partition.</exception>
    public bool TryEnter(in OutgoingRecord record, out Appended appended)
    {
        ProducerBatch? closed;
        lock (_lock)
        {
            if (!_last.IsCompleted || !cluster.View.Topics.TryGetValue(topic, out var view) || !memory.TryTake(record.Bytes))
            {
                appended = default;
                return false;
            }

            appended = Append(record, view, out closed);
        }

        Pack(closed);
        return true;
    }

    public Task<Appended> EnterAsync(KeptRecord record, CancellationToken cancellation) => EnterAsync(Task.FromResult(record), cancellation);

    /// <param name="record">Its place is behind those of earlier calls and before those of later ones, however long it takes to be made.</param>
    public Task<Appended> EnterAsync(Task<KeptRecord> record, CancellationToken cancellation)
    {
        var calledAt = cluster.Options.Time.GetTimestamp();
        lock (_lock)
        {
            var entering = EnterAfterAsync(_last, record, calledAt, cancellation);
            _last = entering;
            // Its turn comes after those before it, also when its caller has stopped waiting.
            return entering.WaitAsync(cancellation);
        }
    }

    /// <summary>Completes when the records of all calls before this one have their place, or have failed.</summary>
    public async Task EnteredAsync(CancellationToken cancellation)
    {
        Task last;
        lock (_lock)
        {
            last = _last;
        }

        await last.WaitAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
    }

    private async Task<Appended> EnterAfterAsync(Task before, Task<KeptRecord> making, long calledAt, CancellationToken cancellation)
    {
        await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        try
        {
            cancellation.ThrowIfCancellationRequested();
            var record = await making.ConfigureAwait(false);
            var view = await cluster.TopicAsync(topic, cancellation, calledAt).ConfigureAwait(false);
            await memory.TakeAsync(record.Use().Bytes, cancellation).ConfigureAwait(false);
            if (sender.IsDropping)
            {
                // It would take the room of those that wait behind it, until the cluster answers.
                memory.Return(record.Use().Bytes);
                throw Sender.Ended();
            }

            var appended = Append(record.Use(), view, out var closed);
            Pack(closed);
            return appended;
        }
        catch (Exception e)
        {
            sender.NoteRefusal(e);
            throw;
        }
    }

    // In the caller's thread: several callers compress at once, and the sender does not fall behind.
    private void Pack(ProducerBatch? closed)
    {
        if (options.Compression != CompressionCodec.None)
        {
            closed?.Pack();
        }
    }

    /// <param name="closed">A batch that the record had no room in.</param>
    private Appended Append(in OutgoingRecord record, TopicView view, out ProducerBatch? closed)
    {
        int partition;
        try
        {
            partition = Choose(record, view);
        }
        catch (Exception e)
        {
            // The partitioner is the application's, and may throw anything.
            memory.Return(record.Bytes);
            sender.NoteRefusal(e);
            throw;
        }

        var queue = _queues.GetOrAdd(partition, static (partition, entrance) => entrance.NewQueue(partition), this);
        var appended = queue.Append(record, out closed, out var isNews);
        if (isNews)
        {
            sender.Look(queue);
        }

        return appended;
    }

    private int Choose(in OutgoingRecord record, TopicView view)
    {
        var count = view.Partitions.Length;
        var partition = record.Partition ?? options.Partitioner(topic, record.Key, record.HasKey, count) ?? _sticky.Next(view, record.Bytes, _queues.GetValueOrDefault);
        return partition >= 0 && partition < count
            ? partition
            : throw new ClientException(ErrorCode.UnknownTopicOrPartition, $"The topic '{topic}' has {count} partitions, and none with the number {partition}.");
    }

    private PartitionQueue NewQueue(int partition) => new(new TopicPartition(topic, partition), options, cluster.Options.Time);
}
