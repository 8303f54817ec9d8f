using System.Security.Cryptography;
using Milena.Connect.Api;
using Milena.Connectors.S3;
using Milena.Connectors.Tests.Http;
using Milena.ObjectStorage;

namespace Milena.Connectors.Tests.S3;

[Collection(TestStores.Name)]
public sealed class AzureAndGcsFailureTests(TestStores stores)
{
    private const string Secret = "c2VjcmV0";

    [Fact]
    public async Task A_GCS_upload_resumes_after_the_last_persisted_byte()
    {
        var puts = 0;
        var mock = new GcsMock
        {
            MaxKept = 2 << 20,
            AfterRequest = request =>
            {
                if (request.Method != "PUT")
                {
                    return null;
                }

                puts++;
                return puts == 1 ? GcsMock.Error(503, "Backend Error") : null;
            },
        };
        using var bucket = (await stores.CreateAsync(mock)).Open("");
        var bytes = RandomNumberGenerator.GetBytes(ObjectUpload.MinPartBytes + 1);
        await using var upload = bucket.Upload("large", ObjectUpload.MinPartBytes);
        await upload.WriteAsync(bytes);
        await upload.CompleteAsync(default);

        var found = await bucket.FindAsync("large", default);
        Assert.True(bytes.AsSpan().SequenceEqual(found!.Bytes));
    }

    [Fact]
    public async Task An_upload_that_Google_refuses_is_aborted()
    {
        var mock = new GcsMock
        {
            AfterRequest = request => request.Method == "PUT" ? GcsMock.Error(403, "Forbidden") : null,
        };
        using var bucket = (await stores.CreateAsync(mock)).Open("");
        using var content = new MemoryStream(new byte[Bucket.PartBytes + 1]);
        var error = await Assert.ThrowsAsync<StoreException>(() => bucket.PutAsync("large", content, default));
        Assert.Contains("Storage Object User", error.Message, StringComparison.Ordinal);
        Assert.Empty(mock.Uploads);
    }

    [Fact]
    public async Task A_conditional_write_whose_response_is_lost_counts_as_written()
    {
        var posts = 0;
        var mock = new GcsMock
        {
            AfterRequest = request =>
            {
                if (request.Method != "POST")
                {
                    return null;
                }

                posts++;
                return posts == 1 ? TestResponse.None : null;
            },
        };
        using var bucket = (await stores.CreateAsync(mock)).Open("");
        Assert.True(await bucket.TryReplaceAsync("head", [1], null, default));
        Assert.Equal(2, posts);
    }

    [Theory]
    [InlineData(null, "responds with 401")]
    [InlineData(Secret, "needs the key of a service account")]
    [InlineData(
        $$"""{"type": "service_account", "client_email": "a@example.invalid", "private_key": "{{Secret}}"}""",
        "needs the key")]
    public async Task Invalid_GCS_credentials_fail_the_task_without_leaking_the_secret(string? key, string expected)
    {
        var store = await stores.CreateAsync(new GcsMock());
        await using var sink = await store.StartSinkAsync(("flush.size", "1"), ("gcs.credentials.json", key));
        var error = await Assert.ThrowsAsync<ConnectException>(() => sink.PutAsync(Records.Plain(0)));
        Assert.Contains(expected, error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain(Secret, error.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(201, "", null)]
    [InlineData(503, "ServerBusy", typeof(RetriableException))]
    [InlineData(0, "", typeof(RetriableException))]
    [InlineData(403, "AuthenticationFailed", typeof(ConnectException))]
    public async Task Azure_uploads_are_signed_and_checksummed_and_errors_are_classified(
        int status, string code, Type? expected)
    {
        await using var azure = await TestService.StartAsync(_ =>
            status == 0
                ? TestResponse.None
                : new TestResponse("", status, null, ("x-ms-error-code", code), ("ETag", "\"1\"")));
        var config = AzureConfig(
            azure, ("azblob.account.key", Secret), ("azblob.retry.retries", "0"), ("flush.size", "1"));
        await using var sink = await TestSink.StartUncheckedAsync(config, new AzureKind());

        // For a timestamp in the future, the sink lists no objects before the upload.
        var record = Records.Plain(0) with { Timestamp = Records.Noon.AddDays(1) };
        Assert.Equal(expected, (await Record.ExceptionAsync(() => sink.PutAsync(record)))?.GetType());
        var put = azure.Requests.First();
        Assert.Equal(
            "/milena/default/topics/orders/partition=0/orders+0+0000000000.json", Uri.UnescapeDataString(put.Path));
        Assert.Equal(Convert.ToBase64String(MD5.HashData(put.Bytes)), put.Headers["Content-MD5"]);
        Assert.StartsWith("SharedKey milena:", put.Headers["Authorization"], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("azblob.account.key", "", "needs credentials")]
    [InlineData("azblob.account.key", "no Base64!", "is not the key")]
    [InlineData("azblob.account.name", "Mi.lena", "small letters")]
    [InlineData("azblob.container.name", "a/b", "no name of a container")]
    public async Task Invalid_Azure_settings_are_reported_before_any_request(string name, string value, string expected)
    {
        await using var azure = await TestService.StartAsync(_ => new TestResponse("", 400));
        var config = AzureConfig(azure, ("azblob.account.key", Secret), (name, value));
        var problem = Assert.Single(await new AzureBlobStorageSinkConnector().FindProblemsAsync(config, default));
        Assert.Equal(name, problem.Name);
        Assert.Contains(expected, problem.Message, StringComparison.Ordinal);
        Assert.Empty(azure.Requests);
    }

    [SkippableFact]
    public async Task Azure_accepts_a_connection_string_or_SAS_token_instead_of_the_key()
    {
        var store = await stores.CreateAsync(TestStores.Microsoft);
        var text = $"AccountName=milena;AccountKey={store.Settings["azblob.account.key"]};BlobEndpoint={store.Settings["store.url"]}";
        var signed = new Azure.Storage.Blobs.BlobContainerClient(text, store.Settings["azblob.container.name"])
            .GenerateSasUri(Azure.Storage.Sas.BlobContainerSasPermissions.All, DateTimeOffset.UtcNow.AddHours(1));
        using var first = store.Kind.Open(
            store.Configure(
                store.Sink, ("azblob.account.key", null), ("store.url", null), ("azblob.connection.string", text)));
        using var second = store.Kind.Open(
            store.Configure(store.Sink, ("azblob.account.key", null), ("azblob.sas.token", signed.Query)));

        await first.PutAsync("one", new MemoryStream([1]), default);
        Assert.Equal([1], (await second.FindAsync("one", default))!.Bytes);
        Assert.Equal(first.Where, second.Where);
    }

    private static ConfigValues AzureConfig(TestService azure, params (string Name, string Value)[] settings)
    {
        var all = new Dictionary<string, string?>
        {
            ["store.url"] = $"{azure.Address}milena",
            ["azblob.account.name"] = "milena",
        };
        Array.ForEach(settings, setting => all[setting.Name] = setting.Value);
        return new AzureBlobStorageSinkConnector().Config.Parse(all);
    }
}
