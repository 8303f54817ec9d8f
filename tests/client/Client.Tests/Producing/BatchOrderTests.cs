using Milena.Model;

namespace Milena.Client.Tests.Producing;

/// <summary>Unit tests of when, and in which order, a partition's queue releases batches for sending.</summary>
public sealed class BatchOrderTests
{
    private static readonly ProducerOptions Options = new() { BatchBytes = 1 };

    private readonly PartitionQueue _queue = new(new TopicPartition("t", 0), Options, TimeProvider.System);

    [Fact]
    public void No_second_batch_is_sent_until_the_first_is_acknowledged()
    {
        // A broker accepts any first sequence from a new producer. If the first batch were lost, the broker would still
        // write the second one.
        EnqueueBatches(batches: 3);
        var first = Take()!;
        Assert.Null(Take());
        _queue.RemoveCompleted(first, isWritten: true);
        Assert.NotNull(Take());
        Assert.NotNull(Take());
    }

    [Fact]
    public void At_most_MaxInFlight_batches_are_sent_from_the_oldest_unacknowledged_one()
    {
        EnqueueBatches(batches: 10);
        _queue.RemoveCompleted(Take()!, isWritten: true);
        var inFlight = Enumerable.Range(0, Options.MaxInFlight).Select(_ => Take()!).ToList();
        inFlight[1..].ForEach(batch => _queue.RemoveCompleted(batch, isWritten: true));
        Assert.Null(Take());
        _queue.RemoveCompleted(inFlight[0], isWritten: true);
        Assert.NotNull(Take());
    }

    [Fact]
    public void Retries_keep_their_order_across_a_sequence_wraparound()
    {
        EnqueueBatches(batches: 3);
        _queue.RemoveCompleted(Take()!, isWritten: true);
        var beforeWrap = Take()!;
        var afterWrap = Take()!;
        beforeWrap.BaseSequence = int.MaxValue;
        afterWrap.BaseSequence = 0;
        _queue.QueueRetry(afterWrap, TimeSpan.Zero);
        _queue.QueueRetry(beforeWrap, TimeSpan.Zero);
        Assert.Same(beforeWrap, Take());
    }

    [Fact]
    public void Only_a_leader_change_ends_the_retry_backoff_early()
    {
        EnqueueBatches(batches: 1);
        _queue.SetLeader(1);
        var batch = Take()!;
        _queue.QueueRetry(batch, TimeSpan.FromHours(1));
        _queue.SetLeader(1);
        Assert.Null(Take());
        _queue.SetLeader(2);
        Assert.Same(batch, Take());
    }

    private void EnqueueBatches(int batches)
    {
        _queue.BeginSequences((1, 0));
        for (var i = 0; i < batches; i++)
        {
            _queue.Append(new OutgoingRecord([], false, [1], true, null, null, 0, isPosted: false), out _, out _);
        }
    }

    private ProducerBatch? Take() => _queue.TakeDue(hurry: true, out _);
}
