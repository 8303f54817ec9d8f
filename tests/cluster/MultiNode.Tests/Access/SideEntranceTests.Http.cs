using System.Net;
using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Host.Health;
using Milena.Support;

namespace Milena.MultiNode.Tests.Access;

public sealed partial class SideEntranceTests
{
    private const string Acl = """
        {"resource_type":"TOPIC","resource_name":"secret","pattern_type":"LITERAL","principal":"User:nobody",
         "host":"*","operation":"ALL","permission":"ALLOW"}
        """;

    /// <summary>The routes that need no login.</summary>
    private static readonly string[] OpenRoutes =
    [
        // Probes, which show only whether the service responds.
        "connect GET /health",
        "sql GET /healthcheck",

        // A fixed page, which a browser gets after it has dropped its login.
        "console GET /logout",
    ];

    /// <summary>Patterns of the routes that need a login, but no rights.</summary>
    private static readonly string[] RoutesForAllUsers =
    [
        // Versions, ids and addresses, which Kafka's Metadata gives to every user too; and fixed descriptions.
        @"^(registry|rest|sql) \w+ /(info|v1/metadata.*|schemas/types|v3/openapi.json|is_valid_property/.*)?$",
        @"^rest GET /(brokers|v3/clusters(/\{cluster_id\}(/brokers(/\{broker_id\})?)?)?)$",

        // Lists, which leave out what the user may not describe.
        "^registry GET /(subjects|schemas|schemas/guids/.*/ids|contexts|dek-registry/v1/keks|associations/.*)$",
        "^rest GET .*/(topics|topics/-/configs|consumer-groups|partition-replicas)$",

        // Every serializer needs the address of a key in its KMS. The list of data keys is filtered like those above.
        @"^registry GET /dek-registry/v1/keks/\{name\}(/deks)?$",

        // A consumer instance is a Kafka client with the rights of its user, which the brokers check.
        @"^rest \w+ /consumers/",

        // Takes only WebSockets, and checks a query as /query does.
        "^sql GET /ws/query$",
    ];

    /// <summary>One of these bodies must get a route as far as checking the user's rights.</summary>
    private static readonly (string MediaType, string Text)[] Bodies =
    [
        ("application/json", """{"schema":"\"string\"","subject":"secret-key","ksql":"PRINT secret;"}"""),
        ("application/json", """{"ksql":"INSERT INTO secret VALUES ('x');","sql":"SELECT * FROM secret;"}"""),
        ("application/json", """{"target":"secret"}""" + "\n" + """{"item":"x"}"""),
        ("application/vnd.kafka.json.v2+json", """{"records":[{"value":1}]}"""),
        ("application/json", """{"topic_name":"new"}"""),
        ("application/json", """{"partitions_count":2}"""),
        ("application/json", """{"value":"1"}"""),
        ("application/json", """{"data":[{"name":"retention.ms","value":"1"}]}"""),
        ("application/json", """{"data":[{"topic_name":"secret","configs":[{"name":"retention.ms","value":"1"}]}]}"""),
        ("application/json", Acl),
        ("application/json", $$"""{"data":[{{Acl}}]}"""),
        ("application/json", """{"value":{"type":"JSON","data":1}}"""),
        ("application/json", """{"entries":[{"id":"1","value":{"type":"JSON","data":1}}]}"""),
        ("application/json", """{"records":[{"value":{"type":"JSON","data":1}}]}"""),
    ];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Every_route_needs_a_login(bool isProcess)
    {
        var responses = await RequestAllRoutesAsync(user: null, isProcess);

        var open = responses.Where(response => response.Status != HttpStatusCode.Unauthorized);
        Assert.Equal(OpenRoutes.Order(), open.Select(response => response.Route).Order());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Every_route_rejects_a_user_without_rights(bool isProcess)
    {
        var responses = await RequestAllRoutesAsync(SecuredNodes.Nobody, isProcess);

        var notRejected = responses.Where(response => !IsRejection(response.Status, response.Body)).ToList();
        var withoutReason = notRejected.Where(response => !MayServeAllUsers(response.Route)).ToList();
        Assert.True(withoutReason.Count == 0, string.Join('\n', withoutReason));
        Assert.All(notRejected, response => Assert.DoesNotMatch("\"(secret|secret-key|tea)\"", response.Body));
    }

    [Theory]
    [InlineData("rest", "GET", "topics", null, "\"secret\"")]
    [InlineData("registry", "GET", "subjects", null, "\"secret-key\"")]
    [InlineData("sql", "POST", "ksql", """{"ksql":"SHOW STREAMS;"}""", "\"SECRET\"")]
    public async Task A_node_without_a_broker_serves_a_user_with_rights(
        string service, string method, string path, string? body, string expected)
    {
        var address = new Uri(nodes.NodeWithoutBroker.Context.EndpointOf(service)!.Address!, path);

        var (status, _) = await Wait.UntilAsync(
            () => nodes.RequestAsync(SecuredNodes.Wildcard, method, address, body),
            response => response.Body.Contains(expected, StringComparison.Ordinal));

        Assert.Equal(HttpStatusCode.OK, status);
    }

    [Fact]
    public async Task The_metrics_port_shows_only_the_status_codes_of_probes_without_a_login_and_the_right()
    {
        foreach (var path in HealthPaths.All)
        {
            var address = new Uri(nodes.MetricsAddress, path);
            var anonymous = await nodes.RequestAsync(user: null, "GET", address);
            if (path.StartsWith("/health/", StringComparison.Ordinal))
            {
                Assert.Contains(anonymous, new[] { (HttpStatusCode.OK, ""), (HttpStatusCode.ServiceUnavailable, "") });
            }
            else
            {
                Assert.Equal(HttpStatusCode.Unauthorized, anonymous.Status);
            }

            var withoutRights = await nodes.RequestAsync(SecuredNodes.Nobody, "GET", address);
            var withRights = await nodes.RequestAsync(SecuredNodes.Operator, "GET", address);
            Assert.Equal(HttpStatusCode.Forbidden, withoutRights.Status);
            Assert.False(IsRejection(withRights.Status, body: ""));
            var needsBroker = path is "/drain" or "/decommission";
            Assert.Equal(needsBroker && nodes.Setup == SecuredSetup.WithoutBroker, withRights.Body.Length == 0);
        }

        var ready = new Uri(nodes.MetricsAddress, "health/ready");
        await Wait.UntilAsync(() => nodes.RequestAsync(null, "GET", ready), probe => probe.Status == HttpStatusCode.OK);
    }

    [Fact]
    public async Task The_metrics_port_changes_nothing_without_a_login_and_the_right()
    {
        var changes =
            from path in HealthPaths.All
            from method in new[] { "POST", "PUT", "DELETE" }
            select (Method: method, Address: new Uri(nodes.MetricsAddress, path));
        foreach (var (method, address) in changes)
        {
            var (anonymous, _) = await nodes.RequestAsync(user: null, method, address);
            var (withoutRights, _) = await nodes.RequestAsync(SecuredNodes.Nobody, method, address);
            Assert.Equal((HttpStatusCode.Unauthorized, HttpStatusCode.Forbidden), (anonymous, withoutRights));
        }

        var (_, state) = await nodes.RequestAsync(
            SecuredNodes.Operator, "DELETE", new Uri(nodes.MetricsAddress, "drain"));
        Assert.Equal(nodes.Setup == SecuredSetup.WithoutBroker ? "" : """{"drained":false}""", state);
    }

    [Fact]
    public async Task A_node_without_a_broker_follows_changes_of_the_ACLs_and_audits_a_denial()
    {
        var registry = nodes.NodeWithoutBroker.Context.EndpointOf("registry")!.Address!;
        var setting = new Uri(registry, "config/audited-value?defaultToGlobal=true");
        Assert.Equal(HttpStatusCode.OK, (await nodes.RequestAsync(SecuredNodes.Wildcard, "GET", setting)).Status);

        var created = await nodes.Client.Admin.CreateAclsAsync(
            [new(AclResourceType.Topic, "audited", "User:*", AclOperation.All, AclPermission.Deny)]);
        created.ThrowIfFailed();

        await Wait.UntilAsync(
            () => nodes.RequestAsync(SecuredNodes.Wildcard, "GET", setting),
            response => response.Status == HttpStatusCode.Forbidden);
        await using var audit = nodes.Client.CreateConsumer<string, string>(["audit"], "auditors");
        var denial = await audit.FirstAsync(
            record => record.Value!.Contains("audited-value", StringComparison.Ordinal), Wait.Token());
        Assert.Contains($"User:{SecuredNodes.Wildcard}", denial.Value, StringComparison.Ordinal);
    }

    [GeneratedRegex(@"\{\**(\w+)[^}]*\}")]
    private static partial Regex RouteParameter();

    /// <summary>Status 404 is no rejection: the route might have served an address that exists.</summary>
    private static bool IsRejection(HttpStatusCode status, string body) => HasError(status, body, "401|403");

    /// <summary>Routes for several records report errors in the body of a successful response.</summary>
    /// <param name="statuses">A pattern.</param>
    private static bool HasError(HttpStatusCode status, string body, string statuses) =>
        Regex.IsMatch($"{(int)status}", statuses) || Regex.IsMatch(body, $"\"error_code\":({statuses})");

    private static string ChooseQuery(string path) => path.Split('/')[^1] switch
    {
        "records:by-key" => "?key=key",
        "acls" => "?resource_type=ANY&pattern_type=ANY&operation=ANY&permission=ANY",
        _ => "",
    };

    private static bool MayServeAllUsers(string route)
    {
        // The registry has each route once more for contexts.
        var plainRoute = route.Replace("/contexts/{context}", "", StringComparison.Ordinal);
        return OpenRoutes.Contains(route) || RoutesForAllUsers.Any(pattern => Regex.IsMatch(plainRoute, pattern));
    }

    /// <param name="isProcess">False for the node without a broker in this process.</param>
    private async Task<List<(string Route, HttpStatusCode Status, string Body)>> RequestAllRoutesAsync(
        string? user, bool isProcess)
    {
        var responses = new List<(string, HttpStatusCode, string)>();
        foreach (var port in SecuredNodes.ServicePorts.Where(port => port.IsHttp))
        {
            // Both nodes have the same routes, but only the one in this process can list them.
            var endpoint = nodes.NodeWithoutBroker.Context.EndpointOf(port.Key)!;
            var service = isProcess ? nodes.AddressOf(port.Key) : endpoint.Address!;
            Assert.NotEmpty(endpoint.Routes);
            foreach (var route in endpoint.Routes.Distinct())
            {
                var (status, body) = await RequestRouteAsync(user, service, route);
                responses.Add(($"{port.Key} {route}", status, body));
            }
        }

        return responses;
    }

    /// <param name="route">A method and a path pattern.</param>
    private async Task<(HttpStatusCode Status, string Body)> RequestRouteAsync(string? user, Uri service, string route)
    {
        var words = route.Split(' ', 2);
        var method = words[0] == "*" ? "GET" : words[0];
        var path = RouteParameter().Replace(words[1], match => ChooseValue(match.Groups[1].Value));
        var address = new Uri(service, path + ChooseQuery(path));
        if (method is "GET" or "DELETE")
        {
            return await nodes.RequestAsync(user, method, address);
        }

        var errors = new List<string>();
        foreach (var (mediaType, text) in Bodies)
        {
            var (status, body) = await nodes.RequestAsync(user, method, address, text, mediaType);
            if (!HasError(status, body, "400|415|422"))
            {
                return (status, body);
            }

            errors.Add(body);
        }

        return (HttpStatusCode.BadRequest, string.Join('\n', errors.Distinct()));
    }

    private string ChooseValue(string parameter) => parameter switch
    {
        "cluster_id" => nodes.NodeWithoutBroker.ClusterId,
        "subject" => $"{SecuredNodes.Secret}-key",
        "guid" => nodes.SchemaGuid,
        "context" => ":.:",
        "partition" or "partition_id" => "0",
        "id" or "version" or "broker_id" or "task" => "1",
        _ => SecuredNodes.Secret,
    };
}
