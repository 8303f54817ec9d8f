using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using Milena.Http;
using Milena.SchemaRegistry;
using Milena.Security;
using Milena.Support;
using Milena.Testing;
using static Milena.Data.Integration.Tests.RegistryApi.RegistryInTest;

namespace Milena.Data.Integration.Tests.RegistryApi;

public sealed class ResponseCacheTests(MilenaFixture milena) : IClassFixture<MilenaFixture>, IAsyncLifetime
{
    private const string IntSchemaBody = """{"schema":"\"int\""}""";

    private readonly Access _access = new();
    private RegistryInTest _registry = null!;
    private RegistryInTest _other = null!;
    private RegistryServer _server = null!;

    public async Task InitializeAsync()
    {
        _registry = await StartAsync(milena.Broker);
        await _registry.RegisterAsync("users", "\"int\"");
        _other = await StartAsync(milena.Broker, _registry.Topic);
        _server = await RegistryServer.StartAsync(
            new IPEndPoint(IPAddress.Loopback, 0), _registry.Local, security: new() { Logins = _access });
    }

    public async Task DisposeAsync()
    {
        await _server.DisposeAsync();
        await _other.DisposeAsync();
        await _registry.DisposeAsync();
    }

    [Theory]
    [InlineData("/schemas/ids/1", null, Operation.Describe)]
    [InlineData("/subjects/users/versions/latest", null, Operation.Describe)]
    [InlineData("/subjects/users", IntSchemaBody, Operation.Describe)]
    [InlineData("/subjects/users/versions", IntSchemaBody, Operation.Write)]
    public async Task A_cached_response_still_requires_authorization(string path, string? body, Operation needed)
    {
        await AssertCacheMissThenHitAsync(path, body);
        _access.Denied = (needed, "users");
        (await SendAsync(path, body)).AssertError(HttpAccess.Forbidden);
    }

    [Fact]
    public async Task A_cached_response_needs_the_permission_for_its_references()
    {
        await _registry.RegisterAsync("part", Record("Part", "id:int"));
        var body = Body(Record("Whole", "part:Part"));
        body["references"] = JsonNode.Parse("""[{"name":"Part","subject":"part","version":1}]""");
        await _registry.PostAsync("/subjects/whole/versions", body);
        await AssertCacheMissThenHitAsync("/subjects/whole/versions", body.ToJsonString());
        _access.Denied = (Operation.Describe, "part");
        (await SendAsync("/subjects/whole/versions", body.ToJsonString())).AssertError(HttpAccess.Forbidden);
    }

    [Fact]
    public async Task A_lookup_by_id_names_only_a_subject_that_the_caller_may_describe()
    {
        await _registry.RegisterAsync("open", "\"int\"");
        foreach (var isDenied in new[] { true, false, true })
        {
            _access.Denied = isDenied ? (Operation.Describe, "users") : null;
            Assert.Equal(
                isDenied ? "open" : "users",
                (string?)(await SendAsync("/schemas/ids/1?subject=users")).Json["subject"]);
        }
    }

    [Theory]
    [InlineData("/subjects/users/versions/1", null, 404, null)]
    [InlineData("/subjects/users", IntSchemaBody, 404, null)]
    [InlineData("/subjects/users/versions", IntSchemaBody, 200, 2)]
    public async Task A_deletion_on_another_registry_invalidates_the_cached_response(
        string path, string? body, int status, int? version)
    {
        await AssertCacheMissThenHitAsync(path, body);
        await _other.DeleteAsync("/subjects/users");
        var response = await SendAsync(path, body);
        Assert.Equal((status, version), (response.Status, (int?)response.Json["version"]));
    }

    [Fact]
    public async Task An_id_is_not_served_after_its_permanent_deletion()
    {
        await AssertCacheMissThenHitAsync("/schemas/ids/1");
        await _other.DeleteAsync("/subjects/users");
        await _other.DeleteAsync("/subjects/users?permanent=true");
        await _registry.Local.CatchUpAsync();
        (await SendAsync("/schemas/ids/1")).AssertError(40403);
    }

    [Fact]
    public async Task Requests_that_differ_do_not_share_a_response()
    {
        await AssertCacheMissThenHitAsync("/subjects/users/versions", IntSchemaBody);
        Assert.Equal(
            """{"id":1}""", (await SendAsync("/subjects/users/versions", IntSchemaBody, agent: "Java/1.8")).Text);
        Assert.Equal(2, (int?)(await SendAsync("/subjects/users/versions", """{"schema":"\"long\""}""")).Json["id"]);
        await AssertCacheMissThenHitAsync("/schemas/ids/1");
        Assert.Equal(2, (int?)(await SendAsync("/schemas/ids/1?fetchMaxId=true")).Json["maxId"]);
    }

    [Fact]
    public async Task Many_distinct_requests_evict_a_cached_response()
    {
        await AssertCacheMissThenHitAsync("/schemas/ids/1");
        for (var number = 0; number < 300; number++)
        {
            await SendAsync($"/schemas/ids/1?{number}={new string('x', 7500)}");
        }

        await AssertCacheMissThenHitAsync("/schemas/ids/1");
    }

    [Fact]
    public async Task During_an_outage_the_cache_serves_reads_but_not_registrations()
    {
        var clock = new OutageClock();
        await using var broker = await MilenaTestBroker.StartAsync();
        await using var registry = await StartAsync(broker, options: WithoutTimeouts with { Time = clock });
        await registry.RegisterAsync("users", "\"int\"");
        await registry.RegisterAsync("users", "\"int\"");
        var latest = await registry.GetAsync("/subjects/users/versions/latest");
        await broker.KillAsync();
        clock.IsOutage = true;
        Assert.Equal(500, (await registry.PostAsync("/subjects/users/versions", Body("\"int\""))).Status);
        Assert.Equal(latest, await registry.GetAsync("/subjects/users/versions/latest"));
    }

    /// <summary>
    /// Sends a request twice. Asserts a cache miss, which runs on a service thread, and then a hit, which does not.
    /// </summary>
    private async Task AssertCacheMissThenHitAsync(string path, string? body = null)
    {
        var first = await SendAsync(path, body);
        Assert.Equal((200, true), (first.Status, _access.WasOnServiceThread));
        Assert.Equal((first, false), (await SendAsync(path, body), _access.WasOnServiceThread));
    }

    private async Task<Response> SendAsync(string path, string? body = null, string agent = "test")
    {
        using var request =
            new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, new Uri(_server.Address, path));
        request.Content = body is null ? null : new StringContent(body, Encoding.UTF8, MediaType);
        request.Headers.UserAgent.ParseAdd(agent);
        using var response = await _registry.Http.SendAsync(request).InTime();
        return new Response(
            (int)response.StatusCode,
            await response.Content.ReadAsStringAsync(),
            response.Content.Headers.ContentType?.MediaType);
    }

    private sealed class Access : IHttpLogins, IAuthorizer
    {
        public (Operation Operation, string Subject)? Denied { get; set; }

        public bool WasOnServiceThread { get; private set; }

        public IReadOnlyList<string> Challenges => [];

        public ValueTask<HttpCaller?> LogInAsync(
            string? authorization, X509Certificate2? certificate, string host, CancellationToken cancellation) =>
            new(new HttpCaller(Principal.User("alice"), host, this));

        public bool IsAllowed(Principal principal, string host, Operation operation, Resource resource)
        {
            WasOnServiceThread = Thread.CurrentThread.Name == "milena.service";
            return Denied != (operation, resource.Name);
        }

        public bool IsAllowedOnAny(Principal principal, string host, Operation operation, ResourceType type) => true;
    }
}
