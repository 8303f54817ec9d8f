using Xunit.Abstractions;

namespace Milena.Client.Tests.Plans;

[Collection(PlanRun.Collection)]
[Trait("Set", "Full")]
public sealed class PlainConsumerPlanTests(ITestOutputHelper output)
{
    [Theory]
    [MemberData(nameof(Plan.Seeds), MemberType = typeof(Plan))]
    public async Task Only_a_stuck_job_and_the_jobs_of_a_killed_member_are_repeated(int seed)
    {
        var ledger = await RunAsync(Plan.Generate(seed, Hazards.All), run => run.ExecuteAsync(ConsumeAsync));

        ledger.AssertKeyOrder();
        ledger.AssertNoRepeats(excuse: attempt => attempt.Member.WasKilled || attempt.IsStuck);
    }

    // Kills are left out, because what they repeat depends on which partitions the victim happens to have.
    [SkippableTheory]
    [MemberData(nameof(Plan.Seeds), MemberType = typeof(Plan))]
    public async Task No_more_jobs_are_repeated_than_by_the_Java_client(int seed)
    {
        JavaMembers.SkipUnlessAvailable();
        var plan = Plan.Generate(seed, Hazards.All & ~Hazards.Kills);

        var ours = await RunAsync(plan, run => run.ExecuteAsync(ConsumeAsync));
        var java = await RunAsync(plan, run => JavaMembers.ExecuteAsync(run, JavaConsumer.Plain));

        Assert.InRange(ours.Repeats, 0, java.Repeats);
    }

    private async Task<Ledger> RunAsync(Plan plan, Func<PlanRun, Task<Ledger>> execute)
    {
        await using var run = await PlanRun.StartAsync(plan);
        var ledger = await execute(run);
        output.WriteLine(ledger.ToString());
        return ledger;
    }

    private static async Task ConsumeAsync(Member member)
    {
        var records = member.Client.ConsumeAsync<string, string>(PlanRun.Topic, PlanRun.Group, member.Stopping);
        await foreach (var record in records)
        {
            await member.HandleAsync(record.Value);
        }
    }
}
