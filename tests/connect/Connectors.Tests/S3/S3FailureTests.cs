using System.Net;
using System.Net.Sockets;
using Amazon.S3.Model;
using Milena.Connect.Api;
using Milena.Connectors.S3;
using Milena.Support;

namespace Milena.Connectors.Tests.S3;

[Collection(TestStores.Name)]
[Trait("Set", "Full")]
public sealed class S3FailureTests(TestStores stores)
{
    [SkippableFact]
    public async Task An_overloaded_store_is_retried_and_reported_in_the_status()
    {
        using var bucket = await stores.CreateBucketAsync();
        await using var store = await FaultyStore.StartAsync(bucket.Url);
        await using var sink =
            await TestSink.StartAsync(bucket, ("store.url", store.Url), ("flush.size", "2"), ("s3.part.retries", "0"));
        store.Fault = (method, _) => method == "PUT" ? (503, "SlowDown") : null;
        var records = Records.Range(0, 5);
        await Assert.ThrowsAsync<RetriableException>(() => sink.PutAsync(records));
        Assert.Contains("overloaded", sink.Reported["store"], StringComparison.Ordinal);
        store.Fault = (_, _) => null;
        await sink.PutAsync(records);
        Assert.Null(sink.Reported["store"]);
        Assert.Equal([0, 1, 2, 3], await bucket.NumbersAsync());
        Assert.Equal(4, await sink.CommitAsync(5));
    }

    [SkippableFact]
    public async Task A_dropped_connection_is_retriable()
    {
        using var bucket = await stores.CreateBucketAsync();
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var cancellation = new CancellationTokenSource();
        var hangingUp = HangUpAsync(listener, cancellation.Token);
        var config = TestSink.Configure(
            bucket, ("store.url", $"http://{listener.LocalEndpoint}"), ("flush.size", "1"), ("s3.part.retries", "0"));
        Assert.Empty(await new S3SinkConnector().FindProblemsAsync(config, default));
        await using (var sink = await TestSink.StartUncheckedAsync(config))
        {
            await Assert.ThrowsAsync<RetriableException>(() => sink.PutAsync(Records.Range(0, 1)));
            Assert.Contains("cannot be reached", sink.Reported["store"], StringComparison.Ordinal);
            Assert.Equal(0, await sink.CommitAsync(1));
        }

        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => hangingUp);
    }

    [SkippableFact]
    public async Task A_proxy_gets_the_requests()
    {
        using var bucket = await stores.CreateBucketAsync();
        // Requests may continue after the proxy stops, and must not reach another test's server that reuses the port.
        using var proxy = new TcpListener(IPAddress.Loopback, FreePorts.One());
        proxy.Start();
        var first = ReadFirstLineAsync(proxy);
        await using var sink = await TestSink.StartUncheckedAsync(
            TestSink.Configure(
                bucket,
                ("s3.proxy.url", $"http://{proxy.LocalEndpoint}"),
                ("flush.size", "1"),
                ("s3.part.retries", "0")));
        await Assert.ThrowsAsync<RetriableException>(() => sink.PutAsync(Records.Range(0, 1)));
        Assert.Contains($" {bucket.Url}/{bucket.Name}", await first, StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task A_slow_store_is_reported_in_the_status()
    {
        using var bucket = await stores.CreateBucketAsync();
        await using var store = await FaultyStore.StartAsync(bucket.Url);
        await using var sink = await TestSink.StartAsync(bucket, ("store.url", store.Url), ("flush.size", "1"));
        var open = new TaskCompletionSource();
        store.Gate = open.Task;
        var putting = sink.PutAsync(Records.Range(0, 1));
        sink.Clock.Advance(TimeSpan.FromSeconds(10));
        await sink.Changes.WhenAsync(() => sink.Reported.GetValueOrDefault("store") is not null);
        Assert.Contains("slow", sink.Reported["store"], StringComparison.Ordinal);
        open.SetResult();
        await putting;
        Assert.Null(sink.Reported["store"]);
    }

    [SkippableFact]
    public async Task Missing_write_permission_fails_the_task_with_the_cause()
    {
        using var bucket = await stores.CreateBucketAsync();
        await using var store = await FaultyStore.StartAsync(bucket.Url);
        store.Fault = (method, _) => method == "PUT" ? (403, "AccessDenied") : null;
        await using var sink = await TestSink.StartAsync(bucket, ("store.url", store.Url), ("flush.size", "1"));
        var error = await Assert.ThrowsAsync<ConnectException>(() => sink.PutAsync(Records.Range(0, 1)));
        Assert.Contains("s3:PutObject", error.Message, StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task A_missing_bucket_is_detected_during_validation()
    {
        using var bucket = await stores.CreateBucketAsync();
        using var other = new TestBucket(
            new Amazon.S3.AmazonS3Client(
                "none",
                "none",
                new Amazon.S3.AmazonS3Config { ServiceURL = bucket.Url, AuthenticationRegion = "us-west-2" }),
            "nowhere",
            bucket.Url);
        var config = TestSink.Configure(other, ("flush.size", "1"));
        var problem = Assert.Single(
            await new S3Kind { CheckTimeout = Wait.Timeout }.FindProblemsAsync(config, [], default));
        Assert.Equal("s3.bucket.name", problem.Name);
        await using var sink = await TestSink.StartUncheckedAsync(config);
        var error = await Assert.ThrowsAsync<ConnectException>(() => sink.PutAsync(Records.Range(0, 1)));
        Assert.Contains("does not exist", error.Message, StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task Large_objects_use_multipart_uploads_that_are_aborted_on_failure()
    {
        using var bucket = await stores.CreateBucketAsync();
        await using var store = await FaultyStore.StartAsync(bucket.Url);
        await using var sink = await TestSink.StartAsync(
            bucket,
            ("store.url", store.Url),
            ("flush.size", "12"),
            ("s3.part.size", "5242880"),
            ("s3.part.retries", "0"));
        store.Fault = (_, path) =>
            path.Contains("partNumber=2", StringComparison.Ordinal) ? (500, "InternalError") : null;
        var text = new string('x', 1024 * 1024);
        SinkRecord[] records = [.. Enumerable.Range(0, 12).Select(i => Records.Plain(i, ("text", text)))];
        await Assert.ThrowsAsync<RetriableException>(() => sink.PutAsync(records));
        Assert.Contains(store.Requests, request => request.Contains("partNumber=1", StringComparison.Ordinal));
        Assert.Empty(store.Unfinished);
        Assert.Empty(await bucket.KeysAsync());
        store.Fault = (_, _) => null;
        await sink.PutAsync(records);
        Assert.Equal(Enumerable.Range(0, 12), await bucket.NumbersAsync());
        Assert.Contains(store.Requests, request => request.Contains("partNumber=3", StringComparison.Ordinal));
        Assert.Empty(store.Unfinished);
    }

    [SkippableFact]
    public async Task A_new_task_aborts_the_unfinished_uploads_of_a_killed_task()
    {
        using var bucket = await stores.CreateBucketAsync();
        await using var store = await FaultyStore.StartAsync(bucket.Url);
        store.Unfinished["left"] = "topics/orders/partition=0/orders+0+0000000000.json";
        store.Unfinished["of-another"] = "topics/orders/partition=0/orders+0+0000000000.json.old";
        await using var sink = await TestSink.StartAsync(bucket, ("store.url", store.Url), ("flush.size", "1"));
        await sink.PutAsync(Records.Range(0, 1));
        Assert.Equal(["of-another"], store.Unfinished.Keys);
    }

    [SkippableFact]
    public async Task Tagging_and_cleanup_of_unfinished_uploads_work_on_MinIO()
    {
        Skip.IfNot(ObjectServer.IsMinio, ServerProcess.Missing("MinIO"));
        const string Key = "topics/orders/partition=0/orders+0+0000000000.json";
        using var bucket = await stores.CreateBucketAsync();
        await bucket.Client.InitiateMultipartUploadAsync(bucket.Name, Key);
        var uploads = new ListMultipartUploadsRequest { BucketName = bucket.Name, Prefix = Key };
        Assert.Single((await bucket.Client.ListMultipartUploadsAsync(uploads)).MultipartUploads);
        await using var sink = await TestSink.StartAsync(
            bucket,
            ("flush.size", "1"),
            ("s3.object.tagging", "true"),
            ("s3.object.behavior.on.tagging.error", "fail"));

        await sink.PutAsync(Records.Range(0, 1));

        Assert.Empty((await bucket.Client.ListMultipartUploadsAsync(uploads)).MultipartUploads ?? []);
        var tags = await bucket.Client.GetObjectTaggingAsync(
            new GetObjectTaggingRequest { BucketName = bucket.Name, Key = Key });
        Assert.Equal(
            ["endOffset=0", "recordCount=1", "startOffset=0"],
            tags.Tagging.Select(tag => $"{tag.Key}={tag.Value}").Order(StringComparer.Ordinal));
    }

    [SkippableTheory]
    [InlineData("aws.access.key.id")]
    [InlineData("aws.secret.access.key")]
    public async Task Wrong_credentials_end_the_task_with_the_name_of_their_setting(string setting)
    {
        Skip.IfNot(ObjectServer.IsMinio, ServerProcess.Missing("MinIO"));
        var store = await stores.CreateAsync(TestStores.Amazon);
        await using var sink = await store.StartSinkAsync(("flush.size", "1"), (setting, "wrong"));

        var error = await Assert.ThrowsAsync<ConnectException>(() => sink.PutAsync(Records.Range(0, 1)));

        Assert.Contains(setting, error.Message, StringComparison.Ordinal);
    }

    private static async Task<string?> ReadFirstLineAsync(TcpListener listener)
    {
        using var client = await listener.AcceptTcpClientAsync();
        using var reader = new StreamReader(client.GetStream());
        var line = await reader.ReadLineAsync();
        listener.Stop();
        return line;
    }

    private static async Task HangUpAsync(TcpListener listener, CancellationToken cancellation)
    {
        while (true)
        {
            (await listener.AcceptTcpClientAsync(cancellation)).Dispose();
        }
    }
}
