using Microsoft.Extensions.Time.Testing;
using Milena.Broker.Fetching;

namespace Milena.Broker.Tests.Replication;

/// <summary>Tests how long a leader delays (lingers) a small response to a follower to collect more records.</summary>
public sealed class FetchLingerTests
{
    private const int BatchBytes = 100;
    private static readonly TimeSpan LingerTime = TimeSpan.FromMilliseconds(8);
    private readonly FakeTimeProvider _time = new();
    private readonly FetchLinger _linger;

    public FetchLingerTests()
    {
        _linger = new FetchLinger(LingerTime, _time);
        _linger.OnResponse(0);
    }

    [Fact]
    public void Records_are_sent_immediately_if_the_last_response_is_older_than_the_linger_time()
    {
        _time.Advance(LingerTime);
        Assert.Equal(TimeSpan.Zero, _linger.GetRemainingDelay(CreateReadResult(BatchBytes), out _));
    }

    [Fact]
    public void Records_soon_after_a_response_wait_for_the_rest_of_the_linger_time()
    {
        _time.Advance(LingerTime / 4);
        Assert.Equal(LingerTime * 3 / 4, _linger.GetRemainingDelay(CreateReadResult(BatchBytes), out var wakes));
        Assert.False(wakes);
    }

    [Fact]
    public void A_high_watermark_update_waits_twice_the_linger_time_or_until_records_arrive()
    {
        Assert.Equal(2 * LingerTime, _linger.GetRemainingDelay(CreateReadResult(0), out var wakes));
        Assert.True(wakes);
    }

    [Fact]
    public void Large_responses_and_errors_do_not_linger()
    {
        Assert.Equal(TimeSpan.Zero, _linger.GetRemainingDelay(CreateReadResult(1 << 20), out _));
        var error = CreateReadResult(BatchBytes);
        error.HasErrors = true;
        Assert.Equal(TimeSpan.Zero, _linger.GetRemainingDelay(error, out _));
    }

    [Fact]
    public void A_zero_linger_time_disables_lingering()
    {
        var none = new FetchLinger(TimeSpan.Zero, _time);
        none.OnResponse(BatchBytes);
        Assert.Equal(
            (TimeSpan.Zero, TimeSpan.Zero),
            (none.GetRemainingDelay(CreateReadResult(BatchBytes), out _),
                none.GetRemainingDelay(CreateReadResult(0), out _)));
    }

    [Fact]
    public void A_synchronous_producer_is_rarely_delayed()
    {
        // The producer sends its next batch only after the acknowledgement, so nothing arrives during the linger time.
        var late = Enumerable.Range(0, 10_000).Count(_ => IsNextBatchDelayed(bytesDuringWait: 0));
        Assert.InRange(late, 1, 100);
    }

    [Fact]
    public void Lingering_continues_while_it_usually_collects_more_records()
    {
        // One wait in four collects nothing.
        Assert.All(
            Enumerable.Range(0, 10_000),
            round => Assert.True(IsNextBatchDelayed(bytesDuringWait: round % 4 == 0 ? 0 : BatchBytes)));
    }

    [Fact]
    public void One_successful_wait_resumes_lingering_after_many_useless_ones()
    {
        for (var round = 0; round < 10_000; round++)
        {
            IsNextBatchDelayed(bytesDuringWait: 0);
        }

        var responsesUntilNext = Enumerable.Range(0, 1000)
            .TakeWhile(_ => !IsNextBatchDelayed(bytesDuringWait: BatchBytes))
            .Count();
        Assert.InRange(responsesUntilNext, 0, 128);
        Assert.True(IsNextBatchDelayed(bytesDuringWait: BatchBytes));
    }

    /// <summary>Simulates a batch that arrives just after a response, and returns whether it is delayed.</summary>
    private bool IsNextBatchDelayed(int bytesDuringWait)
    {
        _time.Advance(LingerTime / 8);
        var left = _linger.GetRemainingDelay(CreateReadResult(BatchBytes), out _);
        _time.Advance(left);
        _linger.OnResponse(BatchBytes + (left > TimeSpan.Zero ? bytesDuringWait : 0));
        return left > TimeSpan.Zero;
    }

    private static FetchReadResult CreateReadResult(long bytes) => new() { Bytes = bytes };
}
