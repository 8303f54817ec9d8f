using System.Text;
using Milena.Client;
using Milena.Commands;
using Milena.Connectors.Tests.Http;
using Milena.Connectors.Tests.S3;
using Milena.ObjectStorage;
using Milena.Testing;

namespace Milena.Operations.Tests.Cli;

[Trait("Set", "Full")]
public sealed class BucketBackupTests : CommandTest, IClassFixture<MilenaFixture>, IClassFixture<ObjectServer>
{
    private readonly ObjectServer _server;

    public BucketBackupTests(MilenaFixture milena, ObjectServer server)
        : base(milena)
    {
        _server = server;
        // The command reads its credentials from the standard AWS variables.
        Environment.SetEnvironmentVariable("AWS_ACCESS_KEY_ID", ObjectServer.Key);
        Environment.SetEnvironmentVariable("AWS_SECRET_ACCESS_KEY", ObjectServer.Key);
    }

    [SkippableFact]
    public async Task An_incremental_backup_to_S3_is_fully_restored()
    {
        using var bucket = await _server.CreateBucketAsync();
        await using var store = await FaultyStore.StartAsync(bucket.Url);
        var topic = NewName("large");
        var address = $"s3://{bucket.Name}/some/where";
        await Client.Admin.CreateTopicAsync(topic, partitions: 1);
        // Write enough incompressible data to need a multipart upload.
        var value = new byte[900_000];
        for (var i = 0; i < 7; i++)
        {
            new Random(i).NextBytes(value);
            await Client.SendAsync(topic, "key", value);
        }

        Assert.Equal(
            $"Copied 7 new records of 1 topic to {address}.\n",
            (await BackUpAsync(topic, address, store.Url)).Succeeded());
        Assert.Contains(store.Requests, request => request.Contains("partNumber=2", StringComparison.Ordinal));
        await Client.SendAsync(topic, "key", "late");
        Assert.Equal(
            $"Copied 1 new record of 1 topic to {address}.\n",
            (await BackUpAsync(topic, $"{address}/", store.Url)).Succeeded());
        var records = await ReadAsync();
        await Client.Admin.DeleteTopicAsync(topic);
        Assert.Equal(
            "Restored 8 records of 1 topic, and the offsets of 0 groups.\n",
            (await RunAsync("restore", address, "--endpoint-url", store.Url)).Succeeded());
        Assert.Equal(records, await ReadAsync());

        async Task<byte[]> ReadAsync() =>
            (await RunAsync("consume", topic, "--from", "earliest", "--values-only")).Bytes;
    }

    [SkippableFact]
    public async Task A_run_that_fails_leaves_the_backup_as_it_was()
    {
        using var bucket = await _server.CreateBucketAsync();
        await using var store = await FaultyStore.StartAsync(bucket.Url);
        var topic = NewName("orders");
        var address = $"s3://{bucket.Name}";
        await Client.Admin.CreateTopicAsync(topic, partitions: 1);
        await Client.SendAsync(topic, "key", "first");
        (await BackUpAsync(topic, address, store.Url)).Succeeded();
        await Client.SendAsync(topic, "key", "second");
        foreach (var rejected in new[] { ".log", "manifest.json" })
        {
            store.Fault = (method, path) =>
                method == "PUT" && path.Contains(rejected, StringComparison.Ordinal) ? (403, "AccessDenied") : null;
            var run = await BackUpAsync(topic, address, store.Url);
            Assert.Equal(ExitCodes.Failure, run.ExitCode);
            Assert.Contains("responds with 403 AccessDenied", run.Errors, StringComparison.Ordinal);
            Assert.Equal(
                "The backup is complete: 1 record of 1 topic can be restored.\n", (await CheckAsync()).Output);
        }

        // Another run writes a manifest while this one copies.
        using var other = new S3Bucket(
            new S3Settings { Bucket = bucket.Name, Prefix = "", Url = bucket.Url, Region = "us-west-2" },
            new S3SettingNames("", "", "", ""));
        var manifest = Encoding.UTF8.GetString((await other.FindAsync("manifest.json", default))!.Bytes);
        var writing = Task.CompletedTask;
        store.Fault = (method, path) =>
        {
            if (method == "PUT" && path.Contains(".log", StringComparison.Ordinal))
            {
                store.Gate = writing = other.PutAsync(
                    "manifest.json", new MemoryStream(Encoding.UTF8.GetBytes($"{manifest}\n")), default);
            }

            return null;
        };
        Assert.StartsWith(
            $"milena: Another backup has written to {address} meanwhile.",
            (await BackUpAsync(topic, address, store.Url)).Errors,
            StringComparison.Ordinal);
        await writing;

        store.Fault = (_, _) => null;
        (await BackUpAsync(topic, address, store.Url)).Succeeded();
        Assert.Equal(
            "The backup is complete: 2 records of 1 topic can be restored.\n", (await CheckAsync()).Output);
        var keys = await bucket.KeysAsync();
        // Nothing is left of the runs that have failed.
        Assert.Equal(3, keys.Count);
        store.Fault = (_, path) => path.Contains(keys[^1], StringComparison.Ordinal) ? (404, "NoSuchKey") : null;
        Assert.StartsWith(
            $"milena: {address}/{keys[^1]} is missing", (await CheckAsync()).Errors, StringComparison.Ordinal);

        Task<Run> CheckAsync() => RunAsync("restore", address, "--endpoint-url", store.Url, "--append", "--dry-run");
    }

    [Fact]
    public async Task A_backup_to_Google_Cloud_Storage_is_restored()
    {
        await using var google = await TestService.StartAsync(new GcsMock().RespondAsync);
        var topic = NewName("orders");
        var address = $"gs://{GcsMock.Bucket}/shop";
        var key = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(key, GcsMock.KeyJson);
            Environment.SetEnvironmentVariable("GOOGLE_APPLICATION_CREDENTIALS", key);
            await Client.Admin.CreateTopicAsync(topic, partitions: 1);
            await Client.SendAsync(topic, "key", "first");
            Assert.Equal(
                $"Copied 1 new record of 1 topic to {address}.\n",
                (await BackUpAsync(topic, address, $"{google.Address}")).Succeeded());
            await Client.Admin.DeleteTopicAsync(topic);
            Assert.Equal(
                "Restored 1 record of 1 topic, and the offsets of 0 groups.\n",
                (await RunAsync("restore", address, "--endpoint-url", $"{google.Address}")).Succeeded());
        }
        finally
        {
            File.Delete(key);
        }
    }

    [Fact]
    public async Task An_address_with_a_SAS_signature_is_rejected_without_echoing_it()
    {
        var run = await RunAsync("backup", "az://container/shop?sv=1&sig=hunter2");
        Assert.Equal(
            "milena: The address of a bucket takes no credentials: set AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN.\n",
            run.Errors);
    }

    [Theory]
    [InlineData("s3:/bucket/prefix")]
    [InlineData("s3://")]
    [InlineData("gs:/bucket")]
    [InlineData("ftp://bucket")]
    public async Task A_malformed_bucket_address_is_not_treated_as_a_folder(string address)
    {
        var run = await RunAsync("backup", address);
        Assert.Equal(ExitCodes.Usage, run.ExitCode);
        Assert.Equal(
            $"milena: {address} is no place for backups: they go to folders, and to buckets such as s3://bucket/prefix, az://container/prefix or "
                + $"gs://bucket/prefix. A folder of this name is ./{address}.\n",
            run.Errors);
    }

    private Task<Run> BackUpAsync(string topic, string address, string url) =>
        RunAsync("backup", address, "--endpoint-url", url, "--topics", topic);
}
