using Microsoft.Extensions.Logging.Abstractions;
using Milena.ObjectStorage;
using Milena.Support;
using Milena.Tier;

namespace Milena.Broker.Tests.Storage.Tiering;

public sealed class StoreUrlTests
{
    /// <summary>
    /// If the URL already contains the bucket, the server treats a list request as a request for a missing object:
    /// http://minio:9000/bucket/bucket?list-type=2.
    /// </summary>
    [Fact]
    public async Task A_store_URL_that_includes_the_bucket_name_is_reported_as_a_failure()
    {
        // The proxy answers every request with the injected fault and forwards nothing to this address.
        await using var server = await Connectors.Tests.S3.FaultyStore.StartAsync("http://127.0.0.1");
        server.Fault = (_, _) => (404, "NoSuchKey");
        var settings = new S3Settings
        {
            Bucket = "bucket",
            Prefix = "",
            Url = $"{server.Url}/bucket",
            Region = "us-west-2",
            KeyId = "key",
            Secret = "secret",
            Retries = 0
        };
        var store = new BucketTierStore(new S3Bucket(settings, new S3SettingNames("", "", "", "")));
        using var watched =
            new WatchedTierStore(store, () => { }, Wait.Timeout, TimeProvider.System, NullLogger.Instance);
        await Assert.ThrowsAsync<TierStoreException>(() => watched.CheckAsync(default));
        Assert.NotNull(watched.Failure);
    }
}
