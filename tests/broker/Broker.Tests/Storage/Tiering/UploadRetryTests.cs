using Microsoft.Extensions.Logging.Abstractions;
using Milena.Storage;
using Milena.Support;
using Milena.Tier;

namespace Milena.Broker.Tests.Storage.Tiering;

public sealed class UploadRetryTests
{
    private static readonly Guid Topic = Guid.NewGuid();

    [Fact]
    public async Task An_upload_retry_by_a_former_leader_does_not_delete_objects_that_the_new_leader_relies_on()
    {
        var fixture = new LogFixture(new LogSettings
        {
            RemoteStorageEnable = true,
            SegmentBytes = 600,
            IndexIntervalBytes = 100,
            LocalRetentionMs = 50,
            RetentionMs = LogSettings.Unlimited,
            FileDeleteDelayMs = 0,
        });
        for (var i = 0; i < 10; i++)
        {
            fixture.Append(Batches.Plain(5, 10, fixture.Time.NowMs));
        }

        var store = new InterruptedStore(new FaultyStore(fixture.Random));

        // The upload completes, but the response is lost, so the first leader treats the upload as failed.
        var first = await OpenAsync(store, fixture, 0);
        store.AfterPut = name =>
            name.EndsWith(".index", StringComparison.Ordinal) ? new TimeoutException("the response is lost") : null;
        await Assert.ThrowsAsync<TimeoutException>(
            () => first.CopyNextAsync(fixture.Log, fixture.Log.LogEndOffset, CancellationToken.None));
        store.AfterPut = _ => null;

        // A second leader is elected. The first leader retries the upload, and its node stops during the retry.
        fixture.Log.AssignLeaderEpoch(1);
        var second = await OpenAsync(store, fixture, 1);
        Assert.True(second.CopiedTo > 0);
        store.BeforePut = _ => new OperationCanceledException("the node ends");
        await Record.ExceptionAsync(
            () => first.CopyNextAsync(fixture.Log, fixture.Log.LogEndOffset, CancellationToken.None));
        store.BeforePut = _ => null;

        // The second leader deletes its local segment. A third leader must still find the records in the store.
        fixture.Time.AdvanceMs(1000);
        fixture.Log.DeleteExpiredSegments(second.CopiedTo);
        Assert.Equal(second.CopiedTo, fixture.Log.LogStartOffset);
        var third = await OpenAsync(store, fixture, 2);
        Assert.Equal(0, third.StartOffset(fixture.Log.LogStartOffset));
    }

    private static Task<TieredPartition> OpenAsync(ITierStore store, LogFixture fixture, int epoch)
    {
        var cache = new TierCache(1 << 20, TimeProvider.System, NullLogger.Instance);
        return TieredPartition.OpenAsync(
            new TierContext(store, cache, fixture.Time, NullLogger.Instance), Topic, 0, epoch, fixture.Log, () => { },
            CancellationToken.None);
    }

    private sealed class InterruptedStore(ITierStore store) : ITierStore
    {
        public Func<string, Exception?> BeforePut { get; set; } = _ => null;

        public Func<string, Exception?> AfterPut { get; set; } = _ => null;

        public async Task PutAsync(string name, Stream content, CancellationToken cancellation)
        {
            if (BeforePut(name) is { } rejected)
            {
                throw rejected;
            }

            await store.PutAsync(name, content, cancellation);
            if (AfterPut(name) is { } lost)
            {
                throw lost;
            }
        }

        public Task<int> ReadAsync(
            string name, long position, Memory<byte> destination, CancellationToken cancellation) =>
            store.ReadAsync(name, position, destination, cancellation);

        public Task<IReadOnlyList<StoredObject>> ListAsync(string prefix, CancellationToken cancellation) =>
            store.ListAsync(prefix, cancellation);

        public Task DeleteAsync(string name, CancellationToken cancellation) => store.DeleteAsync(name, cancellation);

        public void Dispose() => store.Dispose();
    }
}
