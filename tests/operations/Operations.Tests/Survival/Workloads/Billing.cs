using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Milena.Client;
using Milena.Client.EntityFrameworkCore;
using Milena.Client.Hosting;
using Milena.Operations.Tests.Mirrors.Failover;

namespace Milena.Operations.Tests.Survival.Workloads;

/// <summary>A hosted consumer with an inbox, which stores a bill for each order.</summary>
internal sealed class Billing(string topic, Deployment deployment) : Workload(topic, deployment)
{
    private IHost? _host;

    /// <summary>Whether orders come through the outbox. Otherwise the inbox knows only their positions.</summary>
    public bool HasOutbox { get; init; }

    public override async Task CreateAsync()
    {
        await base.CreateAsync();
        _host = CreateHost();
        await UseDatabaseAsync(db => db.Database.EnsureCreatedAsync());
    }

    public override Task PlaceAsync(List<Order> orders) =>
        HasOutbox ? UseDatabaseAsync(db => AddToOutboxAsync(db, orders)) : base.PlaceAsync(orders);

    public override Task<List<int>> ReadResultAsync() =>
        UseDatabaseAsync(db => db.Set<Bill>().Select(bill => bill.OrderId).ToListAsync());

    public override Task StartClientAsync()
    {
        _host?.Dispose();
        _host = CreateHost();
        return _host.StartAsync();
    }

    public override Task StopClientAsync() => _host?.StopAsync() ?? Task.CompletedTask;

    public override ValueTask DisposeAsync()
    {
        _host?.Dispose();
        return base.DisposeAsync();
    }

    private IHost CreateHost()
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        var services = builder.Services;
        services.AddDbContext<BillingDb>(options => options.UseSqlite($"Data Source={DataPath};Pooling=false"));
        services.AddMilenaClient(Site.Address);
        services.AddMilenaOutbox<BillingDb>().AddMilenaInbox<BillingDb>(group: Topic);
        services.AddMilenaConsumer<string, string>(Topic, Topic, async (record, scope, stopping) =>
        {
            var bill = new Bill(Guid.NewGuid(), Order.Parse(record.Value!).Id);
            await scope.GetRequiredService<BillingDb>().AddAsync(bill, stopping);
        });
        return builder.Build();
    }

    private async Task<int> AddToOutboxAsync(BillingDb db, List<Order> orders)
    {
        foreach (var order in orders)
        {
            await db.AddToOutboxAsync(Topic, order.Customer, order.ToJson());
        }

        return await db.SaveChangesAsync();
    }

    private async Task<T> UseDatabaseAsync<T>(Func<BillingDb, Task<T>> work)
    {
        await using var scope = _host!.Services.CreateAsyncScope();
        return await work(scope.ServiceProvider.GetRequiredService<BillingDb>());
    }

    private sealed record Bill(Guid Id, int OrderId);

    private sealed class BillingDb(DbContextOptions<BillingDb> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder.AddMilenaOutbox().AddMilenaInbox().Entity<Bill>();
    }
}
