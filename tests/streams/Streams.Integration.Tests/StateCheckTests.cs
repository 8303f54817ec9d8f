using Milena.Client;
using Milena.Model;
using Milena.Support;

namespace Milena.Streams.Integration.Tests;

/// <summary>Starts an application whose offsets and internal topics have parted while it was stopped.</summary>
[Trait("Set", "Full")]
public sealed class StateCheckTests(BrokerFixture milena) : IClassFixture<BrokerFixture>
{
    private readonly string _id = Guid.NewGuid().ToString("N")[..8];
    private DateTimeOffset _time = DateTimeOffset.UtcNow.AddHours(-1);
    private StreamsOptions _options = new() { ExactlyOnce = true };
    private bool _repartitions;

    private AdminClient Admin => milena.Broker.Client.Admin;

    private string Changelog => $"{_id}-counts-changelog";

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public async Task Lost_offsets_stop_it_until_the_named_commands_rebuild_it(bool exactlyOnce, bool repartitions)
    {
        _options = new() { ExactlyOnce = exactlyOnce };
        _repartitions = repartitions;
        await CountAsync(added: 3, expected: 3);
        await Admin.DeleteGroupsAsync([_id]);

        var message = await AssertStopsAsync("no offsets");

        var topics = message.Split("milena topic delete ")[1].Split(" --if-exists")[0].Split(' ');
        (await Admin.DeleteTopicsAsync(topics)).ThrowIfFailed();
        await CountAsync(added: 1, expected: 4);
    }

    [Fact]
    public async Task It_counts_on_in_a_recreated_input()
    {
        // Two runs leave a transaction marker between the changes.
        await CountAsync(added: 2, expected: 2);
        await CountAsync(added: 1, expected: 3);
        await Admin.DeleteTopicAsync(_id);
        await CountAsync(added: 2, expected: 5);
    }

    [Fact]
    public async Task A_crash_before_the_first_commit_is_not_taken_for_lost_offsets()
    {
        _options = new() { CacheBytes = 0, CommitInterval = TimeSpan.FromDays(1) };
        await SendAsync(1);
        var failing = Build(counted: () => throw new FormatException("It fails behind the store."));
        await using (var app = failing.Start(milena.Broker.Client, _id, _options))
        {
            await Assert.ThrowsAsync<StreamsException>(() => app.Completion.InTime());
        }

        await CountAsync(added: 0, expected: 2);
    }

    [Fact]
    public async Task A_deleted_changelog_stops_it_until_the_offsets_are_reset()
    {
        await CountAsync(added: 3, expected: 3);
        await Admin.DeleteTopicAsync(Changelog);

        await AssertStopsAsync("has lost");

        await AcceptStateAsync();
        await CountAsync(added: 1, expected: 1);
    }

    [Fact]
    public async Task A_reset_to_the_start_is_accepted_after_a_fork()
    {
        await CountAsync(added: 3, expected: 3);
        await ForkAsync();

        await RewindInputAsync();

        await CountAsync(added: 0, expected: 6);
    }

    [Fact]
    public async Task The_offsets_of_a_former_input_do_not_stop_it_after_a_reset()
    {
        await CountAsync(added: 3, expected: 3);
        var former = new TopicPartition($"{_id}-former", 0);
        await Admin.CreateTopicAsync(former.Topic, partitions: 1);
        var leftBehind = (await ReadOffsetsAsync()).ToDictionary(_ => former, offset => offset.Value);
        (await Admin.AlterGroupOffsetsAsync(_id, leftBehind)).ThrowIfFailed();

        await RewindInputAsync();
        await Admin.DeleteTopicAsync(Changelog);

        await CountAsync(added: 0, expected: 3);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_copy_made_at_rest_continues_with_its_backlog(bool repartitions)
    {
        _repartitions = repartitions;
        await CountAsync(added: 3, expected: 3);
        await SendAsync(2);
        await ForkAsync();

        await CountAsync(added: 0, expected: 5);
        await CountAsync(added: 1, expected: 6);
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    public async Task A_copy_whose_state_is_ahead_stops_only_exactly_once(bool exactlyOnce, bool repartitions)
    {
        _options = new() { ExactlyOnce = exactlyOnce };
        _repartitions = repartitions;
        await CountAsync(added: 3, expected: 3);
        var copied = await ReadOffsetsAsync();
        await CountAsync(added: 2, expected: 5);
        (await Admin.AlterGroupOffsetsAsync(_id, copied)).ThrowIfFailed();
        await ForkAsync();

        if (exactlyOnce)
        {
            await AssertStopsAsync("twice");
            await AcceptStateAsync();
        }

        await CountAsync(added: 0, expected: repartitions ? 9 : 7);
    }

    [Fact]
    public async Task A_consistent_copy_continues_with_the_records_that_wait_in_a_repartition_topic()
    {
        _repartitions = true;
        await CountAsync(added: 3, expected: 3);
        await SendAsync(2);
        var failing = Build(counted: () => throw new FormatException("It fails behind the repartition topic."));
        await using (var app = failing.Start(milena.Broker.Client, _id, _options))
        {
            await Assert.ThrowsAsync<StreamsException>(() => app.Completion.InTime());
        }

        await ReadOffsetsAsync();
        await SendAsync(1);
        await ForkAsync();

        await CountAsync(added: 0, expected: 6);
    }

    [Fact]
    public async Task A_standby_replica_from_before_a_fork_is_not_promoted()
    {
        await CountAsync(added: 3, expected: 3);
        var options = new StreamsOptions
        {
            StandbyReplicas = 1,
            Consumer = new ConsumerOptions { HeartbeatInterval = TimeSpan.FromMilliseconds(200) },
        };
        Recorded<RestoreProgress> restores = [];
        await using var active = Build().Start(milena.Broker.Client, _id, options);
        await active.WhenRunningAsync(Wait.Token());
        await using var standby = Build().Start(milena.Broker.Client, _id, options with { OnRestoring = restores.Add });
        await standby.WhenAsync(() => standby.Copies.Any(copy => copy is { IsComplete: true, Position: > 0 }));

        await ForkAsync();
        await active.DisposeAsync();

        Assert.Equal(0, (await restores.FirstAsync(progress => progress.IsComplete)).Start);
    }

    private StreamsBuilder Build(Action? counted = null)
    {
        var builder = new StreamsBuilder();
        var records = builder.Stream<string, string>(_id);
        var grouped = _repartitions ? records.GroupBy((_, value) => value) : records.GroupByKey();
        grouped.Count("counts").ToStream().ForEach((_, _) => counted?.Invoke());
        return builder;
    }

    private async Task SendAsync(int count)
    {
        await Admin.CreateTopicsAsync([new NewTopic(_id, 1)]);
        for (var sent = 0; sent < count; sent++)
        {
            _time += TimeSpan.FromSeconds(1);
            await milena.Broker.Client.SendAsync(_id, "tea", "tea", timestamp: _time);
        }
    }

    private async Task CountAsync(int added, long expected)
    {
        await SendAsync(added);
        await using (var app = Build().Start(milena.Broker.Client, _id, _options))
        {
            long ReadCount() => app.KeyValueStore<string, long>("counts").All().Sum(entry => entry.Value);
            await app.WhenAsync(() => ReadCount() >= expected);
            Assert.Equal(expected, ReadCount());
        }

        // The group lists a partition only when the first transaction with its offset is complete.
        await milena.Broker.WhenAsync(async () => (await ReadOffsetsAsync()).Count >= (_repartitions ? 2 : 1));
    }

    private async Task<string> AssertStopsAsync(string reason)
    {
        await using var app = Build().Start(milena.Broker.Client, _id, _options);
        var error = await Assert.ThrowsAsync<StreamsException>(() => app.WhenRunningAsync(Wait.Token()));
        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
        Assert.Contains($"milena group reset {_id}", error.Message, StringComparison.Ordinal);
        return error.Message;
    }

    /// <summary>Waits until the last transaction has reached the group.</summary>
    private async Task<IReadOnlyDictionary<TopicPartition, CommittedOffset>> ReadOffsetsAsync() =>
        (await Admin.ListGroupOffsetsAsync([_id], requireStable: true))[_id];

    private async Task AcceptStateAsync()
    {
        var offsets = (await ReadOffsetsAsync()).ToDictionary(offset => offset.Key, offset => offset.Value.Offset);
        (await Admin.AlterGroupOffsetsAsync(_id, offsets)).ThrowIfFailed();
    }

    private async Task RewindInputAsync()
    {
        var start = new Dictionary<TopicPartition, long> { [new(_id, 0)] = 0 };
        (await Admin.AlterGroupOffsetsAsync(_id, start)).ThrowIfFailed();
    }

    private async Task ForkAsync()
    {
        var topics = (await Admin.ListTopicsAsync()).Select(topic => topic.Name);
        foreach (var topic in topics.Where(topic => topic.StartsWith(_id, StringComparison.Ordinal)))
        {
            var ends = await Admin.ListOffsetsAsync(topic, OffsetSpec.Latest);
            await Admin.AlterConfigAsync(ConfigResource.Topic(topic), "milena.forks", $"1700000000:{ends[0].Offset}");
        }
    }
}
