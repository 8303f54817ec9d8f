using Akka;
using Akka.Streams;
using Akka.Streams.Dsl;
using Milena.Client.Akka;
using Milena.Support;
using Xunit.Abstractions;

namespace Milena.Client.Tests.Plans;

/// <summary>The two streams of the guide.</summary>
[Collection(PlanRun.Collection)]
[Trait("Set", "Full")]
public sealed class AkkaStreamPlanTests(ITestOutputHelper output)
{
    private const string Results = "results";

    /// <summary>How long a finished job may be on its way to a commit, with timers that fire some steps late.</summary>
    private static readonly TimeSpan CommitDelay = TimeSpan.FromSeconds(5);

    /// <summary>When streams have failed, which abandons their other jobs in flight.</summary>
    private readonly Recorded<(Member Member, TimeSpan At)> _failures = [];

    [Theory]
    [MemberData(nameof(Plan.Seeds), MemberType = typeof(Plan))]
    public async Task A_committable_stream_repeats_only_the_jobs_of_a_failed_or_killed_member(int seed)
    {
        await using var run = await PlanRun.StartAsync(Plan.Generate(seed, Hazards.All));

        var ledger = await ExecuteAsync(run, CreateCommittableStream);

        ledger.AssertKeyOrder();
        ledger.AssertNoRepeats(MayBeRepeated);
    }

    [Theory]
    [MemberData(nameof(Plan.Seeds), MemberType = typeof(Plan))]
    public async Task A_transactional_stream_writes_the_result_of_each_committed_job_once_and_in_order(int seed)
    {
        await using var run = await PlanRun.StartAsync(Plan.Generate(seed, Hazards.All));

        var ledger = await ExecuteAsync(run, CreateTransactionalStream);

        var expected = run.Plan.Jobs.Where(job => !job.IsAborted);
        Assert.Equal(SortIdsByKey(expected), SortIdsByKey(await ReadResultsAsync(run)));
        ledger.AssertAbortedJobsUnseen();
        ledger.AssertKeyOrder();
        ledger.AssertNoRepeats(MayBeRepeated);
    }

    [Fact]
    public async Task A_drain_commits_a_slow_job_although_another_member_joins()
    {
        var plan = Plan.Uniform(count: 1, TimeSpan.FromSeconds(70)) with
        {
            Changes =
            [
                new(TimeSpan.Zero, MemberAction.Join, 0),
                new(TimeSpan.FromSeconds(20), MemberAction.Leave, 0),
                new(TimeSpan.FromSeconds(25), MemberAction.Join, 1),
            ],
        };
        await using var run = await PlanRun.StartAsync(plan);

        var ledger = await ExecuteAsync(run, CreateCommittableStream);

        ledger.AssertNoRepeats();
    }

    [Theory]
    [InlineData(false, 20)]
    [InlineData(true, 60)]
    public async Task A_rebalance_waits_for_slow_jobs(bool isTransactional, int joinSeconds)
    {
        var plan = Plan.Uniform(count: 6, TimeSpan.FromSeconds(40)) with
        {
            Changes =
            [
                new(TimeSpan.Zero, MemberAction.Join, 0),
                new(TimeSpan.FromSeconds(joinSeconds), MemberAction.Join, 1),
                new(TimeSpan.FromSeconds(joinSeconds), MemberAction.Join, 2),
            ],
        };
        await using var run = await PlanRun.StartAsync(plan);

        var ledger = await ExecuteAsync(run, isTransactional ? CreateTransactionalStream : CreateCommittableStream);

        ledger.AssertNoRepeats();
    }

    private static List<int> SortIdsByKey(IEnumerable<Job> jobs) =>
        [.. jobs.OrderBy(job => job.Key, StringComparer.Ordinal).Select(job => job.Id)];

    private static ConsumerSettings<string, string> CreateSettings(Member member) => new(member.Client, PlanRun.Group);

    private static async Task<List<Job>> ReadResultsAsync(PlanRun run)
    {
        using var hold = run.Clock.Hold();
        await run.Client.SendAsync(Results, "end", "", Wait.Token());
        await using var reader = run.Client.CreateConsumer<string, string>(
            [Results], group: null, new ConsumerOptions { ReadCommitted = true });
        List<Job> jobs = [];
        while (await reader.NextAsync(Wait.Token()) is { Key: not "end" } record)
        {
            jobs.Add(run.Plan.Jobs[Job.ParseId(record.Value)]);
        }

        return jobs;
    }

    private static IRunnableGraph<DrainingControl<Done>> CreateCommittableStream(Member member) =>
        MilenaConsumer.CommittablePartitionedSource(CreateSettings(member), Subscriptions.Topics(PlanRun.Topic))
            .MergeMany(100, partition => partition.Records.SelectAsync(1, async message =>
            {
                await member.HandleAsync(message.Record.Value);
                return message.CommittableOffset;
            }))
            .ToMaterialized(Committer.Sink(), DrainingControl.Create);

    private static IRunnableGraph<DrainingControl<Done>> CreateTransactionalStream(Member member) =>
        MilenaConsumer.TransactionalSource(CreateSettings(member), Subscriptions.Topics(PlanRun.Topic))
            .SelectAsync(1, async message =>
            {
                await member.HandleAsync(message.Record.Value);
                var result = new ProducerRecord<string, string>(Results, message.Record.Key, message.Record.Value);
                return ProducerMessage.Single(result, message.PartitionOffset);
            })
            .ToMaterialized(
                MilenaProducer.TransactionalSink(new ProducerSettings<string, string>(member.Client)),
                DrainingControl.Create);

    private bool MayBeRepeated(Attempt attempt)
    {
        var wasInFlight = _failures
            .Where(failure => failure.Member == attempt.Member)
            .Any(failure =>
                attempt.StartedAt <= failure.At && failure.At <= attempt.EndedAt + CommitDelay);
        return wasInFlight || attempt.IsStuck || attempt.Member.WasKilled;
    }

    private async Task<Ledger> ExecuteAsync(
        PlanRun run, Func<Member, IRunnableGraph<DrainingControl<Done>>> createStream)
    {
        using var system = VirtualScheduler.CreateActorSystem(run.Clock);
        var ledger = await run.ExecuteAsync(async member =>
        {
            var stream = createStream(member).Run(system.Materializer());
            await Task.WhenAny(stream.StreamCompletion, Task.Delay(Timeout.Infinite, member.Stopping));
            try
            {
                await stream.DrainAndShutdownAsync();
            }
            catch (Exception e) when (e.GetBaseException() is JobFailedException failure)
            {
                _failures.Add((member, member.Clock.Elapsed));
                throw failure;
            }
        });
        output.WriteLine(ledger.ToString());
        return ledger;
    }
}
