using Akka.Actor;
using Akka.Configuration;
using Milena.Akka.Persistence;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Tests.Mirrors.Failover;
using Milena.Support;

namespace Milena.Operations.Tests.Survival.Workloads;

/// <summary>A persistent actor for each customer. The result is the balances after a recovery.</summary>
internal class Accounts(string topic, Deployment deployment) : Workload(topic, deployment)
{
    private static readonly Dictionary<string, string> EagerCompaction = new()
    {
        [KeyIndexes.Setting] = "true",
        ["cleanup.policy"] = "compact",
        ["segment.ms"] = "100",
        ["min.cleanable.dirty.ratio"] = "0",
    };

    private ActorSystem? _actors;

    protected ActorSystem Actors => _actors ??= CreateActorSystem();

    protected override Dictionary<string, string> TopicSettings =>
        new() { [KeyIndexes.Setting] = "true", ["retention.ms"] = "-1" };

    private string Snapshots => $"{Topic}-state";

    public override Task CreateAsync() =>
        Task.WhenAll(base.CreateAsync(), CreateTopicAsync(Snapshots, EagerCompaction));

    /// <summary>The manual demands that both topics are deleted.</summary>
    public override async Task RecreateTopicAsync()
    {
        (await Site.Admin.DeleteTopicsAsync([Topic, Snapshots])).ThrowIfFailed();
        await CreateAsync();
    }

    public override Task PlaceAsync(List<Order> orders) =>
        Task.WhenAll(orders.GroupBy(order => order.Customer).Select(own => RunAccountAsync(own.Key, [.. own])));

    public override async Task<List<int>> ReadResultAsync()
    {
        var accounts = await Task.WhenAll(
            Enumerable.Range(0, Order.Customers).Select(customer => RunAccountAsync($"{customer}", [])));
        return [.. accounts.SelectMany(ids => ids)];
    }

    /// <summary>The next use connects to the active site.</summary>
    public override Task StartClientAsync() => StopClientAsync();

    public override Task StopClientAsync() =>
        Interlocked.Exchange(ref _actors, null)?.Terminate() ?? Task.CompletedTask;

    private async Task<IEnumerable<int>> RunAccountAsync(string customer, Order[] orders)
    {
        var balance = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        Actors.ActorOf(Props.Create<AccountActor>(customer, orders, balance));
        return Order.SplitTotal(customer, await balance.Task);
    }

    private ActorSystem CreateActorSystem()
    {
        var settings = ConfigurationFactory.ParseString($$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            akka.persistence.journal.milena.recovery-event-timeout = {{Wait.Timeout.TotalSeconds}}s
            akka.persistence.journal.milena.circuit-breaker.call-timeout = {{Wait.Timeout.TotalSeconds}}s
            akka.persistence.snapshot-store.milena.circuit-breaker.call-timeout = {{Wait.Timeout.TotalSeconds}}s
            milena.client.kafka-clients.bootstrap.servers = "{{Site.Address}}"
            milena.persistence {
              topic = {{Topic}}
              json-types.Charged = "{{typeof(AccountActor.Charged).AssemblyQualifiedName}}"
              json-types.Balance = "{{typeof(AccountActor.Balance).AssemblyQualifiedName}}"
            }
            """);
        return ActorSystem.Create(Topic, settings.WithFallback(MilenaPersistence.Configuration));
    }
}
