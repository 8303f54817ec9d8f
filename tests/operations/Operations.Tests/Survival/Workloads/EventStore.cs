using Milena.Client;
using Milena.Model;
using Milena.Operations.Tests.Mirrors.Failover;

namespace Milena.Operations.Tests.Survival.Workloads;

/// <summary>Appends each order to its customer's key, on the version that the last append has returned.</summary>
internal sealed class EventStore(string topic, Deployment deployment) : Workload(topic, deployment)
{
    private readonly Dictionary<string, long> _versions = [];
    private string? _logVersion;

    protected override Dictionary<string, string> TopicSettings => new() { [KeyIndexes.Setting] = "true" };

    public override async Task PlaceAsync(List<Order> orders)
    {
        await using var client = Site.Connect();
        var keys = await BindToLogAsync(client.Keys);
        foreach (var order in orders)
        {
            var held = _versions.GetValueOrDefault(order.Customer, KeyVersion.None);
            _versions[order.Customer] = await keys.AppendAsync(Topic, order.Customer, held, order.ToJson());
        }
    }

    public override async Task<List<int>> ReadResultAsync()
    {
        await using var client = Site.Connect();
        return await _versions.Keys.ToAsyncEnumerable()
            .SelectMany(customer => client.Keys.ReadAsync<string, string>(Topic, customer))
            .Select(record => Order.Parse(record.Value!).Id)
            .ToListAsync();
    }

    /// <summary>The held versions must stay valid, unless the client reports that the log has changed.</summary>
    private async Task<KeyClient> BindToLogAsync(KeyClient keys)
    {
        _logVersion ??= await keys.GetLogVersionAsync(Topic);
        try
        {
            await keys.WithLogVersion(Topic, _logVersion).ReadLatestAsync<string, string>(Topic, new Order(0).Customer);
        }
        catch (LogChangedException)
        {
            _logVersion = await keys.GetLogVersionAsync(Topic);
            foreach (var customer in _versions.Keys.ToList())
            {
                _versions[customer] = (await keys.ReadLatestAsync<string, string>(Topic, customer)).Version;
            }
        }

        return keys.WithLogVersion(Topic, _logVersion);
    }
}
