using System.Text;
using Milena.Model;

namespace Milena.Client.Tests.Producing;

public sealed class InFlightBatchTests
{
    private readonly PartitionQueue _queue =
        new(new TopicPartition("t", 0), new ProducerOptions { Linger = TimeSpan.Zero }, TimeProvider.System);

    public InFlightBatchTests() => _queue.BeginSequences((1, 0));

    /// <summary>
    /// A broker deduplicates only the last five batches of a producer. The retry of an older batch would be written
    /// twice.
    /// </summary>
    [Fact]
    public void No_new_batch_is_sent_that_would_push_an_unacknowledged_one_out_of_the_deduplication_window()
    {
        _queue.RemoveCompleted(AppendAndTakeBatch()!, isWritten: true);
        var pending = AppendAndTakeBatch()!;
        for (var others = 1; others < new ProducerOptions().MaxInFlight; others++)
        {
            _queue.RemoveCompleted(AppendAndTakeBatch()!, isWritten: true);
        }

        Assert.Null(AppendAndTakeBatch());
        _queue.QueueRetry(pending, TimeSpan.Zero);
        Assert.Same(pending, _queue.TakeDue(hurry: true, out _));
        Assert.Null(_queue.TakeDue(hurry: true, out _));
        _queue.RemoveCompleted(pending, isWritten: true);
        Assert.NotNull(_queue.TakeDue(hurry: true, out _));
    }

    /// <summary>Appends a record and returns the next batch to send, or null if none may be sent yet.</summary>
    private ProducerBatch? AppendAndTakeBatch()
    {
        _queue.Append(
            new OutgoingRecord(default, false, Encoding.UTF8.GetBytes("a"), true, null, null, 0, false), out _, out _);
        return _queue.TakeDue(hurry: true, out _);
    }
}
