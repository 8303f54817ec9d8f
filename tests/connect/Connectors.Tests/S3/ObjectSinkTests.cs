using System.Collections.Concurrent;
using System.Xml.Linq;
using Milena.Connect.Api;
using Milena.Connectors.Tests.Http;

namespace Milena.Connectors.Tests.S3;

[Collection(TestStores.Name)]
[Trait("Set", "Full")]
public sealed class ObjectSinkTests(TestStores stores)
{
    [SkippableFact]
    public async Task An_object_is_named_after_its_first_offset_and_has_one_line_per_record()
    {
        using var bucket = await stores.CreateBucketAsync();
        await using var sink = await TestSink.StartAsync(bucket, ("flush.size", "3"));
        await sink.PutAsync(Records.Range(7, 7));
        Assert.Equal(
            [
                "topics/orders/partition=0/orders+0+0000000007.json",
                "topics/orders/partition=0/orders+0+0000000010.json",
            ],
            await bucket.KeysAsync());
        Assert.Equal(
            ["{\"id\":10}", "{\"id\":11}", "{\"id\":12}"],
            await bucket.LinesAsync("topics/orders/partition=0/orders+0+0000000010.json"));
        Assert.True(sink.WantsCommit);
        Assert.Equal(13, await sink.CommitAsync(14));
    }

    [SkippableFact]
    public async Task A_task_that_starts_again_writes_the_same_objects()
    {
        using var bucket = await stores.CreateBucketAsync();
        long committed;
        await using (var first = await TestSink.StartAsync(bucket, ("flush.size", "10")))
        {
            await first.PutAsync(Records.Range(0, 15));
            committed = await first.CommitAsync(15);
            // Write two more objects without committing their offsets.
            await first.PutAsync(Records.Range(15, 18));
        }

        await using var second = await TestSink.StartAsync(bucket, ("flush.size", "10"));
        await second.PutAsync(Records.Range(committed, 50 - (int)committed));
        Assert.Equal(50, await second.CommitAsync(50));
        Assert.Equal(Enumerable.Range(0, 50), await bucket.NumbersAsync());
    }

    [Theory]
    [InlineData(2000, false)]
    [InlineData(2200, true)]
    [InlineData(2400, false)]
    public async Task Overwriting_an_object_that_is_older_than_its_new_record_is_reported(int year, bool isReported)
    {
        var store = await stores.CreateAsync(TestStores.Google);
        await using var first = await store.StartSinkAsync(("flush.size", "1"));
        await first.PutAsync(Records.Range(0, 1));
        await using var second = await store.StartSinkAsync(("flush.size", "1"));
        second.Clock.SetUtcNow(new DateTimeOffset(2300, 1, 1, 0, 0, 0, TimeSpan.Zero));
        var produced = new DateTimeOffset(year, 1, 1, 0, 0, 0, TimeSpan.Zero);

        await second.PutAsync(Records.Of(offset: 0, Schema.String, "new", produced));

        Assert.Equal(isReported, second.Reported.ContainsKey("objects of orders"));
    }

    /// <summary>For a listing without a time, the clients of S3 and Azure return the start of 1970.</summary>
    [Theory]
    [InlineData("1970-01-01T00:00:00Z", false)]
    [InlineData("2000-01-01T00:00:00Z", true)]
    public async Task Overwriting_an_object_is_reported_only_if_its_age_is_known(string written, bool isReported)
    {
        var mock = new GcsMock();
        var store = await stores.CreateAsync(mock);
        await using var sink = await store.StartSinkAsync(("flush.size", "1"));
        mock.AfterRequest = request => request.Query("prefix") is { } prefix
            ? new TestResponse($$"""{"items":[{"name":"{{prefix}}json","size":"1","timeCreated":"{{written}}"}]}""")
            : null;

        await sink.PutAsync(Records.Plain(0));

        Assert.Equal(isReported, sink.Reported.ContainsKey("objects of orders"));
    }

    [Theory]
    [InlineData("DefaultPartitioner", "-1", true)]
    [InlineData("DefaultPartitioner", "60000", false)]
    [InlineData("DailyPartitioner", "-1", false)]
    public async Task A_record_needs_a_timestamp_only_if_its_folder_or_rotation_depends_on_it(
        string partitioner, string intervalMs, bool isStored)
    {
        var mock = new GcsMock();
        var store = await stores.CreateAsync(mock);
        await using var sink = await store.StartSinkAsync(
            ("flush.size", "1"), ("timestamp.extractor", "Record"), ("partitioner.class", partitioner),
            ("rotate.interval.ms", intervalMs));

        await sink.PutAsync(Records.Plain(0) with { Timestamp = null });

        Assert.Equal(isStored ? 1 : 0, mock.ReadObjects().Count);
        Assert.Equal(isStored ? 0 : 1, sink.Rejected.Count);
    }

    [SkippableFact]
    public async Task Uploads_include_the_configured_ACL_encryption_and_tags()
    {
        using var bucket = await stores.CreateBucketAsync();
        await using var store = await FaultyStore.StartAsync(bucket.Url);
        await using var sink = await TestSink.StartAsync(
            bucket,
            ("store.url", store.Url),
            ("flush.size", "2"),
            ("s3.acl.canned", "bucket-owner-full-control"),
            ("s3.ssea.name", "aws:kms"),
            ("s3.sse.kms.key.id", "my-key"),
            ("s3.object.tagging", "true"),
            ("s3.object.tagging.key.value.pairs", "team:sales"),
            ("s3.object.behavior.on.tagging.error", "fail"));
        await sink.PutAsync(Records.Range(3, 2));
        var headers = store.Headers.Single(
            header => header.Key.StartsWith("PUT", StringComparison.Ordinal)
                && !header.Key.EndsWith("tagging", StringComparison.Ordinal)).Value;
        Assert.Equal(
            ("bucket-owner-full-control", "aws:kms", "my-key"),
            (headers["x-amz-acl"], headers["x-amz-server-side-encryption"],
                headers["x-amz-server-side-encryption-aws-kms-key-id"]));
        var tags = XDocument.Parse(Assert.Single(store.Tags).Value)
            .Descendants()
            .Where(tag => tag.Name.LocalName == "Tag")
            .Select(tag => string.Join('=', tag.Elements().Select(part => part.Value)));
        Assert.Equal(
            ["endOffset=4", "recordCount=2", "startOffset=3", "team=sales"], tags.Order(StringComparer.Ordinal));
    }

    /// <summary>Tasks die at any moment, also between an object and its commit, and while the store fails.</summary>
    [SkippableTheory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Repeated_task_crashes_neither_lose_nor_duplicate_records(int seed)
    {
        const int Count = 600;
        using var bucket = await stores.CreateBucketAsync();
        await using var store = await FaultyStore.StartAsync(bucket.Url);
        var random = new Random(seed);
        // The store's threads draw from a queue, because a Random is not thread-safe.
        var faults = new ConcurrentQueue<bool>(Enumerable.Range(0, 10_000).Select(_ => random.Next(8) == 0));
        (string, string)[] settings =
        [
            ("store.url", store.Url),
            ("flush.size", "40"),
            ("s3.part.retries", "0"),
            ("partitioner.class", "FieldPartitioner"),
            ("partition.field.name", "city")
        ];
        for (var committed = 0L; committed < Count;)
        {
            store.Fault = (_, _) => null;
            await using var sink = await TestSink.StartAsync(bucket, settings);
            store.Fault = (method, _) =>
                method == "PUT" && faults.TryDequeue(out var fails) && fails ? (500, "InternalError") : null;
            var next = committed;
            var putsBeforeCrash = random.Next(1, 12);
            var records = Array.Empty<SinkRecord>();
            for (var i = 0; i < putsBeforeCrash && next < Count; i++)
            {
                if (records.Length == 0)
                {
                    records =
                    [
                        .. Enumerable.Range((int)next, (int)Math.Min(random.Next(1, 100), Count - next))
                            .Select(id => Records.Plain(id, ("city", $"city-{id * 7 % 5}")))
                    ];
                }

                try
                {
                    await sink.PutAsync(records);
                    next += records.Length;
                    records = [];
                }
                catch (RetriableException)
                {
                    // A worker gives the same records again, unless it dies.
                    continue;
                }

                committed = random.Next(3) == 0 ? await sink.CommitAsync(next) : committed;
            }
        }

        Assert.Equal(Enumerable.Range(0, Count), (await bucket.NumbersAsync()).Order());
    }
}
