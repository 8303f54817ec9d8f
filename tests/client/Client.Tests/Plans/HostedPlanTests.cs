using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Milena.Client.EntityFrameworkCore;
using Milena.Client.Hosting;
using Milena.Client.Tests.HostedServices.Databases;
using Milena.Support;

namespace Milena.Client.Tests.Plans;

[Collection(PlanRun.Collection)]
[Trait("Set", "Full")]
public sealed class HostedPlanTests(DatabaseFixture databases) : IClassFixture<DatabaseFixture>
{
    [Theory]
    [MemberData(nameof(Plan.Seeds), MemberType = typeof(Plan))]
    public async Task Only_the_jobs_of_a_killed_member_are_repeated(int seed)
    {
        await using var run = await PlanRun.StartAsync(Plan.Generate(seed, Hazards.All));

        var ledger = await run.ExecuteAsync(member => ConsumeAsync(member, new HostedConsumerOptions()));

        ledger.AssertKeyOrder();
        ledger.AssertAbortedJobsUnseen();
        ledger.AssertNoRepeats(excuse: attempt => attempt.Member.WasKilled);
    }

    [SkippableTheory]
    [MemberData(nameof(Plan.Seeds), MemberType = typeof(Plan))]
    public async Task Each_poison_job_passes_the_retry_topic_and_becomes_one_whole_dead_letter(int seed)
    {
        Skip.IfNot(TestProfile.IsNightly, "it is a second long plan; PROFILE=nightly has it");
        var plan = Plan.Generate(seed, (Hazards.All & ~Hazards.Kills) | Hazards.PoisonJobs);
        await using var run = await PlanRun.StartAsync(plan);
        var options = new HostedConsumerOptions
        {
            RetryTopics = [new("soon", TimeSpan.FromSeconds(5)), new("later", TimeSpan.FromSeconds(30))],
            DeadLetterTopic = "failed",
        };

        var ledger = await run.ExecuteAsync(member => ConsumeAsync(member, options));

        ledger.AssertNoRepeats();
        using var hold = run.Clock.Hold();
        var end = (await run.Client.Admin.ListOffsetsAsync("failed", OffsetSpec.Latest))[0].Offset;
        await using var reader = run.Client.CreateConsumer<string, string>(["failed"], group: null);
        var letters = await reader.Take((int)end!).Select(letter => letter.Value).ToListAsync(Wait.Token());
        Assert.Equal(
            plan.Jobs.Where(job => job.IsPoison).Select(job => job.CreateValue()), letters.OrderBy(Job.ParseId));
    }

    [Theory]
    [MemberData(nameof(Plan.Seeds), MemberType = typeof(Plan))]
    public async Task The_inbox_books_each_committed_job_once_and_in_the_order_of_its_key(int seed)
    {
        var connect = databases.Sqlite($"plan{seed}");
        var options = new DbContextOptionsBuilder<SalesDb>();
        connect(options);
        await using var database = new SalesDb(options.Options);
        await database.Database.EnsureCreatedAsync();
        using var writer = new SemaphoreSlim(1);
        var plan = Plan.Generate(seed, Hazards.All);
        await using var run = await PlanRun.StartAsync(plan);

        await run.ExecuteAsync(member => RunHostAsync(member, services => services
            .AddDbContext<SalesDb>(connect)
            .AddSingleton<IConsumerMiddleware>(new OneWriter(writer))
            .AddMilenaInbox<SalesDb>(PlanRun.Group)
            .AddMilenaConsumer<string, string>(PlanRun.Topic, PlanRun.Group, async (record, scope, stopping) =>
            {
                var sales = scope.GetRequiredService<SalesDb>();
                sales.Add(new Sale { Item = $"{Job.ParseId(record.Value)}" });
                await sales.SaveChangesAsync(stopping);
                await member.HandleAsync(record.Value, stopping);
            })));

        var jobsByItem = plan.Jobs.ToDictionary(job => $"{job.Id}");
        var booked = await database.Sales.OrderBy(sale => sale.Id).ToListAsync();
        Assert.Equal(
            plan.Jobs.Where(job => !job.IsAborted).OrderBy(job => job.Key),
            booked.Select(sale => jobsByItem[sale.Item]).OrderBy(job => job.Key));
    }

    private static Task ConsumeAsync(Member member, HostedConsumerOptions options) =>
        RunHostAsync(member, services => services.AddMilenaConsumer<string, string>(
            PlanRun.Topic,
            PlanRun.Group,
            (record, _, stopping) => member.HandleAsync(record.Value, stopping),
            options));

    private static async Task RunHostAsync(Member member, Action<IServiceCollection> configure)
    {
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        configure(builder.Services.AddSingleton(member.Client).AddSingleton<TimeProvider>(member.Clock));
        // This timeout counts real time.
        builder.Services.Configure<HostOptions>(options => options.ShutdownTimeout = Wait.Timeout);
        using var host = builder.Build();
        await host.StartAsync();
        await host.WaitForShutdownAsync(member.Stopping);
        var services = host.Services.GetServices<IHostedService>().OfType<BackgroundService>();
        await Task.WhenAll(services.Select(service => service.ExecuteTask!));
    }

    /// <summary>SQLite lets a second writer wait in real time. This queue does it in virtual time.</summary>
    private sealed class OneWriter(SemaphoreSlim writer) : IConsumerMiddleware
    {
        public async Task InvokeAsync(HandlerContext context, Func<Task> next, CancellationToken stopping)
        {
            await writer.WaitAsync(stopping);
            try
            {
                await next();
            }
            finally
            {
                writer.Release();
            }
        }
    }
}
