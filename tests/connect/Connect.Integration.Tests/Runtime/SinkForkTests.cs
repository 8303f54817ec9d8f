using Milena.Client;
using Milena.Connect.Api;
using Milena.Connect.Integration.Tests.Runtime.Plugins;
using Milena.Model;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime;

/// <summary>
/// Tests a sink that is unaware of forks. A fork, listed in the topic setting <c>milena.forks</c>, marks a log offset
/// from which offsets may have been reused for different records. The value of each test record is its log offset.
/// </summary>
[Trait("Set", "Full")]
public sealed class SinkForkTests(ConnectInTest connect) : IClassFixture<ConnectInTest>
{
    /// <summary>
    /// The amount added to the offsets that the sink sees, for records from the start of the fork on.
    /// </summary>
    private const long Shift = 180_000_000_000_000_000;

    [Theory]
    [InlineData(2, 2)]
    [InlineData(4, 4)]
    [InlineData(6, 4)]
    [InlineData(300, 4)]
    [InlineData(Shift + 6, 6)]
    public async Task A_sink_resumes_from_its_stored_offset_at_the_first_record_it_has_not_seen(long stored, int first)
    {
        var name = $"fork-stored-{stored}";
        await WriteAsync(name, 0, 8);
        await ForkAsync(name, 4);
        KeepingSink.StoredOffsets[name] = stored;

        await StartAsync(name);

        await connect.WhenCommittedAsync(name, 8);
        Assert.Equal(
            Enumerable.Range(first, 8 - first)
                .Select(offset => ((long)offset, (long)offset, offset < 4 ? offset : Shift + offset)),
            KeepingSink.RecordsOf(name)
                .Select(record => ((long)record.Value!, record.LogOffset, record.Origin.Offset)));
        Assert.Equal(8, ConnectInTest.OffsetOf(await connect.DoAsync("GET", $"/connectors/{name}/offsets")));
    }

    [Theory]
    [InlineData(4)]
    [InlineData(2)]
    public async Task A_running_task_learns_of_a_fork_before_it_delivers_a_later_record(int start)
    {
        var name = $"fork-running-{start}";
        await WriteAsync(name, 0, 4);
        await StartAsync(name);
        await connect.WhenCommittedAsync(name, 4);

        await ForkAsync(name, start);
        await WriteAsync(name, 4, 2);

        await connect.WhenCommittedAsync(name, 6);
        Assert.Equal(
            [0, 1, 2, 3, .. Enumerable.Range(start, 6 - start).Select(offset => Shift + offset)],
            KeepingSink.RecordsOf(name).Select(record => record.Origin.Offset));
        await WhenLossIsAsync(name, "fork", isReported: start < 4);
    }

    [Theory]
    [InlineData(2, false)]
    [InlineData(3, true)]
    public async Task A_fork_that_an_older_worker_has_passed_is_reported(long committed, bool isReported)
    {
        var name = $"fork-passed-{committed}";
        await WriteAsync(name, 0, 4);
        await ForkAsync(name, 2);
        await connect.Client.Admin.AlterGroupOffsetsAsync(
            $"connect-{name}", new Dictionary<TopicPartition, long> { [new(name, 0)] = committed });

        await StartAsync(name);

        await connect.WhenCommittedAsync(name, 4);
        await WhenLossIsAsync(name, "fork", isReported);
    }

    [Fact]
    public async Task A_stored_offset_for_a_topic_that_the_sink_has_never_read_is_reported()
    {
        const string Name = "never-read";
        await WriteAsync(Name, 0, 3);
        KeepingSink.StoredOffsets[Name] = 2;

        await StartAsync(Name);

        await WhenLossIsAsync(Name, "offsets", isReported: true);
    }

    [Fact]
    public async Task A_task_fails_if_its_stored_offset_belongs_to_an_unknown_fork()
    {
        const string Name = "fork-unknown";
        await WriteAsync(Name, 0, 2);
        KeepingSink.StoredOffsets[Name] = Shift + 1;

        await StartAsync(Name);

        await connect.WhenStatusAsync(
            Name, status => status.GetRawText().Contains("milena.forks", StringComparison.Ordinal));
        Assert.Empty(KeepingSink.RecordsOf(Name));
    }

    [Fact]
    public async Task A_task_that_has_run_fails_if_another_cluster_has_stored_an_offset_of_a_newer_fork()
    {
        const string Name = "fork-newer";
        const long NewerOffset = Shift + 100_000_001;
        await WriteAsync(Name, 0, 4);
        await ForkAsync(Name, 2);
        await StartAsync(Name);
        await connect.WhenCommittedAsync(Name, 4);
        Assert.All(KeepingSink.RecordsOf(Name), record => Assert.True(record.History.LacksForkOf(NewerOffset)));

        KeepingSink.StoredOffsets[Name] = NewerOffset;
        await connect.DoAsync("POST", $"/connectors/{Name}/restart?includeTasks=true");

        await connect.WhenStatusAsync(
            Name, status => status.GetRawText().Contains($"stored the offset {NewerOffset}", StringComparison.Ordinal));
        Assert.Equal(4, ConnectInTest.OffsetOf(await connect.DoAsync("GET", $"/connectors/{Name}/offsets")));
    }

    [Fact]
    public async Task A_rejected_record_is_reported_with_its_offset_in_the_log()
    {
        const string Name = "fork-rejected";
        await WriteAsync(Name, 0, 1);
        await ForkAsync(Name, 0);
        KeepingSink.Hooks[Name] = (context, records) =>
            records is [var record]
                ? context.RejectAsync(record, new DataException("It is bad."), default)
                : ValueTask.CompletedTask;

        await StartAsync(
            Name, ("errors.tolerance", "all"), ("errors.log.enable", "true"), ("errors.log.include.messages", "true"));

        await connect.WhenLoggedAsync($"topic='{Name}', partition=0, offset=0,");
    }

    [Fact]
    public async Task A_running_sink_gets_a_recreated_topic_at_higher_offsets_and_a_new_sink_at_the_same()
    {
        const string Name = "recreated-running";
        const string Newcomer = "recreated-newcomer";
        await WriteAsync(Name, 0, 2);
        await StartAsync(Name);
        await connect.WhenCommittedAsync(Name, 2);

        await RecreateAsync(Name, count: 3);
        await connect.WhenCommittedAsync(Name, 3);
        await StartOnTopicAsync(Newcomer, Name);

        await connect.WhenCommittedAsync(Newcomer, 3);
        AssertOffsetsRise(Name, logOffsets: [0, 1, 0, 1, 2]);
        Assert.Equal(GetSinkOffsets(Name).Skip(2), GetSinkOffsets(Newcomer));
    }

    [Fact]
    public async Task A_connector_with_a_new_name_skips_nothing_of_a_recreated_topic_in_the_old_target()
    {
        const string Name = "recreated-renamed";
        const string Successor = "recreated-successor";
        await WriteAsync(Name, 0, 2);
        await RunAndDeleteAsync(Name, endOffset: 2);
        await RecreateAsync(Name, count: 3);
        KeepingSink.StoredOffsets[Successor] = 2;

        await StartOnTopicAsync(Successor, Name);

        await connect.WhenCommittedAsync(Successor, 3);
        Assert.Equal(3, GetSinkOffsets(Successor).Count(offset => offset >= 2));
    }

    [Fact]
    public async Task A_sink_with_progress_from_an_earlier_release_takes_over_no_shift()
    {
        const string Name = "recreated-shared";
        const string Upgraded = "recreated-upgraded";
        await WriteAsync(Name, 0, 1);
        await RunAndDeleteAsync(Name, endOffset: 1);
        await RecreateAsync(Name, count: 3);
        KeepingSink.StoredOffsets[Upgraded] = 2;
        await connect.Client.Admin.AlterGroupOffsetsAsync(
            $"connect-{Upgraded}", new Dictionary<TopicPartition, CommittedOffset> { [new(Name, 0)] = new(2) });

        await StartOnTopicAsync(Upgraded, Name);

        await connect.WhenCommittedAsync(Upgraded, 3);
        Assert.Equal([2], GetSinkOffsets(Upgraded));
        await WhenLossIsAsync(Upgraded, "offsets", isReported: false);
    }

    [Fact]
    public async Task A_connector_that_is_deleted_and_created_again_skips_and_repeats_nothing_of_a_recreated_topic()
    {
        const string Name = "recreated-deleted";
        await WriteAsync(Name, 0, 2);
        await RunAndDeleteAsync(Name, endOffset: 2);

        await RecreateAsync(Name, count: 3);
        await RunAndDeleteAsync(Name, endOffset: 3);
        await WriteAsync(Name, 3, 1);
        await RunAndDeleteAsync(Name, endOffset: 4);

        AssertOffsetsRise(Name, logOffsets: [0, 1, 0, 1, 2, 3]);
    }

    [Fact]
    public async Task An_offset_beyond_the_end_that_was_stored_without_a_log_belongs_to_a_namesake()
    {
        const string Name = "recreated-unnoticed";
        await WriteAsync(Name, 0, 2);
        KeepingSink.StoredOffsets[Name] = 100;

        await StartAsync(Name);

        await connect.WhenCommittedAsync(Name, 2);
        Assert.Equal(2, KeepingSink.RecordsOf(Name).Count(record => record.Origin.Offset >= 100));
    }

    [Fact]
    public async Task A_sink_waits_for_a_restore_and_then_continues_at_its_fork()
    {
        const string Name = "restored";
        var admin = connect.Client.Admin;
        var topic = ConfigResource.Topic(Name);
        await WriteAsync(Name, 0, 4);
        await RunAndDeleteAsync(Name, endOffset: 4);
        var original = await admin.DescribeTopicAsync(Name);
        await RecreateAsync(Name, count: 5);
        await admin.AlterConfigAsync(topic, Standby.Setting, Standby.Restoring);

        await StartAsync(Name);
        await connect.WhenStatusAsync(
            Name, status => status.GetRawText().Contains("is unfinished", StringComparison.Ordinal));
        await admin.AlterConfigAsync(topic, LogHistory.IdSetting, Uuid.ToText(original.Id));
        await ForkAsync(Name, 3);
        await admin.AlterConfigsAsync(topic, [ConfigChange.Reset(Standby.Setting)]);

        await connect.WhenCommittedAsync(Name, 5);
        AssertOffsetsRise(Name, logOffsets: [0, 1, 2, 3, 3, 4]);
    }

    private static IEnumerable<long> GetSinkOffsets(string name) =>
        KeepingSink.RecordsOf(name).Select(record => record.Origin.Offset);

    private static void AssertOffsetsRise(string name, long[] logOffsets)
    {
        var records = KeepingSink.RecordsOf(name).ToList();
        var sinkOffsets = records.ConvertAll(record => record.Origin.Offset);
        Assert.Equal(logOffsets, records.Select(record => record.LogOffset));
        Assert.Equal(sinkOffsets.Distinct().Order(), sinkOffsets);
    }

    private async Task WhenLossIsAsync(string name, string kind, bool isReported) => await connect.WhenStatusAsync(
        name, status => status.GetRawText().Contains($"data loss: {kind} of", StringComparison.Ordinal) == isReported);

    private async Task RunAndDeleteAsync(string name, int endOffset)
    {
        await StartAsync(name);
        await connect.WhenCommittedAsync(name, endOffset);
        await connect.DoAsync("PUT", $"/connectors/{name}/stop");
        await connect.DoAsync("DELETE", $"/connectors/{name}/offsets");
        await connect.DoAsync("DELETE", $"/connectors/{name}");
        KeepingSink.StoredOffsets[name] = KeepingSink.RecordsOf(name).Max(record => record.Origin.Offset) + 1;
    }

    private async Task RecreateAsync(string topic, int count)
    {
        await connect.Client.Admin.DeleteTopicAsync(topic);
        await connect.Client.Admin.CreateTopicAsync(topic, 1);
        await WriteAsync(topic, 0, count);
    }

    private async Task ForkAsync(string topic, int start)
    {
        var epoch = (await connect.Client.Admin.ListOffsetsAsync(topic, OffsetSpec.Latest))[0].LeaderEpoch;
        await connect.Client.Admin.AlterConfigAsync(ConfigResource.Topic(topic), "milena.forks", $"1800000000:{start}");
        await Wait.UntilAsync(
            async () => (await connect.Client.Admin.ListOffsetsAsync(topic, OffsetSpec.Latest))[0].LeaderEpoch > epoch,
            () => "the leader has a new epoch");
    }

    private Task StartAsync(string name, params (string, string)[] settings) =>
        connect.CreateAsync(name, [("connector.class", typeof(KeepingSink).FullName!), ("topics", name), .. settings]);

    private Task StartOnTopicAsync(string name, string topic) =>
        connect.CreateAsync(name, ("connector.class", typeof(KeepingSink).FullName!), ("topics", topic));

    private async Task WriteAsync(string topic, int first, int count)
    {
        foreach (var offset in Enumerable.Range(first, count))
        {
            await connect.Client.SendAsync(topic, "1", $"{offset}");
        }
    }
}
