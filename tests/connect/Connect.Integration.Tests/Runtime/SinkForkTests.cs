using Milena.Client;
using Milena.Connect.Api;
using Milena.Connect.Integration.Tests.Runtime.Plugins;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime;

/// <summary>
/// Tests a sink that is unaware of forks. A fork, listed in the topic setting <c>milena.forks</c>, marks a log offset
/// from which offsets may have been reused for different records. The value of each test record is its log offset.
/// </summary>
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

    private async Task ForkAsync(string topic, int start)
    {
        await connect.Client.Admin.AlterConfigAsync(ConfigResource.Topic(topic), "milena.forks", $"1800000000:{start}");
        await Wait.UntilAsync(
            async () => (await connect.Client.Admin.ListOffsetsAsync(topic, OffsetSpec.Latest))[0].LeaderEpoch > 0,
            () => "the leader has a new epoch");
    }

    private Task StartAsync(string name, params (string, string)[] settings) =>
        connect.CreateAsync(name, [("connector.class", typeof(KeepingSink).FullName!), ("topics", name), .. settings]);

    private async Task WriteAsync(string topic, int first, int count)
    {
        foreach (var offset in Enumerable.Range(first, count))
        {
            await connect.Client.SendAsync(topic, "1", $"{offset}");
        }
    }
}
