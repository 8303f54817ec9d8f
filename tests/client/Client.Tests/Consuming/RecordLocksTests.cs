using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Milena.Model;

namespace Milena.Client.Tests.Consuming;

public sealed class RecordLocksTests
{
    private static readonly SharePartitionKey Jobs = new(Guid.NewGuid(), new TopicPartition("jobs", 0));

    private readonly FakeTimeProvider _time = new();
    private readonly RecordLocks _locks;

    public RecordLocksTests() =>
        _locks = new("workers", maxProcessingTime: TimeSpan.FromMinutes(2), _time, NullLogger.Instance, () => { });

    [Fact]
    public void After_a_pause_of_the_process_nothing_expired_is_handed_out_or_acknowledged()
    {
        var late = HandOut(0);
        var buffered = Acquire(1);
        _time.Advance(TimeSpan.FromSeconds(30));

        _locks.Acknowledge(late, ShareAckType.Accept);
        _locks.Acknowledge(HandOut(2), ShareAckType.Accept);

        Assert.False(_locks.TryHandOut(buffered));
        Assert.Equal([(2, 2, ShareAckType.Accept)], _locks.TakeOutcomes().Ranges[Jobs]);
        Assert.Equal(ErrorCode.InvalidRecordState, _locks.TakeError());
    }

    [Fact]
    public void A_lock_is_renewed_until_the_processing_time_is_over()
    {
        var held = HandOut(0);
        RunRenewals(seconds: 120);
        Assert.True(held.IsValidAt(_locks.Now));
        RunRenewals(seconds: 30);
        Assert.False(held.IsValidAt(_locks.Now));
    }

    [Fact]
    public void A_record_behind_a_long_job_is_released_only_in_its_first_delivery()
    {
        var fresh = Acquire(0);
        var redelivered = Acquire(1, deliveryCount: 2);
        RunRenewals(seconds: 10);
        Assert.Equal([(0, 0, ShareAckType.Unread)], _locks.TakeOutcomes().Ranges[Jobs]);
        Assert.False(_locks.TryHandOut(fresh));
        RunRenewals(seconds: 60);
        Assert.True(_locks.TryHandOut(redelivered));
    }

    [Fact]
    public void A_refused_renewal_leaves_the_rest_of_the_lock()
    {
        var held = HandOut(0);
        _time.Advance(TimeSpan.FromSeconds(10));
        _locks.CompleteAcks(_locks.TakeRenewals()!, new() { [Jobs] = ErrorCode.InvalidRequest }, _locks.Now);
        _time.Advance(TimeSpan.FromSeconds(15));
        Assert.Null(_locks.TakeRenewals());
        _locks.Acknowledge(held, ShareAckType.Accept);
        Assert.Equal([held], _locks.TakeOutcomes().Locks);
    }

    [Fact]
    public void A_refused_acknowledgement_ends_the_buffered_records_of_its_partition()
    {
        _locks.Acknowledge(HandOut(0), ShareAckType.Accept);
        var buffered = Acquire(1);
        _locks.CompleteAcks(_locks.TakeOutcomes(), new() { [Jobs] = ErrorCode.NotLeaderOrFollower }, _locks.Now);
        Assert.False(_locks.TryHandOut(buffered));
        Assert.Equal(ErrorCode.NotLeaderOrFollower, _locks.TakeError());
    }

    [Fact]
    public void A_concurrent_job_keeps_its_lock_for_five_minutes()
    {
        var held = HandOut(0);
        _locks.ShortenRenewals(held);
        RunRenewals(seconds: 300);
        Assert.True(held.IsValidAt(_locks.Now));
        RunRenewals(seconds: 30);
        Assert.False(held.IsValidAt(_locks.Now));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Both_handlers_may_acknowledge_a_record_that_came_again(bool hasExpired)
    {
        var inHand = new RecordsInHand();
        inHand.Add(HandOut(0));
        if (hasExpired)
        {
            RunRenewals(seconds: 180);
        }
        else
        {
            _locks.LoseSession(sent: null, ErrorCode.NetworkException);
        }

        inHand.Add(HandOut(0));
        Assert.True(inHand.TryAcknowledge(Jobs.Partition, 0, ShareAckType.Accept));
        Assert.True(inHand.TryAcknowledge(Jobs.Partition, 0, ShareAckType.Accept));
        Assert.False(inHand.TryAcknowledge(Jobs.Partition, 1, ShareAckType.Accept));
        Assert.Single(_locks.TakeOutcomes().Locks);
        Assert.Equal(ErrorCode.None, _locks.TakeError());
    }

    private RecordLock Acquire(long offset, short deliveryCount = 1) => _locks.AddLocks(
        Jobs, [new() { FirstOffset = offset, LastOffset = offset, DeliveryCount = deliveryCount }], _locks.Now)[0];

    private RecordLock HandOut(long offset)
    {
        var held = Acquire(offset);
        Assert.True(_locks.TryHandOut(held));
        return held;
    }

    private void RunRenewals(int seconds)
    {
        for (var second = 0; second < seconds; second++)
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            if (_locks.TakeRenewals() is { } renewals)
            {
                _locks.CompleteAcks(renewals, errors: [], _locks.Now);
            }
        }
    }
}
