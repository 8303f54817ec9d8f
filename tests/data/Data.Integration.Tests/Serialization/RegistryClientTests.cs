using System.Collections.Concurrent;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using Microsoft.Extensions.Time.Testing;
using Milena.Data.Integration.Tests.RegistryApi;
using Milena.Schemas;
using Milena.Schemas.Serdes;
using Milena.Testing;

namespace Milena.Data.Integration.Tests.Serialization;

public sealed class RegistryClientTests(MilenaFixture milena) : IClassFixture<MilenaFixture>
{
    private const string Response = """{"schema":"\"int\""}""";

    [Fact]
    public async Task Subject_names_with_special_characters_are_escaped()
    {
        await using var server = await RegistryInTest.StartAsync(milena.Broker);
        using var registry = new SchemaRegistryClient(server.Url);
        const string subject = "a/b c%2F?#+&ü";
        var schema = new SchemaDefinition(SchemaFormat.Avro, """{"type":"record","name":"R","fields":[]}""");
        var registered = await registry.RegisterAsync(subject, schema);
        Assert.Equal((subject, "R"), (registered.Subject, registered.Schema.Name));
        Assert.Equal(
            (registered.Id, 1),
            ((await registry.FindAsync(subject, schema)).Id, (await registry.FindAsync(subject, schema)).Version));
        Assert.Equal(registered.Id, (await registry.GetVersionAsync(subject)).Id);
        Assert.Equal(
            registered.Schema.CanonicalText, (await registry.GetAsync(registered.Id, subject)).Schema.CanonicalText);
        Assert.Equal([subject], (await server.GetAsync("/subjects")).Texts);
        var unknown =
            await Assert.ThrowsAsync<RegistryException>(async () => await registry.GetVersionAsync("nothing"));
        Assert.Equal(40401, unknown.ErrorCode);
    }

    [Fact]
    public async Task Referenced_schemas_are_loaded_with_the_schema()
    {
        await using var server = await RegistryInTest.StartAsync(milena.Broker);
        using var registry = new SchemaRegistryClient(server.Url);
        await registry.RegisterAsync(
            "a", new SchemaDefinition(SchemaFormat.Avro, """{"type":"record","name":"A","fields":[]}"""));
        await registry.RegisterAsync(
            "b",
            new SchemaDefinition(
                SchemaFormat.Avro,
                """{"type":"record","name":"B","fields":[{"name":"a","type":"A"}]}""",
                new SchemaReference("A", "a", 1)));
        var registered = await registry.RegisterAsync("c", new SchemaDefinition(
            SchemaFormat.Avro,
            """{"type":"record","name":"C","fields":[{"name":"a","type":"A"},{"name":"b","type":"B"}]}""",
            new SchemaReference("A", "a", 1),
            new SchemaReference("B", "b", 1)));
        using var other = new SchemaRegistryClient(server.Url);
        Assert.Contains(
            "\"name\":\"A\"",
            (await other.GetAsync(registered.Id)).Schema.TextAs("resolved"),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Concurrent_lookups_of_one_id_share_a_request()
    {
        var requestedPaths = new ConcurrentQueue<string>();
        var response = new TaskCompletionSource<HttpResponseMessage>();
        using var handler = new Handler(request =>
        {
            requestedPaths.Enqueue(request.RequestUri!.AbsolutePath);
            return response.Task;
        });
        using var registry =
            new SchemaRegistryClient("http://registry", new SchemaRegistryOptions { Handler = handler });
        using var cancellationSource = new CancellationTokenSource();
        var cancelled = registry.GetAsync(7, cancellation: cancellationSource.Token).AsTask();
        var waiting = Enumerable.Range(0, 20).Select(_ => Task.Run(async () => await registry.GetAsync(7))).ToList();
        await cancellationSource.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        response.SetResult(Json(Response));
        Assert.All(await Task.WhenAll(waiting), schema => Assert.Equal(7, schema.Id));
        Assert.True(registry.GetAsync(7).IsCompletedSuccessfully);
        Assert.Equal(["/schemas/ids/7"], requestedPaths);
    }

    [Fact]
    public async Task The_cached_latest_version_expires_after_LatestMaxAge()
    {
        var time = new FakeTimeProvider();
        var id = 0;
        using var handler = new Handler(
            _ => Task.FromResult(Json($$"""{"subject":"s","version":1,"id":{{++id}},"schema":"\"int\""}""")));
        using var registry = new SchemaRegistryClient(
            "http://registry",
            new SchemaRegistryOptions { Handler = handler, Time = time, LatestMaxAge = TimeSpan.FromMinutes(1) });
        Assert.Equal((1, 1), ((await registry.GetVersionAsync("s")).Id, (await registry.GetVersionAsync("s")).Id));
        time.Advance(TimeSpan.FromMinutes(2));
        Assert.Equal(2, (await registry.GetVersionAsync("s")).Id);
    }

    [Fact]
    public async Task The_client_fails_over_to_the_next_url_and_keeps_using_it()
    {
        var requestedHosts = new ConcurrentQueue<string>();
        using var handler = new Handler(request =>
        {
            requestedHosts.Enqueue(request.RequestUri!.Host);
            return request.RequestUri.Host switch
            {
                "down" => throw new HttpRequestException("refused"),
                "starting" => Task.FromResult(
                    Json("""{"error_code":50003,"message":"no leader"}""", HttpStatusCode.InternalServerError)),
                _ => Task.FromResult(Json(Response)),
            };
        });
        using var registry = new SchemaRegistryClient(
            "http://down, http://starting,http://well", new SchemaRegistryOptions { Handler = handler });
        Assert.Equal((1, 2), ((await registry.GetAsync(1)).Id, (await registry.GetAsync(2)).Id));
        Assert.Equal(["down", "starting", "well", "well"], requestedHosts);
    }

    [Fact]
    public async Task Errors_name_the_cause_and_a_later_call_works()
    {
        Func<CancellationToken, Task<HttpResponseMessage>> response =
            _ => Task.FromResult(Json("<html>Welcome</html>"));
        using var handler = new Handler((_, cancellation) => response(cancellation));
        using var registry = new SchemaRegistryClient(
            "http://registry/api/",
            new SchemaRegistryOptions { Handler = handler, Retries = 1, RetryBackoff = TimeSpan.Zero });
        await AssertFailsAsync(
            "GET http://registry/api/schemas/ids/1 got a response that no schema registry gives: <html>Welcome</html>");
        response = _ => Task.FromResult(Json("{}"));
        await AssertFailsAsync("without a schema");
        response = _ => Task.FromResult(Json("""{"schema":"{\"type\":\"strong\"}"}"""));
        await AssertFailsAsync("strong", 42201);
        response = _ => Task.FromResult(Json("Bad Gateway", HttpStatusCode.BadGateway));
        await AssertFailsAsync("status 502");
        response = async cancellation =>
            await Task.Delay(Timeout.Infinite, cancellation).ContinueWith(_ => Json(Response), cancellation);
        // Only this client has a short timeout, so that the other calls do not time out on a slow machine.
        using var shortTimeout = new SchemaRegistryClient(
            "http://registry/api/",
            new SchemaRegistryOptions
            {
                Handler = handler,
                Retries = 1,
                RetryBackoff = TimeSpan.Zero,
                RequestTimeout = TimeSpan.FromMilliseconds(50)
            });
        await AssertFailsAsync("has not responded within 0.05 s", client: shortTimeout);
        response = _ => throw new HttpRequestException("Connection refused");
        await AssertFailsAsync("The schema registry http://registry/api cannot be reached: Connection refused");
        response = _ => Task.FromResult(Json(Response));
        Assert.Equal(1, (await registry.GetAsync(1)).Id);

        async Task AssertFailsAsync(string cause, int code = 0, SchemaRegistryClient? client = null)
        {
            var error = await Assert.ThrowsAsync<RegistryException>(async () => await (client ?? registry).GetAsync(1));
            Assert.Contains(cause, error.Message, StringComparison.Ordinal);
            Assert.Equal(code, error.ErrorCode);
        }
    }

    [Fact]
    public async Task Credentials_are_sent_but_never_appear_in_error_messages()
    {
        var sent = new ConcurrentQueue<AuthenticationHeaderValue?>();
        using var handler = new Handler(request =>
        {
            sent.Enqueue(request.Headers.Authorization);
            return Task.FromResult(
                Json("""{"error_code":40101,"message":"Unauthorized"}""", HttpStatusCode.Unauthorized));
        });
        foreach (var (url, options) in new (string, SchemaRegistryOptions)[]
        {
            ("http://alice:sec%3Aret@registry", new() { Handler = handler }),
            ("http://registry", new() { Handler = handler, BasicAuth = "alice:sec:ret" }),
            ("http://registry", new() { Handler = handler, BearerToken = "secret" }),
            ("http://registry", new() { Handler = handler, BearerTokens = _ => ValueTask.FromResult("secret") }),
        })
        {
            using var registry = new SchemaRegistryClient(url, options);
            var error = await Assert.ThrowsAsync<RegistryException>(async () => await registry.GetAsync(1));
            Assert.Equal("Unauthorized (error 40101, GET http://registry/schemas/ids/1)", error.Message);
        }

        var basic =
            new AuthenticationHeaderValue("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes("alice:sec:ret")));
        Assert.Equal([basic, basic, new("Bearer", "secret"), new("Bearer", "secret")], sent);
    }

    [Theory]
    [InlineData("")]
    [InlineData("localhost:8081")]
    [InlineData("http://a,ftp://b")]
    public void Unusable_urls_are_refused(string urls) =>
        Assert.Throws<FormatException>(() => new SchemaRegistryClient(urls));

    private static HttpResponseMessage Json(string text, HttpStatusCode status = HttpStatusCode.OK) =>
        new(status) { Content = new StringContent(text) };

    private sealed class Handler(Func<HttpRequestMessage, CancellationToken, Task<HttpResponseMessage>> response)
        : HttpMessageHandler
    {
        public Handler(Func<HttpRequestMessage, Task<HttpResponseMessage>> response)
            : this((request, _) => response(request))
        {
        }

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken) =>
            response(request, cancellationToken);
    }
}
