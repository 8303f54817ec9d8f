using Milena.Client;
using Milena.Model;
using Milena.Operations.Groups;
using Milena.Testing;

namespace Milena.Operations.Tests.Groups;

public sealed class OffsetResetTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private static readonly DateTimeOffset Noon = new(2026, 5, 1, 12, 0, 0, TimeSpan.Zero);

    private MilenaClient Client => milena.Broker.Client;

    [Fact]
    public async Task A_plan_counts_reread_and_skipped_records_and_takes_effect_only_when_applied()
    {
        await FillAsync("replayed", partitions: 2, records: 10);
        await CommitOffsetsAsync("replayers", ("replayed", 0, 9), ("replayed", 1, 2));
        var plan = await Client.PlanResetAsync("replayers", ResetTarget.At(Noon.AddMinutes(5)));
        Assert.Equal(
            [(9L, 5L, 4L, 0L), (2, 5, 0, 3)],
            plan.Steps.Select(step => (step.From!.Value, step.To, step.ReadAgain, step.PassedOver)));
        Assert.Equal((0, 4, 3), (plan.Members, plan.ReadAgain, plan.PassedOver));
        Assert.Equal([9, 2], await GetCommittedOffsetsAsync("replayers"));

        (await Client.ResetAsync(plan)).ThrowIfFailed();
        Assert.Equal([5, 5], await GetCommittedOffsetsAsync("replayers"));
    }

    [Fact]
    public async Task A_reset_keeps_the_mark_of_a_finished_replay_and_no_other_metadata()
    {
        const string Mark = "replayed from 2026-05-01T12:00:00.0000000Z";
        await FillAsync("marked", partitions: 2, records: 2);
        var offsets = new Dictionary<TopicPartition, CommittedOffset>
        {
            [new("marked", 0)] = new(1, Mark),
            [new("marked", 1)] = new(1, "of offset 1"),
        };
        (await Client.Admin.AlterGroupOffsetsAsync("markers", offsets)).ThrowIfFailed();

        (await Client.ResetAsync(await Client.PlanResetAsync("markers", ResetTarget.Latest))).ThrowIfFailed();

        var committed = await Client.Admin.ListGroupOffsetsAsync("markers");
        Assert.Equal([new(2, Mark), new(2)], offsets.Keys.Select(partition => committed[partition]));
    }

    [Fact]
    public async Task Some_partitions_are_reset_and_others_stay()
    {
        await FillAsync("partly", partitions: 3, records: 4);
        await CommitOffsetsAsync("parts", ("partly", 0, 2), ("partly", 1, 2));
        (await Client.ResetAsync(
            await Client.PlanResetAsync(
                "parts", ResetTarget.Latest, [new ResetScope("partly", [1, 2])]))).ThrowIfFailed();
        Assert.Equal([2, 4, 4], await GetCommittedOffsetsAsync("parts"));
        (await Client.ResetAsync(
            await Client.PlanResetAsync("parts", ResetTarget.Earliest, [new ResetScope("partly")]))).ThrowIfFailed();
        Assert.Equal([0, 0, 0], await GetCommittedOffsetsAsync("parts"));
    }

    [Fact]
    public async Task A_group_with_members_is_reported_in_the_plan_and_not_reset()
    {
        await FillAsync("in-use", partitions: 1, records: 3);
        await using var consumer = Client.CreateConsumer<string, string>(["in-use"], "users");
        await consumer.CommitAsync(await consumer.NextAsync());
        var plan = await Client.PlanResetAsync("users", ResetTarget.Earliest);
        Assert.Equal(1, plan.Members);
        Assert.Contains(
            "has members",
            Assert.Single((await Client.ResetAsync(plan)).Errors.Values).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_impossible_reset_is_rejected_with_the_reason()
    {
        await FillAsync("small", partitions: 1, records: 1);
        await AssertRejectedAsync("has committed no offsets", "strangers", ResetTarget.Earliest);
        await AssertRejectedAsync(
            "no partition 4: its last one is 0", "strangers", ResetTarget.Earliest, new ResetScope("small", [0, 4]));
        await AssertRejectedAsync("no offset for small-0", "strangers", ResetTarget.By(-1), new ResetScope("small"));
        await AssertRejectedAsync("missing", "strangers", ResetTarget.Earliest, new ResetScope("missing"));
    }

    [Theory]
    [InlineData(-3, 17)]
    [InlineData(3, 23)]
    [InlineData(-15, 10)]
    [InlineData(100, 30)]
    [InlineData(long.MaxValue, 30)]
    [InlineData(long.MinValue, 10)]
    public void A_shift_stays_within_the_log(long records, long expected) =>
        Assert.Equal(expected, ResetTarget.By(records).ResolveOffset(committed: 20, start: 10, end: 30, result: null));

    [Fact]
    public void Out_of_range_targets_are_clamped_to_the_log()
    {
        Assert.Equal(30, ResetTarget.To(99).ResolveOffset(committed: 20, start: 10, end: 30, result: null));
        Assert.Equal(10, ResetTarget.To(0).ResolveOffset(committed: 20, start: 10, end: 30, result: null));
        Assert.Equal(30, ResetTarget.At(Noon).ResolveOffset(committed: 20, start: 10, end: 30, result: null));
        Assert.Equal(30, ResetTarget.Current.ResolveOffset(committed: null, start: 10, end: 30, result: null));
    }

    private async Task AssertRejectedAsync(string reason, string group, ResetTarget target, params ResetScope[] scopes)
    {
        var error = await Assert.ThrowsAsync<ClientException>(
            () => Client.PlanResetAsync(group, target, scopes.Length > 0 ? scopes : null));
        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
    }

    /// <summary>One record a minute from noon on, in each partition.</summary>
    private async Task FillAsync(string topic, int partitions, int records)
    {
        await Client.Admin.CreateTopicAsync(topic, partitions);
        for (var i = 0; i < records * partitions; i++)
        {
            await Client.SendAsync(
                topic, "key", "value", partition: i % partitions, timestamp: Noon.AddMinutes(i / partitions));
        }
    }

    private async Task CommitOffsetsAsync(string group, params (string Topic, int Partition, long Offset)[] offsets) =>
        (await Client.Admin.AlterGroupOffsetsAsync(group,
            offsets.ToDictionary(
                offset => new TopicPartition(offset.Topic, offset.Partition),
                offset => offset.Offset))).ThrowIfFailed();

    private async Task<IEnumerable<long>> GetCommittedOffsetsAsync(string group) =>
        (await Client.Admin.ListGroupOffsetsAsync(group))
            .OrderBy(pair => pair.Key.Partition)
            .Select(pair => pair.Value.Offset);
}
