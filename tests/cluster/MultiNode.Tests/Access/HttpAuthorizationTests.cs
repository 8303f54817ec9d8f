using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Data.Modules;
using Milena.Host;
using Milena.Host.Modules;
using Milena.Node;
using Milena.Sql.Modules;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.MultiNode.Tests.Access;

/// <summary>
/// Tests the permissions required by every route of every HTTP service. A route missing from the table fails the test.
/// </summary>
/// <remarks>All console pages require the same permission: see <see cref="HttpLoginTests"/>.</remarks>
[Trait("Set", "Full")]
public sealed partial class HttpAuthorizationTests
{
    /// <summary>
    /// Columns: the route, the required permissions, and optionally a valid query string, body or both.
    /// Special permission values: <c>-</c> means that any authenticated user gets a response, which may be empty;
    /// <c>open</c> means that no login is needed; <c>nodes</c> means that only nodes, not users, may call the route.
    /// </summary>
    private const string Table = """
        registry GET / | -
        registry POST / | -
        registry GET /contexts | -
        registry DELETE /contexts/{name} | Alter Cluster
        registry GET /associations/subjects/{subject} | -
        registry GET /associations/resources/{resource} | -
        registry GET /associations/resources/{namespace}/{resource} | -
        registry GET /v1/metadata/id | -
        registry GET /v1/metadata/deployment | -
        registry GET /v1/metadata/version | -
        registry GET /schemas | -
        registry GET /schemas/types | -
        registry GET /schemas/ids/{id} | Describe Topic
        registry GET /schemas/ids/{id}/schema | Describe Topic
        registry GET /schemas/ids/{id}/subjects | Describe Topic
        registry GET /schemas/ids/{id}/versions | Describe Topic
        registry GET /schemas/guids/{guid} | -
        registry GET /schemas/guids/{guid}/ids | -
        registry GET /subjects | -
        registry POST /subjects/{subject} | Describe Topic | {"schema":"\"int\""}
        registry DELETE /subjects/{subject} | Delete Topic
        registry GET /subjects/{subject}/metadata | Describe Topic
        registry GET /subjects/{subject}/versions | Describe Topic
        registry POST /subjects/{subject}/versions | Write Topic | {"schema":"\"int\""}
        registry GET /subjects/{subject}/versions/{version} | Describe Topic
        registry DELETE /subjects/{subject}/versions/{version} | Delete Topic
        registry GET /subjects/{subject}/versions/{version}/schema | Describe Topic
        registry GET /subjects/{subject}/versions/{version}/referencedby | Describe Topic
        registry POST /subjects/{subject}/versions/{version}/tags | Write Topic | {}
        registry POST /compatibility/subjects/{subject}/versions | Describe Topic | {"schema":"\"int\""}
        registry POST /compatibility/subjects/{subject}/versions/{version} | Describe Topic | {"schema":"\"int\""}
        registry GET /dek-registry/v1/keks | -
        registry POST /dek-registry/v1/keks | Alter Cluster | {}
        registry GET /dek-registry/v1/keks/{name} | -
        registry PUT /dek-registry/v1/keks/{name} | Alter Cluster | {}
        registry DELETE /dek-registry/v1/keks/{name} | Alter Cluster
        registry POST /dek-registry/v1/keks/{name}/undelete | Alter Cluster
        registry GET /dek-registry/v1/keks/{name}/deks | -
        registry POST /dek-registry/v1/keks/{name}/deks | Write Topic | {"subject":"orders-value@42"}
        registry POST /dek-registry/v1/keks/{name}/deks/{subject} | Write Topic | {}
        registry GET /dek-registry/v1/keks/{name}/deks/{subject} | Describe Topic
        registry DELETE /dek-registry/v1/keks/{name}/deks/{subject} | Delete Topic
        registry POST /dek-registry/v1/keks/{name}/deks/{subject}/undelete | Delete Topic
        registry GET /dek-registry/v1/keks/{name}/deks/{subject}/erasures | Describe Topic
        registry GET /dek-registry/v1/keks/{name}/deks/{subject}/versions | Describe Topic
        registry GET /dek-registry/v1/keks/{name}/deks/{subject}/versions/{version} | Describe Topic
        registry DELETE /dek-registry/v1/keks/{name}/deks/{subject}/versions/{version} | Delete Topic
        registry POST /dek-registry/v1/keks/{name}/deks/{subject}/versions/{version}/undelete | Delete Topic
        registry GET /config | Describe Cluster
        registry PUT /config | Alter Cluster | {"compatibility":"BACKWARD"}
        registry DELETE /config | Alter Cluster
        registry GET /mode | Describe Cluster
        registry PUT /mode | Alter Cluster | {"mode":"READWRITE"}
        registry DELETE /mode | Alter Cluster
        registry GET /config/{subject} | Describe Topic
        registry PUT /config/{subject} | Alter Topic | {"compatibility":"BACKWARD"}
        registry DELETE /config/{subject} | Alter Topic
        registry GET /mode/{subject} | Describe Topic
        registry PUT /mode/{subject} | Alter Topic | {"mode":"READWRITE"}
        registry DELETE /mode/{subject} | Alter Topic
        rest GET / | -
        rest POST / | -
        rest GET /topics | -
        rest GET /topics/{topic} | Describe Topic + DescribeConfigs Topic
        rest POST /topics/{topic} | Write Topic | {"records":[{"value":"MQ=="}]}
        rest GET /topics/{topic}/partitions | Describe Topic
        rest GET /topics/{topic}/partitions/{partition} | Describe Topic
        rest POST /topics/{topic}/partitions/{partition} | Write Topic | {"records":[{"value":"MQ=="}]}
        rest GET /topics/{topic}/partitions/{partition}/offsets | Describe Topic
        rest GET /brokers | -
        rest POST /consumers/{group} | - | {}
        rest DELETE /consumers/{group}/instances/{instance} | -
        rest POST /consumers/{group}/instances/{instance}/subscription | - | {"topics":["orders"]}
        rest GET /consumers/{group}/instances/{instance}/subscription | -
        rest DELETE /consumers/{group}/instances/{instance}/subscription | -
        rest POST /consumers/{group}/instances/{instance}/assignments | - | {"partitions":[]}
        rest GET /consumers/{group}/instances/{instance}/assignments | -
        rest GET /consumers/{group}/instances/{instance}/records | -
        rest POST /consumers/{group}/instances/{instance}/offsets | - | {"offsets":[]}
        rest GET /consumers/{group}/instances/{instance}/offsets | -
        rest POST /consumers/{group}/instances/{instance}/positions | - | {"offsets":[]}
        rest POST /consumers/{group}/instances/{instance}/positions/beginning | - | {"partitions":[]}
        rest POST /consumers/{group}/instances/{instance}/positions/end | - | {"partitions":[]}
        rest GET /v3/openapi.json | -
        rest GET /v3/clusters | -
        rest GET /v3/clusters/{cluster_id} | -
        rest GET /v3/clusters/{cluster_id}/brokers | -
        rest GET /v3/clusters/{cluster_id}/brokers/{broker_id} | -
        rest GET /v3/clusters/{cluster_id}/topics | -
        rest POST /v3/clusters/{cluster_id}/topics | Create Topic | {"topic_name":"new"}
        rest GET /v3/clusters/{cluster_id}/topics/{topic_name} | Describe Topic
        rest PATCH /v3/clusters/{cluster_id}/topics/{topic_name} | Alter Topic | {"partitions_count":9}
        rest DELETE /v3/clusters/{cluster_id}/topics/{topic_name} | Delete Topic
        rest GET /v3/clusters/{cluster_id}/topics/{topic_name}/configs | DescribeConfigs Topic
        rest POST /v3/clusters/{cluster_id}/topics/{topic_name}/configs:alter | AlterConfigs Topic | {"data":[{"name":"retention.ms","value":"1000000"}]}
        rest GET /v3/clusters/{cluster_id}/topics/{topic_name}/configs/{name} | DescribeConfigs Topic
        rest PUT /v3/clusters/{cluster_id}/topics/{topic_name}/configs/{name} | AlterConfigs Topic | {"value":"1000000"}
        rest DELETE /v3/clusters/{cluster_id}/topics/{topic_name}/configs/{name} | AlterConfigs Topic
        rest GET /v3/clusters/{cluster_id}/brokers/{broker_id}/configs | DescribeConfigs Cluster
        rest POST /v3/clusters/{cluster_id}/brokers/{broker_id}/configs:alter | AlterConfigs Cluster | {"data":[{"name":"log.retention.ms","value":"1000000"}]}
        rest GET /v3/clusters/{cluster_id}/brokers/{broker_id}/configs/{name} | DescribeConfigs Cluster
        rest PUT /v3/clusters/{cluster_id}/brokers/{broker_id}/configs/{name} | AlterConfigs Cluster | {"value":"1000000"}
        rest DELETE /v3/clusters/{cluster_id}/brokers/{broker_id}/configs/{name} | AlterConfigs Cluster
        rest GET /v3/clusters/{cluster_id}/broker-configs | DescribeConfigs Cluster
        rest POST /v3/clusters/{cluster_id}/broker-configs:alter | AlterConfigs Cluster | {"data":[{"name":"log.retention.ms","value":"1000000"}]}
        rest GET /v3/clusters/{cluster_id}/broker-configs/{name} | DescribeConfigs Cluster
        rest PUT /v3/clusters/{cluster_id}/broker-configs/{name} | AlterConfigs Cluster | {"value":"1000000"}
        rest DELETE /v3/clusters/{cluster_id}/broker-configs/{name} | AlterConfigs Cluster
        rest GET /v3/clusters/{cluster_id}/topics/-/configs | -
        rest GET /v3/clusters/{cluster_id}/brokers/-/configs | DescribeConfigs Cluster
        rest POST /v3/clusters/{cluster_id}/topics/-/configs:alter | - | {"data":[]}
        rest GET /v3/clusters/{cluster_id}/topics/{topic_name}/partitions | Describe Topic
        rest GET /v3/clusters/{cluster_id}/topics/{topic_name}/partitions/{partition_id} | Describe Topic
        rest GET /v3/clusters/{cluster_id}/topics/{topic_name}/partitions/{partition_id}/offset | Describe Topic
        rest GET /v3/clusters/{cluster_id}/topics/{topic_name}/partitions/{partition_id}/replicas | Describe Topic
        rest GET /v3/clusters/{cluster_id}/topics/{topic_name}/partitions/{partition_id}/replicas/{broker_id} | Describe Topic
        rest GET /v3/clusters/{cluster_id}/brokers/{broker_id}/partition-replicas | -
        rest GET /v3/clusters/{cluster_id}/topics/-/partitions/-/reassignment | Describe Cluster
        rest GET /v3/clusters/{cluster_id}/topics/{topic_name}/partitions/-/reassignment | Describe Topic + Describe Cluster
        rest GET /v3/clusters/{cluster_id}/topics/{topic_name}/partitions/{partition_id}/reassignment | Describe Topic + Describe Cluster
        rest GET /v3/clusters/{cluster_id}/consumer-groups | -
        rest GET /v3/clusters/{cluster_id}/consumer-groups/{consumer_group_id} | Describe Group
        rest GET /v3/clusters/{cluster_id}/consumer-groups/{consumer_group_id}/consumers | Describe Group
        rest GET /v3/clusters/{cluster_id}/consumer-groups/{consumer_group_id}/consumers/{consumer_id} | Describe Group
        rest GET /v3/clusters/{cluster_id}/consumer-groups/{consumer_group_id}/consumers/{consumer_id}/assignments | Describe Group
        rest GET /v3/clusters/{cluster_id}/consumer-groups/{consumer_group_id}/consumers/{consumer_id}/assignments/{topic_name}/partitions/{partition_id} | Describe Group
        rest GET /v3/clusters/{cluster_id}/consumer-groups/{consumer_group_id}/lags | Describe Group
        rest GET /v3/clusters/{cluster_id}/consumer-groups/{consumer_group_id}/lags/{topic_name}/partitions/{partition_id} | Describe Group
        rest GET /v3/clusters/{cluster_id}/consumer-groups/{consumer_group_id}/lag-summary | Describe Group
        rest GET /v3/clusters/{cluster_id}/acls | Describe Cluster
        rest POST /v3/clusters/{cluster_id}/acls | Alter Cluster | {"resource_type":"TOPIC","resource_name":"none","pattern_type":"LITERAL","principal":"User:none","host":"*","operation":"READ","permission":"ALLOW"}
        rest DELETE /v3/clusters/{cluster_id}/acls | Alter Cluster | ?resource_type=TOPIC&pattern_type=LITERAL&principal=User:none&host=*&operation=READ&permission=ALLOW
        rest POST /v3/clusters/{cluster_id}/acls:batch | Alter Cluster | {"data":[{"resource_type":"TOPIC","resource_name":"none","pattern_type":"LITERAL","principal":"User:none","host":"*","operation":"READ","permission":"ALLOW"}]}
        rest POST /v3/clusters/{cluster_id}/topics/{topic_name}/records | Write Topic | {"value":{"type":"STRING","data":"one"}}
        rest GET /v3/clusters/{cluster_id}/topics/{topic_name}/records | Read Topic | ?from=beginning&limit=1&timeout=60000
        rest GET /v3/clusters/{cluster_id}/topics/{topic_name}/records:by-key | Read Topic | ?key=a
        rest POST /v3/clusters/{cluster_id}/topics/{topic_name}/records:by-key | Write Topic | ?key=a | {"value":{"type":"STRING","data":"one"}}
        rest POST /v3/clusters/{cluster_id}/topics/{topic_name}/records:batch | Write Topic | {"entries":[{"id":"1","value":{"type":"STRING","data":"one"}}]}
        connect GET / | Describe Cluster
        connect GET /health | open
        connect GET /connectors | Describe Cluster
        connect POST /connectors | Alter Cluster | {}
        connect GET /connectors/{connector} | Describe Cluster
        connect DELETE /connectors/{connector} | Alter Cluster
        connect GET /connectors/{connector}/config | Describe Cluster
        connect PUT /connectors/{connector}/config | Alter Cluster | {}
        connect PATCH /connectors/{connector}/config | Alter Cluster | {}
        connect GET /connectors/{connector}/tasks | Describe Cluster
        connect GET /connectors/{connector}/status | Describe Cluster
        connect GET /connectors/{connector}/tasks/{task}/status | Describe Cluster
        connect PUT /connectors/{connector}/pause | Alter Cluster
        connect PUT /connectors/{connector}/resume | Alter Cluster
        connect PUT /connectors/{connector}/stop | Alter Cluster
        connect PUT /connectors/{connector}/fence | Alter Cluster
        connect POST /connectors/{connector}/restart | Alter Cluster
        connect POST /connectors/{connector}/tasks/{task}/restart | Alter Cluster
        connect GET /connectors/{connector}/topics | Describe Cluster
        connect PUT /connectors/{connector}/topics/reset | Alter Cluster
        connect GET /connectors/{connector}/offsets | Describe Cluster
        connect PATCH /connectors/{connector}/offsets | Alter Cluster | {}
        connect DELETE /connectors/{connector}/offsets | Alter Cluster
        connect GET /connectors/{connector}/log-ids | Describe Cluster
        connect PATCH /connectors/{connector}/log-ids | Alter Cluster | {}
        connect GET /connector-plugins | Describe Cluster
        connect GET /connector-plugins/{plugin}/config | Describe Cluster
        connect PUT /connector-plugins/{plugin}/config/validate | Alter Cluster | {}
        connect POST /connector-plugins/{plugin}/preview | Alter Cluster | {}
        connect GET /connector-packages | Describe Cluster
        connect PUT /connector-packages/{package} | Alter Cluster
        connect DELETE /connector-packages/{package} | Alter Cluster
        connect GET /admin/loggers | Describe Cluster
        connect GET /admin/loggers/{logger} | Describe Cluster
        connect PUT /admin/loggers/{logger} | Alter Cluster | {}
        sql POST /ksql | - | {"ksql":"SHOW STREAMS;"}
        sql POST /ksql | Describe Cluster | {"ksql":"SHOW PROPERTIES;"}
        sql POST /ksql | Alter Cluster | {"ksql":"CREATE TYPE IF NOT EXISTS number AS INTEGER;"}
        sql POST /ksql | Write Topic | {"ksql":"INSERT INTO orders VALUES (1);"}
        sql POST /ksql | Read Topic | {"ksql":"CREATE STREAM IF NOT EXISTS orders (v INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON');"}
        sql POST /ksql | Read Topic + Create Topic | {"ksql":"CREATE STREAM made (v INT) WITH (KAFKA_TOPIC='made', VALUE_FORMAT='JSON', PARTITIONS=1);"}
        sql POST /ksql | Read Topic + Write Topic | {"ksql":"CREATE STREAM IF NOT EXISTS orders AS SELECT * FROM orders;"}
        sql POST /ksql | Read Topic + Write Topic | {"ksql":"CREATE OR REPLACE STREAM orders (v INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON');"}
        sql POST /ksql | Write Topic + Read Topic | {"ksql":"INSERT INTO orders SELECT missing FROM orders;"}
        sql POST /ksql | Write Topic + Delete Topic | {"ksql":"DROP STREAM IF EXISTS dropped DELETE TOPIC;"}
        sql POST /ksql | Write Topic | {"ksql":"ALTER STREAM orders ADD COLUMN v INT;"}
        sql POST /query | Read Topic | {"ksql":"SELECT * FROM orders;"}
        sql POST /query | Read Topic | {"ksql":"PRINT orders FROM BEGINNING LIMIT 1;"}
        sql POST /query-stream | Read Topic | {"sql":"SELECT (SELECT COUNT(*) FROM orders) FROM orders LIMIT 1;"}
        sql POST /query-stream | Read Topic | {"sql":"SELECT missing FROM orders EMIT CHANGES;"}
        sql POST /close-query | Alter Cluster | {}
        sql POST /inserts-stream | Write Topic | {"target":"orders"}
        sql POST /ksql/terminate | Alter Cluster | {}
        sql GET /ws/query | -
        sql GET /info | -
        sql GET / | -
        sql GET /healthcheck | open
        sql POST /heartbeat | nodes
        sql POST /lag | nodes
        sql GET /queryErrors | nodes
        sql GET /topicStatistics | nodes
        sql GET /droppedRecords | nodes
        sql GET /v1/metadata | -
        sql GET /v1/metadata/id | -
        sql GET /status | Describe Cluster
        sql GET /status/{type}/{entity}/{action} | Describe Cluster
        sql GET /clusterStatus | Describe Cluster
        sql GET /is_valid_property/{property} | -
        """;

    private const string UserWithoutPermissions = "nothing";
    private const string Administrator = "admin";

    /// <summary>Values for route parameters. Unlisted parameters get the name of a nonexistent resource.</summary>
    private static readonly Dictionary<string, string> RouteValues = new()
    {
        ["topic"] = "orders",
        ["topic_name"] = "orders",
        ["subject"] = "orders-value",
        ["partition"] = "0",
        ["partition_id"] = "0",
        ["broker_id"] = "1",
        ["id"] = "1",
        ["version"] = "1",
        ["guid"] = Guid.Empty.ToString(),
    };

    [Fact]
    public async Task Every_route_requires_the_login_and_permissions_listed_in_the_table()
    {
        await using var cluster = new InProcessCluster(1) { Modules = NodeModules.All };
        var node = await cluster.StartAsync(1, join: "", more:
        [
            "--registry-listen", "127.0.0.1:0", "--rest-listen", "127.0.0.1:0", "--connect-listen", "127.0.0.1:0",
            "--sql-listen", "127.0.0.1:0",
            "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "--set", "super.users=User:admin;User:ANONYMOUS;Service:connect;Service:sql",
            "--set", "milena.http.authentication=basic",
            "--set", "connection.failed.authentication.delay.ms=1",
            "--set", $"ksql.server.command.response.timeout.ms={Wait.Timeout.TotalMilliseconds}",
        ]);
        var rows = Table.ReplaceLineEndings("\n").Split('\n').Select(line => line.Split(" | ")).ToList();
        await Task.WhenAll(node.Context.All<OnDemandService>().Select(service => service.LoadAsync()));
        // The registry repeats all of its routes under /contexts/{context}.
        var routes = node.Context.All<IServiceEndpoint>().Where(endpoint => !endpoint.Port.IsForBrowsers)
            .SelectMany(endpoint => endpoint.Routes, (endpoint, route) => (Service: endpoint.Port.Key, Route: route))
            .Select(
                entry => $"{entry.Service} {entry.Route.Replace("/contexts/{context}", "", StringComparison.Ordinal)}")
            .ToHashSet();
        AssertNone("Routes without a row", routes.Except(rows.Select(row => row[0])));
        AssertNone("Rows without a route", rows.Select(row => row[0]).Except(routes));

        await using var client = node.CreateClient();
        await client.Admin.CreateTopicAsync("orders");
        await client.Admin.CreateTopicAsync("old");
        var rights = rows.Select(row => row[1]).Where(right => right.Contains(' ')).Distinct().ToList();
        await Task.WhenAll(
            rights.SelectMany(right => new[] { GetAllowedUser(right), GetDeniedUser(right) })
                .Concat([UserWithoutPermissions, Administrator])
                .Select(user => client.Admin.SetScramPasswordAsync(user, "secret")));
        await client.Admin.CreateAclsAsync(rights.SelectMany(CreateAclRules));
        using var http = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false })
        {
            Timeout = Wait.Timeout,
        };
        var clusterId = (await client.Admin.DescribeClusterAsync()).Id!;
        Assert.Equal(
            HttpStatusCode.OK,
            await RequestAsync(
                ["registry POST /subjects/{subject}/versions", "", """{"schema":"\"int\""}"""], Administrator));
        Assert.Equal(HttpStatusCode.OK, await RequestAsync(["sql POST /ksql", "", """
            {"ksql":"CREATE STREAM orders (v INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON'); CREATE STREAM dropped (v INT) WITH (KAFKA_TOPIC='dropped', VALUE_FORMAT='JSON', PARTITIONS=1);"}
            """], Administrator));

        // Users without rights come first, because the later users delete the resources.
        var outcomes = rows.ToDictionary(row => row, _ => new List<string>());
        foreach (var userOf in new Func<string, string?>[]
        {
            _ => null,
            _ => UserWithoutPermissions,
            GetDeniedUser,
            GetAllowedUser,
            _ => Administrator,
        })
        {
            foreach (var row in rows)
            {
                var user = userOf(row[1]);
                var isUserOfRow = user is not (null or UserWithoutPermissions or Administrator);
                if (isUserOfRow && !row[1].Contains(' '))
                {
                    // The row names no right, so this user does not exist.
                    outcomes[row].Add("");
                    continue;
                }

                var status = await RequestAsync(row, user);
                outcomes[row].Add(status switch
                {
                    HttpStatusCode.Unauthorized => "unknown",
                    HttpStatusCode.Forbidden => "refused",
                    _ => "answered",
                });
            }
        }

        // Outcomes are in user order: no login, no permissions, denied, allowed, administrator.
        AssertNone("Rows that are answered otherwise", rows
            .Where(
                row => string.Join(' ', outcomes[row]) != row[1] switch
                {
                    "open" => "answered answered   answered",
                    "nodes" => "unknown unknown   unknown",
                    "-" => "unknown answered   answered",
                    _ => "unknown refused refused answered answered"
                })
            .Select(row => $"{row[0]} | {row[1]}: {string.Join(' ', outcomes[row])}"));

        async Task<HttpStatusCode> RequestAsync(string[] row, string? user)
        {
            var parts = row[0].Split(' ');
            // Fill in the route parameters. A topic deletion targets "old", because later rows still need "orders".
            var path = Name()
                .Replace(
                    parts[2],
                    name => name.Groups[1].Value == "cluster_id"
                        ? clusterId
                        : RouteValues.GetValueOrDefault(name.Groups[1].Value, "none"));
            path = parts[1] == "DELETE" && path.EndsWith("/topics/orders", StringComparison.Ordinal)
                ? path.Replace("/orders", "/old", StringComparison.Ordinal)
                : path;
            using var request = new HttpRequestMessage(
                new HttpMethod(parts[1]),
                new Uri(AddressOf(node, parts[0]), row is [_, _, ['?', ..] query, ..] ? path + query : path));
            request.Headers.Authorization = user is null
                ? null
                : new AuthenticationHeaderValue(
                    "Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:secret")));
            var type = "application/json";
            if (parts[0] == "rest" && !path.StartsWith("/v3", StringComparison.Ordinal))
            {
                var isTopicPath = path.StartsWith("/topics", StringComparison.Ordinal);
                type = isTopicPath ? "application/vnd.kafka.binary.v2+json" : "application/vnd.kafka.v2+json";
            }

            request.Content = row is [_, _, .., not ['?', ..]] ? new StringContent(row[^1], Encoding.UTF8, type) : null;
            using var response = await http.SendAsync(request);
            // Errors for individual records are reported in the body. 40301 means that authorization failed.
            return (await response.Content.ReadAsStringAsync())
                .Contains("\"error_code\":40301", StringComparison.Ordinal)
                ? HttpStatusCode.Forbidden
                : response.StatusCode;
        }
    }

    private static void AssertNone(string description, IEnumerable<string> violations) =>
        Assert.True(!violations.Any(), $"{description}:\n{string.Join('\n', violations)}");

    private static string GetAllowedUser(string rights) => $"may {rights}";

    private static string GetDeniedUser(string rights) => $"denied {rights}";

    /// <summary>
    /// Creates ACLs for two users: one has only the given permissions, and the other is denied the last one.
    /// </summary>
    private static IEnumerable<AclRule> CreateAclRules(string rights)
    {
        var operation = AclOperation.All;
        var type = AclResourceType.Any;
        foreach (var right in rights.Split(" + "))
        {
            operation = Enum.Parse<AclOperation>(right.Split(' ')[0]);
            type = Enum.Parse<AclResourceType>(right.Split(' ')[1]);
            yield return new AclRule(type, NameOf(type), $"User:{GetAllowedUser(rights)}", operation);
        }

        yield return new AclRule(type, NameOf(type), $"User:{GetDeniedUser(rights)}", operation, AclPermission.Deny);
        foreach (var other in new[] { AclResourceType.Topic, AclResourceType.Group, AclResourceType.Cluster })
        {
            // A cluster permission can imply the topic permission that is being denied, so do not grant it.
            if (type != AclResourceType.Topic || other != AclResourceType.Cluster)
            {
                yield return new AclRule(other, NameOf(other), $"User:{GetDeniedUser(rights)}", AclOperation.All);
            }
        }

        static string NameOf(AclResourceType type) => type == AclResourceType.Cluster ? "kafka-cluster" : "*";
    }

    private static Uri AddressOf(MilenaNode node, string service) =>
        node.Context.EndpointOf(service)?.Address
        ?? throw new InvalidOperationException($"{service} does not run.");

    [GeneratedRegex("{([a-z_]+)[^}]*}")]
    private static partial Regex Name();
}
