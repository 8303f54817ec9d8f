using Microsoft.Extensions.Logging.Abstractions;
using Milena.ObjectStorage;
using Milena.Support;
using Milena.Tier;

namespace Milena.Broker.Tests.Storage.Tiering;

public sealed class StoreUrlTests
{
    /// <summary>
    /// The list is taken for an object then, which is missing: http://minio:9000/bucket/bucket?list-type=2.
    /// </summary>
    [Fact]
    public async Task Is_failure_that_is_reported()
    {
        // Responds everything by itself: nothing goes on to the address that it is given.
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
