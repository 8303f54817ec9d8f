using Milena.Support;
using Xunit.Abstractions;

namespace Milena.Client.Tests.Plans;

[Collection(PlanRun.Collection)]
[Trait("Set", "Full")]
public sealed class ShareConsumerPlanTests(ITestOutputHelper output)
{
    private static readonly ConfigChange OrderByKey = ConfigChange.Set("share.ordering", "key");

    [Theory]
    [MemberData(nameof(Plan.Seeds), MemberType = typeof(Plan))]
    public async Task Only_the_last_jobs_of_a_killed_member_are_repeated(int seed)
    {
        var ledger = await RunAsync(Plan.Generate(seed, Hazards.All), run => run.ExecuteAsync(ConsumeAsync));

        AssertOnlyKillsRepeat(ledger);
    }

    [Theory]
    [MemberData(nameof(Plan.Seeds), MemberType = typeof(Plan))]
    public async Task An_ordered_group_keeps_the_order_of_each_key(int seed)
    {
        var ledger =
            await RunAsync(Plan.Generate(seed, Hazards.All), run => run.ExecuteAsync(ConsumeAsync), OrderByKey);

        ledger.AssertKeyOrder();
        ledger.AssertAbortedJobsUnseen();
        AssertOnlyKillsRepeat(ledger);
    }

    [SkippableTheory]
    [MemberData(nameof(Plan.Seeds), MemberType = typeof(Plan))]
    public async Task Concurrent_handlers_keep_the_order_of_each_key(int seed)
    {
        SkipUnlessNightly();
        var plan = Plan.Generate(seed, Hazards.All & ~Hazards.StuckHandler);

        var ledger = await RunAsync(plan, run => run.ExecuteAsync(ConsumeConcurrentlyAsync), OrderByKey);

        ledger.AssertKeyOrder();
        AssertOnlyKillsRepeat(ledger);
    }

    [SkippableTheory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_backlog_that_outlasts_the_lock_runs_once(bool allowsRenewals)
    {
        SkipUnlessNightly();
        var ledger = await RunAsync(
            Plan.Uniform(500, TimeSpan.FromMilliseconds(200)),
            run => run.ExecuteAsync(ConsumeAsync),
            ConfigChange.Set("share.renew.acknowledge.enable", allowsRenewals ? "true" : "false"));

        ledger.AssertNoRepeats();
    }

    // Kills are left out, because what they repeat depends on which records the victim happens to have.
    [SkippableTheory]
    [MemberData(nameof(Plan.Seeds), MemberType = typeof(Plan))]
    public async Task No_more_jobs_are_repeated_than_by_the_Java_client(int seed)
    {
        JavaMembers.SkipUnlessAvailable();
        var plan = Plan.Generate(seed, Hazards.All & ~Hazards.Kills);

        var ours = await RunAsync(plan, run => run.ExecuteAsync(ConsumeAsync));
        var java = await RunAsync(plan, run => JavaMembers.ExecuteAsync(run, JavaConsumer.Share));

        Assert.InRange(ours.Repeats, 0, java.Repeats);
    }

    private static void SkipUnlessNightly() => Skip.IfNot(TestProfile.IsNightly, "A further plan: nightly.");

    /// <summary>A kill loses only the acknowledgements of its last moment.</summary>
    private static void AssertOnlyKillsRepeat(Ledger ledger) => ledger.AssertNoRepeats(excuse: attempt =>
    {
        var lastEndedAt = ledger.Attempts.Where(other => other.Member == attempt.Member).Max(other => other.EndedAt);
        return attempt.Member.WasKilled && lastEndedAt - attempt.EndedAt <= TimeSpan.FromSeconds(5);
    });

    private static async Task ConsumeAsync(Member member)
    {
        await using var consumer = member.Client.CreateShareConsumer<string, string>([PlanRun.Topic], PlanRun.Group);
        await foreach (var record in consumer.WithCancellation(member.Stopping))
        {
            await member.HandleAsync(record.Value);
        }
    }

    private static async Task ConsumeConcurrentlyAsync(Member member)
    {
        await using var consumer = member.Client.CreateShareConsumer<string, string>(
            [PlanRun.Topic],
            PlanRun.Group,
            new ShareConsumerOptions { AcceptsByItself = false, MaxProcessingTime = TimeSpan.FromHours(1) });
        var options = new ParallelOptions { MaxDegreeOfParallelism = 4, CancellationToken = member.Stopping };
        await Parallel.ForEachAsync(consumer, options, async (record, _) =>
        {
            try
            {
                await member.HandleAsync(record.Value, CancellationToken.None);
                consumer.Acknowledge(record);
            }
            catch (JobFailedException)
            {
                consumer.Acknowledge(record, Acknowledgement.Release);
            }
        });
    }

    private async Task<Ledger> RunAsync(Plan plan, Func<PlanRun, Task<Ledger>> execute, params ConfigChange[] settings)
    {
        await using var run = await PlanRun.StartAsync(plan);
        await run.Client.Admin.AlterConfigsAsync(
            ConfigResource.Group(PlanRun.Group),
            [ConfigChange.Set("share.release.backoff.ms", "0"), .. settings]);
        var ledger = await execute(run);
        output.WriteLine(ledger.ToString());
        return ledger;
    }
}
