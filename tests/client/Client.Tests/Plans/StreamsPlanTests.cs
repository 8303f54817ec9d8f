using Milena.Streams;
using Milena.Support;
using Xunit.Abstractions;

namespace Milena.Client.Tests.Plans;

[Collection(PlanRun.Collection)]
[Trait("Set", "Full")]
public sealed class StreamsPlanTests(ITestOutputHelper output)
{
    private const string Results = "results";
    private const string DeadLetters = "dead-letters";

    [Theory]
    [MemberData(nameof(Plan.Seeds), MemberType = typeof(Plan))]
    public async Task Only_the_jobs_of_a_killed_stuck_or_failed_instance_are_repeated(int seed)
    {
        await using var run = await PlanRun.StartAsync(Plan.Generate(seed, Hazards.All));

        var ledger = await ExecuteAsync(run, new StreamsOptions());

        ledger.AssertKeyOrder();
        var failed = ledger.Attempts.Where(attempt => attempt.Outcome == Outcome.Failed)
            .Select(attempt => attempt.Member);
        ledger.AssertNoRepeats(
            excuse: attempt => attempt.Member.WasKilled || attempt.Member.WasStuck || failed.Contains(attempt.Member));
        Assert.Empty(SelectCommittedIds(run.Plan).Except(await ReadIdsAsync(run, Results)));
    }

    [SkippableTheory]
    [MemberData(nameof(Plan.Seeds), MemberType = typeof(Plan))]
    public Task Exactly_once_writes_one_result_for_each_committed_job(int seed) =>
        CheckExactlyOnceAsync(Plan.Generate(seed, Hazards.All), isAsync: false);

    [SkippableTheory]
    [MemberData(nameof(Plan.Seeds), MemberType = typeof(Plan))]
    public Task Exactly_once_writes_one_result_for_each_async_call(int seed) =>
        CheckExactlyOnceAsync(Plan.Generate(seed, Hazards.All), isAsync: true);

    [SkippableFact]
    public Task A_slow_record_that_shares_its_transaction_with_a_quick_one_is_committed()
    {
        var plan = Plan.Uniform(2, TimeSpan.Zero, keys: 1);
        Job[] jobs = [plan.Jobs[0], plan.Jobs[1] with { Duration = TimeSpan.FromSeconds(35) }];
        return CheckExactlyOnceAsync(plan with { Jobs = jobs }, isAsync: false);
    }

    [SkippableTheory]
    [InlineData(100, 4, 1)]
    [InlineData(12, 110, 8)]
    public async Task A_backlog_that_outlasts_the_poll_interval_is_processed_once(int jobs, int seconds, int partitions)
    {
        SkipUnlessNightly();
        var plan = Plan.Uniform(jobs, TimeSpan.FromSeconds(seconds)) with { Partitions = partitions };
        await using var run = await PlanRun.StartAsync(plan);

        var ledger = await ExecuteAsync(run, new StreamsOptions());

        ledger.AssertNoRepeats();
    }

    [SkippableFact]
    public async Task A_failing_record_of_the_largest_size_becomes_a_dead_letter()
    {
        SkipUnlessNightly();
        var plan = Plan.Uniform(2, TimeSpan.Zero, keys: 1);
        Job[] jobs = [plan.Jobs[0] with { IsPoison = true, ValueBytes = Plan.MaxValueBytes }, plan.Jobs[1]];
        await using var run = await PlanRun.StartAsync(plan with { Jobs = jobs });

        await ExecuteAsync(run, new() { OnUnprocessed = _ => ErrorResponse.Continue, DeadLetterTopic = DeadLetters });

        Assert.Equal([0], await ReadIdsAsync(run, DeadLetters));
        Assert.Equal([1], await ReadIdsAsync(run, Results));
    }

    private static void SkipUnlessNightly() =>
        Skip.IfNot(TestProfile.IsNightly, "each plan runs alone for seconds; PROFILE=nightly has it");

    private static IEnumerable<int> SelectCommittedIds(Plan plan) =>
        plan.Jobs.Where(job => !job.IsAborted).Select(job => job.Id);

    private static async Task<List<int>> ReadIdsAsync(PlanRun run, string topic)
    {
        var end = await run.Client.SendAsync(topic, "end", "end");
        await using var consumer =
            run.Client.CreateConsumer<string, string>([topic], null, new ConsumerOptions { ReadCommitted = true });
        return await consumer.TakeWhile(record => record.Offset < end.Offset)
            .Select(record => Job.ParseId(record.Value))
            .ToListAsync(Wait.Token());
    }

    private static async Task RunInstanceAsync(Member member, StreamsOptions options, bool isAsync)
    {
        var builder = new StreamsBuilder();
        var jobs = builder.Stream<string, string>(PlanRun.Topic);
        var handled = isAsync
            ? jobs.MapValuesAsync((value, cancellation) => member.HandleAsync(value, cancellation))
            : jobs.MapValues(value => member.HandleAsync(value).GetAwaiter().GetResult());
        handled.MapValues(job => job.CreateValue()).To(Results);
        await using var application = builder.Start(
            member.Client, PlanRun.Group, options with { Time = member.Clock, Logs = member.Client.Options.Logs });
        await application.Completion.WaitAsync(member.Stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await application.DisposeAsync();
        await application.Completion;
    }

    private async Task CheckExactlyOnceAsync(Plan plan, bool isAsync)
    {
        SkipUnlessNightly();
        await using var run = await PlanRun.StartAsync(plan);

        var ledger = await ExecuteAsync(run, new StreamsOptions { ExactlyOnce = true }, isAsync);

        ledger.AssertAbortedJobsUnseen();
        var results = await ReadIdsAsync(run, Results);
        Assert.Equal(SortByKey(SelectCommittedIds(plan)), SortByKey(results));

        IEnumerable<int> SortByKey(IEnumerable<int> ids) =>
            ids.OrderBy(id => plan.Jobs[id].Key, StringComparer.Ordinal);
    }

    private async Task<Ledger> ExecuteAsync(PlanRun run, StreamsOptions options, bool isAsync = false)
    {
        var created = await run.Client.Admin.CreateTopicsAsync([new(Results, 1), new(DeadLetters, 1)]);
        created.ThrowIfFailed();
        var ledger = await run.ExecuteAsync(member => RunInstanceAsync(member, options, isAsync));
        output.WriteLine(ledger.ToString());
        return ledger;
    }
}
