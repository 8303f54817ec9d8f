using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Milena.Support;
using Milena.Testing;

namespace Milena.Client.Tests.Plans;

/// <summary>Plans run alone, because the threads of other tests would keep the virtual clock from advancing.</summary>
[CollectionDefinition(PlanRun.Collection, DisableParallelization = true)]
public sealed class PlansRunAlone;

/// <summary>A broker on a virtual clock, on which one application goes through one plan.</summary>
internal sealed class PlanRun : IAsyncDisposable
{
    public const string Collection = "consumption plans";
    public const string Topic = "jobs";
    public const string Group = "workers";

    /// <summary>Longer than a lock, a session and a transaction, whose ends bring records back.</summary>
    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(70);
    private static readonly TimeSpan LastMemberTime = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MaxTimeWithoutProgress = TimeSpan.FromMinutes(20);

    private readonly Dictionary<int, MemberSupervisor> _members = [];

    private PlanRun(Plan plan, VirtualClock clock, MilenaTestBroker broker)
    {
        Plan = plan;
        Clock = clock;
        Broker = broker;
        Ledger = new Ledger(plan, clock);
        Client = CreateClient("plan", CancellationToken.None);
    }

    public Plan Plan { get; }

    public VirtualClock Clock { get; }

    public MilenaTestBroker Broker { get; }

    public Ledger Ledger { get; }

    /// <summary>A client for preparations, and for reading results.</summary>
    public MilenaClient Client { get; }

    public static async Task<PlanRun> StartAsync(
        Plan plan, Dictionary<string, string>? topicSettings = null, Dictionary<string, string>? brokerSettings = null)
    {
        var settings = new Dictionary<string, string>(brokerSettings ?? []);
        settings.TryAdd("transaction.state.log.num.partitions", "1");
        settings.TryAdd("share.coordinator.state.topic.num.partitions", "1");
        var clock = new VirtualClock();
        try
        {
            using var hold = clock.Hold();
            var options = new TestBrokerOptions
            {
                RecordTime = clock,
                Settings = settings,
                Topics = [new TestTopic(Topic, plan.Partitions) { Settings = topicSettings ?? [] }],
            };
            return new PlanRun(plan, clock, await MilenaTestBroker.StartAsync(options, Wait.Token()));
        }
        catch
        {
            clock.Dispose();
            throw;
        }
    }

    /// <summary>Runs the plan until all jobs have finished and no more come back.</summary>
    /// <param name="application">Consumes until <see cref="Member.Stopping"/> is cancelled.</param>
    public Task<Ledger> ExecuteAsync(Func<Member, Task> application) => Task.Run(async () =>
    {
        var start = Clock.Elapsed;
        await Task.WhenAll(WriteJobsAsync(start), ChangeMembersAsync(start, application));
        await RunUntilAsync(() => Ledger.UnfinishedJobs == 0 && Ledger.IdleTime >= QuietTime);
        await StopMembersAsync();

        // A new member gets whatever the others have handled but not committed.
        var last = _members.Keys.Max() + 1;
        _members.Add(last, new MemberSupervisor(last, this, application));
        await Clock.SleepAsync(LastMemberTime);
        await StopMembersAsync();
        return Ledger;
    });

    public MilenaClient CreateClient(string name, CancellationToken killed) => MilenaClient.Connect(
        new PlanTransport(Broker.CreateTransport(), Clock, killed),
        Broker.BootstrapServers,
        new ClientOptions
        {
            ClientId = name,
            Time = Clock,
            Logs = new TestLogs(line => Ledger.AddNote($"{name}: {line.Split('\n')[0]}"), LogLevel.Warning, 0),
        });

    public async ValueTask DisposeAsync()
    {
        using var clock = Clock;
        await using var broker = Broker;
        await using var client = Client;
        foreach (var member in _members.Values)
        {
            await member.KillAsync();

            // Members still run only after a failure, which their errors must not hide.
            await member.Completion.WaitAsync(Wait.Timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            member.Dispose();
        }
    }

    private static async Task PostJobsAsync(Producer producer, IEnumerable<Job> jobs)
    {
        foreach (var job in jobs)
        {
            await producer.PostAsync(Topic, job.Key, job.CreateValue(), Serdes.For<string>(), Serdes.For<string>());
        }

        await producer.FlushAsync();
    }

    private async Task WriteJobsAsync(TimeSpan start)
    {
        await using var transactional = Client.CreateProducer(new ProducerOptions { TransactionalId = "plan" });
        foreach (var burst in Plan.Jobs.GroupBy(job => (job.WrittenAt, job.WriteMode)))
        {
            await Clock.SleepAsync(start + burst.Key.WrittenAt - Clock.Elapsed);
            using var hold = Clock.Hold();
            if (burst.Key.WriteMode == WriteMode.Plain)
            {
                await PostJobsAsync(Client.Producer, burst);
                continue;
            }

            await using var transaction = await transactional.BeginTransactionAsync();
            await PostJobsAsync(transactional, burst);
            await (burst.Key.WriteMode == WriteMode.Aborted ? transaction.AbortAsync() : transaction.CommitAsync());
        }
    }

    private async Task ChangeMembersAsync(TimeSpan start, Func<Member, Task> application)
    {
        foreach (var change in Plan.Changes)
        {
            await Clock.SleepAsync(start + change.At - Clock.Elapsed);
            Ledger.AddNote($"{change.Action} member-{change.Member}");
            switch (change.Action)
            {
                case MemberAction.Join:
                    _members.Add(change.Member, new MemberSupervisor(change.Member, this, application));
                    break;
                case MemberAction.Leave:
                    await _members[change.Member].RequestStopAsync();
                    break;
                case MemberAction.Kill:
                    await _members[change.Member].KillAsync();
                    break;
            }
        }
    }

    private async Task StopMembersAsync()
    {
        await Task.WhenAll(_members.Values.Select(member => member.RequestStopAsync()));
        await RunUntilAsync(() => _members.Values.All(member => member.Completion.IsCompletedSuccessfully));
    }

    /// <summary>Fails when a member fails, or when no job finishes for long in both virtual and real time.</summary>
    private async Task RunUntilAsync(Func<bool> isDone)
    {
        var unfinished = Ledger.UnfinishedJobs;
        var progressAt = Clock.Elapsed;
        var sinceProgress = Stopwatch.StartNew();
        while (!isDone())
        {
            await Task.Delay(CheckInterval, Clock).InTime();
            foreach (var member in _members.Values)
            {
                Assert.False(member.Completion.IsFaulted, member.Completion.Exception?.ToString());
            }

            if (Ledger.UnfinishedJobs < unfinished)
            {
                unfinished = Ledger.UnfinishedJobs;
                progressAt = Clock.Elapsed;
                sinceProgress.Restart();
            }

            if (Clock.Elapsed - progressAt > MaxTimeWithoutProgress && sinceProgress.Elapsed > Wait.Timeout)
            {
                Assert.Fail($"The plan does not finish: {Ledger}");
            }
        }
    }
}
