using Milena.Client;
using Milena.Model;
using Milena.Operations.Groups;
using Milena.Testing;

namespace Milena.Operations.Tests.Groups;

public sealed class GroupLagTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private static readonly DateTimeOffset Noon = new(2026, 5, 1, 12, 0, 0, TimeSpan.Zero);

    private MilenaClient Client => milena.Broker.Client;

    [Fact]
    public async Task Lag_includes_the_record_count_and_the_oldest_unread_timestamp()
    {
        await Client.Admin.CreateTopicAsync("waiting", partitions: 3);
        for (var minute = 0; minute < 10; minute++)
        {
            await Client.SendAsync(
                "waiting", "key", "value", partition: minute % 2, timestamp: Noon.AddMinutes(minute));
        }

        // Two groups at different places of the same partitions; the third partition is empty.
        await CommitOffsetsAsync("slow", ("waiting", 0, 1), ("waiting", 1, 5), ("waiting", 2, 0));
        await CommitOffsetsAsync("slower", ("waiting", 0, 4), ("waiting", 1, 0));
        var lags = await Client.LagOfGroupsAsync(["slow", "slower"], withTimes: true);
        Assert.Equal((4, Noon.AddMinutes(2)), (lags["slow"].Records, lags["slow"].UnreadSince));
        Assert.Equal([4, 0, 0], lags["slow"].Partitions.Select(partition => partition.Records!.Value));
        Assert.Equal((6, Noon.AddMinutes(1)), (lags["slower"].Records, lags["slower"].UnreadSince));
        Assert.Equal(TimeSpan.FromMinutes(59), lags["slower"].Age(Noon.AddHours(1)));

        var withoutTimes = await Client.LagOfGroupAsync("slow");
        Assert.Equal((4, null, null), (withoutTimes.Records, withoutTimes.UnreadSince, withoutTimes.Age(Noon)));
    }

    [Fact]
    public async Task GreatestLags_sorts_by_lag_and_omits_groups_without_lag()
    {
        await Client.Admin.CreateTopicAsync("greatest", partitions: 1);
        for (var i = 0; i < 5_000; i++)
        {
            await Client.PostAsync("greatest", "key", "value");
        }

        await Client.Producer.FlushAsync();
        await CommitOffsetsAsync("most", ("greatest", 0, 0));
        await CommitOffsetsAsync("more", ("greatest", 0, 1_000));
        await CommitOffsetsAsync("none", ("greatest", 0, 5_000));
        var greatest = await Client.GreatestLagsAsync(2);
        Assert.Equal([("most", 5_000L), ("more", 4_000L)], greatest.Select(lag => (lag.Group, lag.Records)));
        Assert.All(greatest, lag => Assert.NotNull(lag.UnreadSince));
        Assert.DoesNotContain(await Client.GreatestLagsAsync(1_000), lag => lag.Group == "none");
    }

    [Fact]
    public async Task Groups_are_searched_sorted_and_paged()
    {
        await Client.Admin.CreateTopicAsync("listed", partitions: 1);
        for (var i = 0; i < 12; i++)
        {
            await Client.SendAsync("listed", "key", "value");
            await CommitOffsetsAsync($"listed-{i:00}", ("listed", 0, i));
        }

        var byName = await Client.FindGroupsAsync(new GroupQuery { Text = "LISTED", Skip = 10, Take = 10 });
        Assert.Equal(12, byName.Total);
        Assert.Equal(
            [("listed-10", "Empty", 0, 2L), ("listed-11", "Empty", 0, 1)],
            byName.Groups.Select(
                group => (group.Group.Id, group.Group.State, group.Members!.Value, group.Lag!.Records)));
        var byLag = await Client.FindGroupsAsync(
            new GroupQuery
            {
                Text = "listed",
                Order = GroupOrder.Lag,
                IsDescending = true,
                Take = 3,
                WithTimes = true,
            });
        Assert.Equal(["listed-00", "listed-01", "listed-02"], byLag.Groups.Select(group => group.Group.Id));
        Assert.All(byLag.Groups, group => Assert.NotNull(group.Lag!.UnreadSince));
        Assert.Equal(0, (await Client.FindGroupsAsync(new GroupQuery { Text = "listed", State = "Stable" })).Total);
    }

    [Fact]
    public async Task The_lag_of_a_group_without_offsets_is_unknown()
    {
        var lag = await Client.LagOfGroupAsync("unheard-of", withTimes: true);
        Assert.Empty(lag.Partitions);
        Assert.Null(lag.KnownRecords);
        Assert.Null(lag.Age(Noon));
    }

    private async Task CommitOffsetsAsync(string group, params (string Topic, int Partition, long Offset)[] offsets) =>
        (await Client.Admin.AlterGroupOffsetsAsync(group,
            offsets.ToDictionary(
                offset => new TopicPartition(offset.Topic, offset.Partition),
                offset => offset.Offset))).ThrowIfFailed();
}
