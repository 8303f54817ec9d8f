using Milena.Model;

namespace Milena.Client.Tests.Producing;

/// <summary>Unit tests of when, and in which order, a partition's queue releases batches for sending.</summary>
public sealed class BatchOrderTests
{
    private static readonly ProducerOptions Options = new() { BatchBytes = 1 };

    private readonly PartitionQueue _queue = new(new TopicPartition("t", 0), Options, TimeProvider.System);

    [Fact]
    public void Until_a_broker_has_taken_a_batch_no_second_one_leaves()
    {
        // A broker accepts any first sequence from a new producer. If the first batch were lost, the broker would still
        // write the second one.
        Begin(batches: 3);
        var first = Take()!;
        Assert.Null(Take());
        _queue.RemoveCompleted(first, isWritten: true);
        Assert.NotNull(Take());
        Assert.NotNull(Take());
    }

    [Fact]
    public void While_the_oldest_batch_has_no_response_only_as_many_leave_as_a_broker_recognises()
    {
        Begin(batches: 10);
        _queue.RemoveCompleted(Take()!, isWritten: true);
        var inFlight = Enumerable.Range(0, Options.MaxInFlight).Select(_ => Take()!).ToList();
        inFlight[1..].ForEach(batch => _queue.RemoveCompleted(batch, isWritten: true));
        Assert.Null(Take());
        _queue.RemoveCompleted(inFlight[0], isWritten: true);
        Assert.NotNull(Take());
    }

    [Fact]
    public void Batches_are_sent_again_in_their_order_where_sequences_wrap_around()
    {
        Begin(batches: 3);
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
    public void Only_a_new_leader_ends_the_pause_before_a_retry()
    {
        Begin(batches: 1);
        _queue.SetLeader(1);
        var batch = Take()!;
        _queue.QueueRetry(batch, TimeSpan.FromHours(1));
        _queue.SetLeader(1);
        Assert.Null(Take());
        _queue.SetLeader(2);
        Assert.Same(batch, Take());
    }

    private void Begin(int batches)
    {
        _queue.BeginSequences((1, 0));
        for (var i = 0; i < batches; i++)
        {
            _queue.Append(new OutgoingRecord([], false, [1], true, null, null, 0, isPosted: false), out _, out _);
        }
    }

    private ProducerBatch? Take() => _queue.TakeDue(hurry: true, out _);
}
