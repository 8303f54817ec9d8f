using Milena.Connect.Api;

namespace Milena.Connectors.Tests.S3;

[Collection(TestStores.Name)]
[Trait("Set", "Full")]
public sealed class ObjectCompletionTests(TestStores stores)
{
    private const string ByTime = "io.confluent.connect.storage.partitioner.TimeBasedPartitioner";

    [SkippableFact]
    public async Task Scheduled_rotation_completes_objects_without_new_records()
    {
        using var bucket = await stores.CreateBucketAsync();
        await using var sink = await TestSink.StartAsync(bucket, ("rotate.schedule.interval.ms", "600000"));
        sink.Clock.Advance(TimeSpan.FromMinutes(9));
        await sink.PutAsync(Records.Range(0, 3));
        Assert.Equal(0, await sink.CommitAsync(3));
        sink.Clock.Advance(TimeSpan.FromMinutes(1));
        await sink.PutAsync();
        Assert.Equal([0, 1, 2], await bucket.NumbersAsync());
        Assert.Equal(3, await sink.CommitAsync(3));
    }

    [SkippableFact]
    public async Task Records_further_apart_than_the_interval_make_two_objects()
    {
        using var bucket = await stores.CreateBucketAsync();
        await using var sink =
            await TestSink.StartAsync(bucket, ("rotate.interval.ms", "60000"), ("flush.size", "100"));
        await sink.PutAsync(CreateRecordAt(0, 0), CreateRecordAt(1, 59), CreateRecordAt(2, 60), CreateRecordAt(3, 61));
        Assert.Equal(2, await sink.CommitAsync(4));
        Assert.Equal([0, 1], await bucket.NumbersAsync());
    }

    [SkippableFact]
    public async Task A_record_for_another_folder_completes_the_previous_object()
    {
        using var bucket = await stores.CreateBucketAsync();
        await using var sink = await TestSink.StartAsync(
            bucket, ("partitioner.class", ByTime), ("path.format", "'minute'=mm"), ("timestamp.extractor", "Record"),
            ("rotate.interval.ms", "3600000"), ("locale", "en-US"), ("partition.duration.ms", "60000"));
        await sink.PutAsync(CreateRecordAt(0, 0), CreateRecordAt(1, 59), CreateRecordAt(2, 60));
        Assert.Equal(["topics/orders/minute=00/orders+0+0000000000.json"], await bucket.KeysAsync());
        Assert.Equal(2, await sink.CommitAsync(3));
    }

    [SkippableFact]
    public async Task A_change_of_the_schema_completes_an_object()
    {
        using var bucket = await stores.CreateBucketAsync();
        await using var sink = await TestSink.StartAsync(bucket, ("flush.size", "100"));
        var wider = Schema.OfStruct("Order", [.. Records.Order.Fields, new Field("note", Schema.String.Optional())]);
        await sink.PutAsync(
            Records.WithSchema(0), Records.WithSchema(1), Records.Of(2, wider, new Struct(wider) { ["id"] = 2 }));
        Assert.Equal([0, 1], await bucket.NumbersAsync());
        Assert.Equal(2, await sink.CommitAsync(3));
    }

    [SkippableFact]
    public async Task Records_with_an_older_schema_are_projected_onto_the_newer_one()
    {
        using var bucket = await stores.CreateBucketAsync();
        await using var sink =
            await TestSink.StartAsync(bucket, ("flush.size", "3"), ("schema.compatibility", "BACKWARD"));
        var old = Schema.OfStruct("Order", new Field("id", Schema.Int32)) with { Version = 1 };
        var current = Schema.OfStruct(
            "Order", new Field("id", Schema.Int64), new Field("note", Schema.String.WithDefault("none"))) with
        {
            Version = 2,
        };
        await sink.PutAsync(
            Records.Of(0, current, new Struct(current) { ["id"] = 0L, ["note"] = "a" }),
            Records.Of(1, old, new Struct(old) { ["id"] = 1 }),
            Records.Of(2, current, new Struct(current) { ["id"] = 2L }));
        Assert.Equal(
            ["{\"id\":0,\"note\":\"a\"}", "{\"id\":1,\"note\":\"none\"}", "{\"id\":2,\"note\":\"none\"}"],
            await bucket.LinesAsync(Assert.Single(await bucket.KeysAsync())));
    }

    [SkippableFact]
    public async Task Objects_are_completed_at_the_open_file_limit()
    {
        using var bucket = await stores.CreateBucketAsync();
        await using var sink = await TestSink.StartAsync(
            bucket,
            ("flush.size", "1000"),
            ("partitioner.class", "FieldPartitioner"),
            ("partition.field.name", "id"),
            ("partitioner.max.open.files", "20"));
        await sink.PutAsync(Records.Range(0, 50));
        Assert.Equal(40, (await bucket.KeysAsync()).Count);
        Assert.Equal(40, await sink.CommitAsync(50));
    }

    [SkippableFact]
    public async Task Records_without_a_value_are_rejected_or_left_out()
    {
        using var bucket = await stores.CreateBucketAsync();
        await using (var strict = await TestSink.StartAsync(bucket, ("flush.size", "2")))
        {
            await strict.PutAsync(Records.Plain(0), Records.Of(1, null, null), Records.Plain(2));
            Assert.Contains("behavior.on.null.values", Assert.Single(strict.Rejected).Cause, StringComparison.Ordinal);
        }

        await using var lenient =
            await TestSink.StartAsync(bucket, ("flush.size", "2"), ("behavior.on.null.values", "ignore"));
        await lenient.PutAsync(Records.Plain(0), Records.Of(1, null, null), Records.Plain(2));
        Assert.Empty(lenient.Rejected);
        Assert.Equal([0, 2], await bucket.NumbersAsync());
    }

    [SkippableFact]
    public async Task Renaming_a_topic_changes_the_folder_but_not_the_file_name()
    {
        using var bucket = await stores.CreateBucketAsync();
        await using var sink = await TestSink.StartAsync(bucket, ("flush.size", "1"), ("topics.dir", ""));
        await sink.PutAsync(Records.Plain(0) with { Topic = "all" });
        Assert.Equal(["all/partition=0/orders+0+0000000000.json"], await bucket.KeysAsync());
    }

    private static SinkRecord CreateRecordAt(long offset, int second) =>
        Records.Of(offset, null, new Dictionary<object, object?> { ["id"] = offset }, Records.Noon.AddSeconds(second));
}
