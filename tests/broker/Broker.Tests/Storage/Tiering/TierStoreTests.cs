using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Milena.Connectors.Tests.S3;
using Milena.ObjectStorage;
using Milena.Storage;
using Milena.Support;
using Milena.Tier;

namespace Milena.Broker.Tests.Storage.Tiering;

/// <summary>The contract that tiered storage relies on, tested for both folder stores and bucket stores.</summary>
[Trait("Set", "Full")]
public sealed class TierStoreTests(ObjectServer server) : IClassFixture<ObjectServer>, IDisposable
{
    private const string Folder = "folder";
    private const string Bucket = "bucket";
    private const int MultipartObjectBytes = ObjectStorage.Bucket.PartBytes + 1000;

    private readonly string _folder = Directory.CreateTempSubdirectory("milena-tier-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [SkippableTheory]
    [InlineData(Folder)]
    [InlineData(Bucket)]
    public async Task Objects_are_read_in_pieces_listed_replaced_and_deleted(string kind)
    {
        using var store = kind == Folder ? new FolderTierStore(_folder) : (ITierStore)await OpenAsync();
        var bytes = new byte[MultipartObjectBytes];
        new Random(1).NextBytes(bytes);
        await PutAsync(store, "a/0/large", bytes);
        await PutAsync(store, "a/0/small", [1, 2, 3]);
        await PutAsync(store, "a/1/other", [1]);
        await PutAsync(store, "ab/0/other", []);
        await PutAsync(store, "a/0/small", [4, 5]);

        var piece = new byte[3000];
        Assert.Equal(3000, await store.ReadAsync("a/0/large", ObjectStorage.Bucket.PartBytes - 2000, piece, default));
        Assert.Equal(bytes[^3000..], piece);
        Assert.Equal(2, await store.ReadAsync("a/0/small", 0, piece, default));
        Assert.Equal(new byte[] { 4, 5 }, piece[..2]);
        Assert.Equal(0, await store.ReadAsync("a/0/small", 2, piece, default));
        await Assert.ThrowsAsync<FileNotFoundException>(() => store.ReadAsync("a/2/missing", 0, piece, default));

        var listed = (await store.ListAsync("a/", default)).OrderBy(stored => stored.Name, StringComparer.Ordinal);
        Assert.Equal(
            [("a/0/large", MultipartObjectBytes), ("a/0/small", 2L), ("a/1/other", 1L)],
            listed.Select(stored => (stored.Name, stored.Size)));
        await store.DeleteAsync("a/0/small", default);
        await store.DeleteAsync("a/0/small", default);
        await store.DeleteAsync("a/2/missing", default);
        Assert.Equal(["a/0/large"], (await store.ListAsync("a/0/", default)).Select(storedObject => storedObject.Name));
        Assert.Empty(await store.ListAsync("b/", default));
    }

    [SkippableFact]
    public async Task A_failed_multipart_upload_leaves_no_parts()
    {
        using var bucket = await server.CreateBucketAsync();
        await using var proxy = await Connectors.Tests.S3.FaultyStore.StartAsync(bucket.Url);
        proxy.Fault = (_, path) =>
            path.Contains("partNumber=2", StringComparison.Ordinal) ? (500, "InternalError") : null;
        using var store = CreateStore(bucket.Name, proxy.Url);
        await Assert.ThrowsAsync<StoreException>(() => PutAsync(store, "a/large", new byte[MultipartObjectBytes]));
        Assert.Contains(proxy.Requests, request => request.Contains("partNumber=1", StringComparison.Ordinal));
        Assert.Empty(proxy.Unfinished);
        Assert.Empty(await bucket.KeysAsync());
    }

    [Fact]
    public Task A_missing_folder_is_logged_once()
    {
        var movedFolder = _folder + ".away";
        return AssertOutageIsLoggedOnceAsync(
            new FolderTierStore(_folder),
            () => Directory.Move(_folder, movedFolder),
            () => Directory.Move(movedFolder, _folder));
    }

    [SkippableTheory]
    [InlineData("refuses")]
    [InlineData("lists alone")]
    [InlineData("is silent")]
    public async Task An_unusable_bucket_is_logged_once(string failure)
    {
        using var bucket = await server.CreateBucketAsync();
        await using var proxy = await Connectors.Tests.S3.FaultyStore.StartAsync(bucket.Url);
        var gate = new TaskCompletionSource();
        await AssertOutageIsLoggedOnceAsync(
            CreateStore(bucket.Name, proxy.Url),
            () =>
            {
                proxy.Gate = failure == "is silent" ? gate.Task : proxy.Gate;
                proxy.Fault = (_, path) =>
                {
                    var isAllowedListing =
                        failure == "lists alone" && path.Contains("list-type", StringComparison.Ordinal);
                    return failure == "is silent" || isAllowedListing ? null : (503, "SlowDown");
                };
            },
            () =>
            {
                proxy.Fault = (_, _) => null;
                gate.SetResult();
            },
            isUnreachable: failure != "lists alone");
    }

    /// <summary>
    /// Breaks the store, reads from it concurrently as many partitions would, then repairs it and waits for recovery.
    /// </summary>
    private static async Task AssertOutageIsLoggedOnceAsync(
        ITierStore store, Action breakStore, Action repair, bool isUnreachable = true)
    {
        var log = new Lines();
        // If the store must not count as unreachable, use a timeout that even a busy machine does not hit.
        using var watched = new WatchedTierStore(
            store, () => { }, isUnreachable ? TimeSpan.FromSeconds(1) : Wait.Timeout, TimeProvider.System, log);
        await PutAsync(store, "a/0", [1]);
        breakStore();
        await Task.WhenAll(
            Enumerable.Range(0, 20)
                .Select(
                    _ => Assert.ThrowsAsync<TierStoreException>(
                        () => watched.ReadAsync("a/0", 0, new byte[1], default))));
        await Record.ExceptionAsync(() => watched.CheckAsync(default));
        Assert.NotNull(watched.Failure);
        Assert.Equal(isUnreachable, watched.IsUnreachable);
        Assert.Contains("cannot be used", Assert.Single(log.All), StringComparison.Ordinal);
        repair();
        await Wait.UntilAsync(async () =>
        {
            try
            {
                await watched.ReadAsync("a/0", 0, new byte[1], default);
                await watched.CheckAsync(default);
            }
            catch (TierStoreException)
            {
                // A busy machine can exceed the one-second timeout. Try again.
            }

            return watched.Failure is null;
        }, () => $"{watched.Failure}");
        Assert.Contains("can be used again", log.All.Last(), StringComparison.Ordinal);
    }

    private static Task PutAsync(ITierStore store, string name, byte[] bytes) =>
        store.PutAsync(name, new MemoryStream(bytes), default);

    private static BucketTierStore CreateStore(string bucket, string url) => new(new S3Bucket(
        new S3Settings
        {
            Bucket = bucket,
            Prefix = "some/where/",
            Url = url,
            Region = "us-west-2",
            KeyId = ObjectServer.Key,
            Secret = ObjectServer.Key,
            Retries = 0,
            PageSize = 2,
        },
        new S3SettingNames("", "", "", "")));

    private async Task<BucketTierStore> OpenAsync()
    {
        using var bucket = await server.CreateBucketAsync();
        return CreateStore(bucket.Name, bucket.Url);
    }

    private sealed class Lines : ILogger
    {
        public ConcurrentQueue<string> All { get; } = [];

        public bool IsEnabled(LogLevel logLevel) => true;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter) => All.Enqueue(formatter(state, exception));
    }
}
