using Confluent.Kafka;
using Milena.Faults.Checking;

namespace Milena.Faults.Load;

/// <summary>
/// Reads all partitions from the beginning for as long as the campaign lasts, and keeps what it saw where.
/// </summary>
internal sealed class LoadReader : LoadConsumer
{
    private readonly LoadSettings _settings;
    private readonly long[] _nextOffsets;
    private long _pendingRewind;

    public LoadReader(LoadSettings settings, string name)
        : this(settings, name, new long[settings.Histories.Count])
    {
    }

    private LoadReader(LoadSettings settings, string name, long[] from)
        : base(name)
    {
        _settings = settings;
        _nextOffsets = from;
    }

    /// <summary>Goes back by so many records in each partition, to see whether they are still the same.</summary>
    public void GoBack(long records) => Volatile.Write(ref _pendingRewind, records);

    protected override string Progress => string.Join(", ", _nextOffsets);

    protected override bool HasAll(IReadOnlyList<long> last) =>
        Enumerable.Range(0, last.Count).All(partition => Volatile.Read(ref _nextOffsets[partition]) > last[partition]);

    protected override LoadConsumer Successor() => new LoadReader(_settings, Name, [.. _nextOffsets]);

    protected override void Run()
    {
        // No record is ever deleted from this topic, so any offset reset is an error.
        using var consumer = Build(_settings, Name, AutoOffsetReset.Error);
        Assign(consumer, back: 0);
        while (!IsStopping)
        {
            var back = Interlocked.Exchange(ref _pendingRewind, 0);
            if (back > 0)
            {
                Assign(consumer, back);
            }

            ReadOne(consumer);
        }

        consumer.Close();
    }

    /// <summary>Not a seek, which librdkafka refuses in a partition that an error has stopped.</summary>
    private void Assign(IConsumer<Ignore, byte[]> consumer, long back) =>
        consumer.Assign(
            _nextOffsets.Select(
                (next, partition) => new TopicPartitionOffset(_settings.Topic, partition, Math.Max(0, next - back))));

    private void ReadOne(IConsumer<Ignore, byte[]> consumer)
    {
        try
        {
            if (consumer.Consume(PollTime) is { Message: not null } read)
            {
                var partition = read.Partition.Value;
                _settings.Histories[partition].Read(
                    Name, new(read.Offset.Value, Value.From(read.Message.Value), _settings.Clock.Elapsed));
                Volatile.Write(ref _nextOffsets[partition], read.Offset.Value + 1);
            }
        }
        catch (ConsumeException e) when (e.Error.Code is ErrorCode.Local_AutoOffsetReset or ErrorCode.OffsetOutOfRange)
        {
            // Record the error and retry from the same position.
            var partition = e.ConsumerRecord.Partition.Value;
            _settings.Histories[partition].Reject(
                Name, _settings.Clock.Elapsed, $"offset {_nextOffsets[partition]}: {e.Error.Reason}");
            Thread.Sleep(PollTime);
            Assign(consumer, back: 0);
        }
        catch (ConsumeException e) when (e.ConsumerRecord.Topic is not null)
        {
            _settings.Histories[e.ConsumerRecord.Partition.Value].Reject(Name, _settings.Clock.Elapsed, e.Error.Reason);
        }
    }
}
