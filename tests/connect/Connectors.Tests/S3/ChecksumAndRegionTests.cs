using System.Security.Cryptography;
using System.Text;
using Milena.Connect.Api;
using Milena.Connectors.S3;
using Milena.Connectors.Tests.Http;
using Milena.ObjectStorage;

namespace Milena.Connectors.Tests.S3;

/// <summary>Uses mock stores to verify checksums and the signing region, which s3rver doesn't check.</summary>
[Trait("Set", "Full")]
public sealed class ChecksumAndRegionTests
{
    [Theory]
    [InlineData(10, 1)]
    [InlineData(6 << 20, 2)]
    public async Task A_bucket_with_Object_Lock_gets_the_MD5_of_each_object_and_part(int length, int requests)
    {
        await using var store = await TestService.StartAsync(request =>
        {
            if (request.Headers.Keys.Any(name => name.Contains("checksum", StringComparison.Ordinal)))
            {
                return Error(501, "NotImplemented");
            }

            return IsPutWithWrongMd5(request) ? Error(400, "InvalidRequest") : Success(request);
        });
        await using var sink = await StartAsync(store, ("s3.part.size", "5242880"));

        await sink.PutAsync(Records.Plain(0, ("text", new string('x', length))));

        Assert.Equal(requests, store.Requests.Count(request => request.Method == "PUT"));
        Assert.Equal(1, await sink.CommitAsync(1));
    }

    [Theory]
    [InlineData(0, new[] { 0 })]
    [InlineData(Bucket.PartBytes, new[] { Bucket.PartBytes })]
    [InlineData(Bucket.PartBytes + 1, new[] { Bucket.PartBytes, 1 })]
    public async Task Segment_and_manifest_uploads_send_an_MD5_and_detect_the_region(int length, int[] parts)
    {
        await using var store = await TestService.StartAsync(request =>
        {
            if (RegionOf(request) != "us-east-1")
            {
                return Error(400, "InvalidRegionName");
            }

            if (request.Method == "GET")
            {
                return Error(404, "NoSuchKey");
            }

            return IsPutWithWrongMd5(request) ? Error(400, "InvalidRequest") : Success(request);
        });
        var settings = new S3Settings
        {
            Bucket = "lake",
            Prefix = "",
            Url = store.Address.ToString(),
            KeyId = "id",
            Secret = "secret",
        };
        using var bucket = new S3Bucket(settings, new S3SettingNames("", "", "", ""));

        Assert.True(await bucket.TryReplaceAsync("manifest", "{}"u8.ToArray(), null, default));
        await bucket.PutAsync("segment", new MemoryStream(new byte[length]), default);

        Assert.Equal(
            [2, .. parts],
            store.Requests.Where(request => request.Method == "PUT").Select(request => request.Body.Length));
    }

    [Theory]
    [InlineData("eu-central-1", "in a header")]
    [InlineData("rack-2", "in the message")]
    [InlineData("us-east-1", "nowhere")]
    [InlineData("us-west-2", "nowhere")]
    public async Task The_region_is_detected_and_cached(string region, string named)
    {
        await using var store = await TestService.StartAsync(
            request => RegionOf(request) == region ? Success(request) : named switch
            {
                "in a header" => Error(301, "PermanentRedirect") with { Headers = [("x-amz-bucket-region", region)] },
                "in the message" => CreateWrongRegionError(region),
                _ => Error(403, "SignatureDoesNotMatch"),
            });
        await using var sink = await StartAsync(store);

        await sink.PutAsync(Records.Range(0, 3));

        Assert.Equal(3, await sink.CommitAsync(3));
        Assert.Equal(region == "us-west-2" ? 0 : 1, store.Requests.Count(request => RegionOf(request) != region));
    }

    [Fact]
    public async Task A_configured_region_disables_region_guessing()
    {
        await using var store = await TestService.StartAsync(_ => Error(403, "SignatureDoesNotMatch"));
        await using var sink = await StartAsync(store, ("s3.region", "us-west-2"));

        var error = await Assert.ThrowsAsync<ConnectException>(() => sink.PutAsync(Records.Range(0, 1)));

        Assert.Contains("aws.secret.access.key", error.Message, StringComparison.Ordinal);
        Assert.Equal(["us-west-2"], store.Requests.Select(RegionOf).Distinct());
    }

    [Fact]
    public async Task A_wrong_guess_of_the_region_does_not_hide_the_cause()
    {
        await using var store = await TestService.StartAsync(
            request => RegionOf(request) == "us-west-2" ? Error(403, "AccessDenied") : Error(400, "InvalidRegionName"));
        await using var sink = await StartAsync(store);

        var error = await Assert.ThrowsAsync<ConnectException>(() => sink.PutAsync(Records.Range(0, 1)));

        Assert.Contains("s3:PutObject", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_suggested_region_is_discarded_if_it_does_not_work()
    {
        await using var gateway = await TestService.StartAsync(request =>
        {
            if (RegionOf(request) != "us-west-2")
            {
                return Error(403, "SignatureDoesNotMatch");
            }

            if (request.Method == "GET")
            {
                return Error(403, "AccessDenied") with { Headers = [("x-amz-bucket-region", "eu-central-1")] };
            }

            return Success(request);
        });
        await using var sink = await StartAsync(gateway);

        await sink.PutAsync(Records.Range(0, 1));

        Assert.Equal(1, await sink.CommitAsync(1));
    }

    [Fact]
    public async Task Endless_region_redirects_fail_the_task()
    {
        var results = 0;
        await using var store = await TestService.StartAsync(_ => CreateWrongRegionError($"r{++results}"));
        await using var sink = await StartAsync(store);

        var error = await Assert.ThrowsAsync<ConnectException>(() => sink.PutAsync(Records.Range(0, 1)));

        Assert.Contains("s3.region", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Anonymous_requests_have_no_signature()
    {
        await using var store = await TestService.StartAsync(Success);
        await using var sink = await StartAsync(
            store, ("aws.access.key.id", ""), ("aws.secret.access.key", ""),
            ("s3.credentials.provider.class", "software.amazon.awssdk.auth.credentials.AnonymousCredentialsProvider"));

        await sink.PutAsync(Records.Range(0, 1));

        Assert.Contains(store.Requests, request => request.Method == "PUT");
        Assert.DoesNotContain(store.Requests, request => request.Headers.ContainsKey("Authorization"));
    }

    [Fact]
    public async Task The_SSE_customer_key_is_sent_when_an_upload_starts_and_with_each_part()
    {
        var key = Convert.ToBase64String(new byte[32]);
        await using var store = await TestService.StartAsync(Success);
        await using var sink = await StartAsync(
            store,
            ("s3.part.size", "5242880"),
            ("s3.ssea.name", "AES256"),
            ("s3.sse.customer.key", key),
            ("s3.acl.canned", "private"));

        await sink.PutAsync(Records.Plain(0, ("text", new string('x', 6 << 20))));

        var keyed = store.Requests.Where(
            request => request.Headers.GetValueOrDefault("x-amz-server-side-encryption-customer-key") == key).ToList();
        Assert.Equal(["POST", "PUT", "PUT"], keyed.Select(request => request.Method));
        Assert.Equal("private", keyed[0].Headers["x-amz-acl"]);
        Assert.DoesNotContain("x-amz-server-side-encryption", keyed[0].Headers.Keys);
    }

    private static Task<TestSink> StartAsync(TestService store, params (string Name, string Value)[] settings)
    {
        var all = new Dictionary<string, string?>
        {
            ["s3.bucket.name"] = "lake",
            ["store.url"] = store.Address.ToString(),
            ["aws.access.key.id"] = "id",
            ["aws.secret.access.key"] = "secret",
            ["flush.size"] = "1",
            ["s3.part.retries"] = "0",
        };
        Array.ForEach(settings, setting => all[setting.Name] = setting.Value);
        return TestSink.StartUncheckedAsync(new S3SinkConnector().Config.Parse(all));
    }

    private static bool IsPutWithWrongMd5(TestRequest request) =>
        request.Method == "PUT" && request.Headers.GetValueOrDefault("Content-MD5") != Md5Of(request.Body);

    private static string Md5Of(string body) => Convert.ToBase64String(MD5.HashData(Encoding.UTF8.GetBytes(body)));

    /// <summary>The signature has <c>Credential=id/date/region/s3/aws4_request</c>.</summary>
    private static string RegionOf(TestRequest request) => request.Headers["Authorization"].Split('/')[2];

    private static TestResponse CreateWrongRegionError(string region) =>
        Error(
            400,
            "AuthorizationHeaderMalformed",
            $"The authorization header is malformed; the region is wrong; expecting '{region}'.");

    private static TestResponse Error(int status, string code, string message = "As the test wants it.") =>
        new($"<Error><Code>{code}</Code><Message>{message}</Message></Error>", status, "application/xml");

    private static TestResponse Success(TestRequest request) => new(
        request.Method switch
        {
            "GET" => "<ListMultipartUploadsResult></ListMultipartUploadsResult>",
            "POST" when request.Query("uploadId") is null =>
                "<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>",
            "POST" => "<CompleteMultipartUploadResult></CompleteMultipartUploadResult>",
            _ => "",
        },
        200,
        "application/xml",
        ("ETag", $"\"{Convert.ToHexStringLower(Convert.FromBase64String(Md5Of(request.Body)))}\""));
}
