using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Milena.Client.Hosting;

namespace Milena.Client.Tests.HostedServices;

public sealed partial class HostedConsumerTests
{
    [Fact]
    public async Task A_failed_record_passes_each_retry_topic_and_its_dead_letter_names_the_original_topic()
    {
        await SendAsync("tiers", 1, 2);
        var delay = TimeSpan.FromMilliseconds(300);
        var attempts = new ConcurrentQueue<(ConsumedRecord<string, int> Record, DateTimeOffset At)>();
        using var meters = new Meters("tiers");
        using var host = await StartAsync(services => services.AddMilenaClient(Address).AddMilenaConsumer<string, int>(
            "tiers",
            group: "tiers",
            (record, _, _) =>
            {
                attempts.Enqueue((record, DateTimeOffset.UtcNow));
                if (record.Value == 1)
                {
                    throw new InvalidOperationException("never");
                }

                return Task.CompletedTask;
            },
            new()
            {
                Consumer = ShortIntervals,
                RetryTopics = [new("tiers-1", TimeSpan.Zero), new("tiers-2", delay)],
                DeadLetterTopic = "tiers-dead",
            }));
        await using var dead = Observer.CreateConsumer<string, byte[]>(["tiers-dead"], group: null);
        var letter = await dead.NextAsync(Deadline);
        await WhenCommittedAsync("tiers", 4);
        await host.StopAsync(Deadline);
        // The second record and the first retry lie in different partitions, so either may come first.
        Assert.Equal([1, 1, 1, 2], attempts.Select(attempt => attempt.Record.Value).Order());
        var firstRecordAttempts = attempts.Where(attempt => attempt.Record.Value == 1).ToList();
        // On every attempt, the handler sees the record's original position, timestamp and headers.
        Assert.Single(
            firstRecordAttempts.DistinctBy(
                entry => (entry.Record.TopicPartition, entry.Record.Offset, entry.Record.Timestamp,
                    entry.Record.Headers.Count)));
        Assert.InRange(
            firstRecordAttempts[2].At - firstRecordAttempts[1].At,
            delay - TimeSpan.FromMilliseconds(2),
            TimeSpan.MaxValue);
        Assert.Equal(
            ("tiers", "0"), (GetHeaderText(letter, "dead-letter.topic"), GetHeaderText(letter, "dead-letter.offset")));
        Assert.Equal(
            ["dead_letter", "handled", "retry_topic", "retry_topic"],
            meters.Tags("milena.client.processed.messages", "milena.outcome").Order());
    }

    [Fact]
    public async Task A_record_in_a_retry_topic_survives_a_restart_and_is_not_delivered_to_other_groups()
    {
        var options = new HostedConsumerOptions
        {
            Consumer = ShortIntervals,
            RetryTopics = [new("waiting-retry", TimeSpan.FromHours(1))],
        };
        var immediateRetry = options with { RetryTopics = [new("waiting-retry", TimeSpan.Zero)] };
        await SendAsync("waiting", 1, 2);
        Assert.Equal(["1", "2"], await RunAsync("waiting", "waiters", options, committed: 2, failing: 1));
        Assert.Equal(["1", "2"], await RunAsync("waiting", "strangers", immediateRetry, committed: 3));

        // The record must be retried even if the group has no offset in the retry topic and uses OffsetReset.Latest.
        await Observer.Admin.DeleteGroupAsync("waiters", Deadline);
        Assert.Equal(
            ["1"],
            await RunAsync(
                "waiting",
                "waiters",
                immediateRetry with { Consumer = ShortIntervals with { OffsetReset = OffsetReset.Latest } },
                3));
    }

    [Fact]
    public async Task A_replay_happens_once_and_never_skips_records()
    {
        var start = DateTimeOffset.UtcNow.AddHours(-1);
        async Task SendAtAsync(params int[] minutes)
        {
            foreach (var at in minutes)
            {
                await Observer.SendAsync("past", "key", at, timestamp: start.AddMinutes(at), cancellation: Deadline);
            }
        }

        var options = new HostedConsumerOptions { Consumer = ShortIntervals };
        var replay = options with { ReplayFrom = start.AddMinutes(2) };
        await SendAtAsync(1, 2, 3);
        Assert.Equal(["1", "2", "3"], await RunAsync("past", "past", options, committed: 3));
        await SendAtAsync(4);
        Assert.Equal(["2", "3", "4"], await RunAsync("past", "past", replay, committed: 4));
        await SendAtAsync(5);
        Assert.Equal(["5"], await RunAsync("past", "past", replay, committed: 5));
        await SendAtAsync(6, 7);
        Assert.Equal(
            ["6", "7"],
            await RunAsync("past", "past", options with { ReplayFrom = start.AddMinutes(7) }, committed: 7));
        Assert.Equal(
            ["7"],
            await RunAsync("past", "newcomers", options with { ReplayFrom = start.AddMinutes(7) }, committed: 7));
    }

    [Fact]
    public async Task A_replay_commits_its_start_before_any_record_is_handled()
    {
        var from = DateTimeOffset.UtcNow.AddMinutes(-1);
        await Observer.SendAsync("quiet", "key", 1, timestamp: from.AddMinutes(-1), cancellation: Deadline);
        Assert.Empty(
            await RunAsync("quiet", "quiet", new() { Consumer = ShortIntervals, ReplayFrom = from }, committed: 1));
    }

    [Fact]
    public void Invalid_options_are_rejected() => Assert.All(
        new HostedConsumerOptions[]
        {
            new() { Workers = 0 },
            new() { BatchSize = 0 },
            new() { RetryTopics = [new("orders", TimeSpan.Zero)] },
        },
        options => Assert.ThrowsAny<ArgumentException>(
            () => new ServiceCollection()
                .AddMilenaConsumer<string, int>("orders", "group", (_, _, _) => Task.CompletedTask, options)));

    /// <summary>
    /// Runs a member until the group's committed offsets add up to a number, and returns the values that its handler
    /// has seen.
    /// </summary>
    private async Task<string[]> RunAsync(
        string topic, string group, HostedConsumerOptions options, long committed, int? failing = null)
    {
        var before = _events.Count;
        using var host = await StartAsync(services => services.AddMilenaClient(Address).AddMilenaConsumer<string, int>(
            topic,
            group,
            (record, _, _) =>
            {
                _events.Add($"{record.Value}");
                if (record.Value == failing)
                {
                    throw new InvalidOperationException("not now");
                }

                return Task.CompletedTask;
            },
            options));
        await WhenCommittedAsync(group, committed);
        await host.StopAsync(Deadline);
        return [.. _events.Skip(before)];
    }
}
