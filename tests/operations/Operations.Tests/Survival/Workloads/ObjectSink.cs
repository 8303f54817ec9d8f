using System.Text;
using System.Text.Json.Nodes;
using Milena.Connectors.Tests.Http;
using Milena.Connectors.Tests.S3;
using Milena.Operations.Tests.Mirrors.Failover;

namespace Milena.Operations.Tests.Survival.Workloads;

/// <summary>Stores each order in an object of a mock bucket. The object's name has the record's offset.</summary>
internal sealed class ObjectSink(string topic, Deployment deployment) : ConnectorJob(topic, deployment)
{
    private readonly GcsMock _bucket = new();
    private TestService? _store;

    protected override JsonObject Settings => new()
    {
        ["connector.class"] = "GcsSinkConnector",
        ["store.url"] = $"{_store!.Address}",
        ["gcs.bucket.name"] = GcsMock.Bucket,
        ["gcs.credentials.json"] = GcsMock.KeyJson,
        ["topics"] = Topic,
        ["key.converter"] = StringConverter,
        ["flush.size"] = "1",
    };

    public override async Task CreateAsync()
    {
        _store = await TestService.StartAsync(_bucket.RespondAsync);
        await base.CreateAsync();
    }

    public override Task<List<int>> ReadResultAsync() =>
        Task.FromResult(_bucket.ReadObjects().ConvertAll(bytes => Order.Parse(Encoding.UTF8.GetString(bytes)).Id));

    public override async ValueTask DisposeAsync()
    {
        if (_store is not null)
        {
            await _store.DisposeAsync();
        }

        await base.DisposeAsync();
    }
}
