using Milena.Connect.Api;
using Milena.Connectors.S3;
using Milena.Connectors.Tests.S3;

namespace Milena.Connectors.Tests.Outages;

[Collection(TestStores.Name)]
[Trait("Set", "Full")]
public sealed class ObjectStoreOutageTests(TestStores stores)
{
    [SkippableTheory]
    [MemberData(nameof(ServiceOutageTests.Cases), MemberType = typeof(ServiceOutageTests))]
    public async Task No_valid_record_is_lost_or_duplicated(Outage outage, int seed)
    {
        using var bucket = await stores.CreateBucketAsync();
        await using var store = await FaultyStore.StartAsync(bucket.Url);
        using var link = new FaultyLink(new Uri(store.Url).Port);

        await OutageScenario.RunAsync(new Target(bucket, store, link), outage, seed);
    }

    private sealed class Target(TestBucket bucket, FaultyStore store, FaultyLink link) : SinkTarget
    {
        public override SinkConnector Connector => new S3SinkConnector();

        public override IEnumerable<(string Name, string Value)> Settings =>
        [
            ("s3.bucket.name", bucket.Name),
            ("store.url", $"http://127.0.0.1:{link.Port}"),
            ("aws.access.key.id", ObjectServer.Key),
            ("aws.secret.access.key", ObjectServer.Key),
            ("flush.size", "1"),
            ("s3.part.retries", "0"),
            ("behavior.on.null.values", "fail"),
        ];

        public override SinkRecord Record(int id, bool isBad) =>
            isBad ? base.Record(id, isBad) with { Value = null } : base.Record(id, isBad);

        public override Task<ActiveOutage> BeginAsync(Outage outage)
        {
            if (outage == Outage.Gone)
            {
                return Task.FromResult(link.Begin(outage));
            }

            store.Fault = (method, _) => method != "PUT" ? null : outage switch
            {
                Outage.ReadOnly => (403, "AccessDenied"),
                Outage.Full => (507, "XMinioStorageFull"),
                Outage.Slow => (400, "RequestTimeout"),
                _ => (400, "InvalidBucketState"),
            };
            return Task.FromResult(ActiveOutage.Until(() => store.Fault = (_, _) => null));
        }

        public override async Task<IEnumerable<int>> ReadIdsAsync(int last) => await bucket.NumbersAsync();
    }
}
