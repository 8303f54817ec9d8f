using Microsoft.Extensions.Time.Testing;
using Milena.Broker.Fetching;

namespace Milena.Broker.Tests.Replication;

/// <summary>Tests how long a leader delays (lingers) a small response to a follower to collect more records.</summary>
public sealed class FetchLingerTests
{
    private const int Batch = 100;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(8);
    private readonly FakeTimeProvider _time = new();
    private readonly FetchLinger _gathering;

    public FetchLingerTests()
    {
        _gathering = new FetchLinger(Pause, _time);
        _gathering.OnResponse(0);
    }

    [Fact]
    public void What_comes_long_after_the_last_response_goes_at_once()
    {
        _time.Advance(Pause);
        Assert.Equal(TimeSpan.Zero, _gathering.Left(CreateReadResult(Batch), out _));
    }

    [Fact]
    public void What_comes_soon_after_it_waits_for_the_rest_of_the_pause_whatever_else_comes()
    {
        _time.Advance(Pause / 4);
        Assert.Equal(Pause * 3 / 4, _gathering.Left(CreateReadResult(Batch), out var wakes));
        Assert.False(wakes);
    }

    [Fact]
    public void A_high_watermark_alone_waits_twice_as_long_and_no_longer_than_until_records_come()
    {
        Assert.Equal(2 * Pause, _gathering.Left(CreateReadResult(0), out var wakes));
        Assert.True(wakes);
    }

    [Fact]
    public void Much_and_errors_never_wait()
    {
        Assert.Equal(TimeSpan.Zero, _gathering.Left(CreateReadResult(1 << 20), out _));
        var error = CreateReadResult(Batch);
        error.HasErrors = true;
        Assert.Equal(TimeSpan.Zero, _gathering.Left(error, out _));
    }

    [Fact]
    public void Without_a_pause_nothing_waits()
    {
        var none = new FetchLinger(TimeSpan.Zero, _time);
        none.OnResponse(Batch);
        Assert.Equal(
            (TimeSpan.Zero, TimeSpan.Zero),
            (none.Left(CreateReadResult(Batch), out _), none.Left(CreateReadResult(0), out _)));
    }

    [Fact]
    public void A_producer_that_waits_for_each_acknowledgement_is_hardly_ever_held_up()
    {
        // The producer sends its next batch only after the acknowledgement, so nothing arrives during the linger time.
        var late = Enumerable.Range(0, 10_000).Count(_ => IsLate(bytesDuringWait: 0));
        Assert.InRange(late, 1, 100);
    }

    [Fact]
    public void Pauses_go_on_where_batches_come_from_all_sides()
    {
        // One wait in four collects nothing.
        Assert.All(
            Enumerable.Range(0, 10_000), round => Assert.True(IsLate(bytesDuringWait: round % 4 == 0 ? 0 : Batch)));
    }

    [Fact]
    public void A_pause_that_pays_is_followed_by_others_however_many_were_in_vain_before()
    {
        for (var round = 0; round < 10_000; round++)
        {
            IsLate(bytesDuringWait: 0);
        }

        var responsesUntilNext = Enumerable.Range(0, 1000).TakeWhile(_ => !IsLate(bytesDuringWait: Batch)).Count();
        Assert.InRange(responsesUntilNext, 0, 128);
        Assert.True(IsLate(bytesDuringWait: Batch));
    }

    /// <summary>Simulates a batch that arrives just after a response, and returns whether it is delayed.</summary>
    private bool IsLate(int bytesDuringWait)
    {
        _time.Advance(Pause / 8);
        var left = _gathering.Left(CreateReadResult(Batch), out _);
        _time.Advance(left);
        _gathering.OnResponse(Batch + (left > TimeSpan.Zero ? bytesDuringWait : 0));
        return left > TimeSpan.Zero;
    }

    private static FetchReadResult CreateReadResult(long bytes) => new() { Bytes = bytes };
}
