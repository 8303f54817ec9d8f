using System.Buffers.Binary;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;
using Milena.Client;
using Milena.Data.Modules;
using Milena.Model;
using Milena.Node;
using Milena.Schemas.Serdes;
using Milena.Streams;
using Milena.Streams.Testing;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.Data.Integration.Tests.Serialization;

/// <summary>Tests that no writer stores an encrypted field in clear, on a node and topics without settings.</summary>
[Trait("Set", "Full")]
public sealed class PlaintextTests(PlaintextTests.Node node) : IClassFixture<PlaintextTests.Node>
{
    private const string Mail = "ann@example.org";
    private static readonly SchemaSerdeOptions Latest = new() { UseLatestVersion = true };

    [Fact]
    public async Task A_broker_takes_only_records_that_encrypt_as_the_newest_version_does()
    {
        await node.Client.Admin.CreateTopicAsync("users", 1);
        var old = await node.RegisterAsync("users-value", encrypts: false);
        await SendAsync("users", Frame(old, Mail));
        var newest = await node.RegisterAsync("users-value", encrypts: true);

        await AssertRefusedAsync("has no rule that encrypts", "users", Frame(old, Mail));
        await AssertRefusedAsync("has User.Mail in clear", "users", Frame(newest, Mail));
        await AssertRefusedAsync("lacks the value's schema", "users", Frame(99_999, Mail));
        await AssertRefusedAsync("names no schema", "users", Encoding.UTF8.GetBytes(Mail));

        await node.Client.SendAsync("users", "key", new User(Mail), node.Registry.Avro<User>(Latest));
        await SendAsync("users", value: null);
    }

    [Fact]
    public async Task A_subject_that_is_named_after_its_record_is_checked_in_any_topic()
    {
        await node.Client.Admin.CreateTopicAsync("mixed", 1);
        var old = await node.RegisterAsync("Guest", encrypts: false, name: "Guest");
        await node.RegisterAsync("Guest", encrypts: true, name: "Guest");

        await AssertRefusedAsync("has no rule that encrypts", "mixed", Frame(old, Mail));

        await node.SendAsync(HttpMethod.Delete, "subjects/Guest/versions/1", []);
        await AssertRefusedAsync("has no rule that encrypts", "mixed", Frame(old, Mail));

        await SendAsync("mixed", [.. Frame(old, Mail), 1, 2, 3]);
        await SendAsync("mixed", Encoding.UTF8.GetBytes(Mail));
    }

    [Fact]
    public async Task A_rule_holds_under_an_alias_and_in_a_paused_schedule_topic()
    {
        var paused = new Dictionary<string, string>
        {
            ["cleanup.policy"] = "compact",
            ["milena.schedule.target"] = "members",
            ["milena.schedule.paused"] = "true",
        };
        await node.Client.Admin.CreateTopicAsync("members", 1);
        await node.Client.Admin.CreateTopicAsync("members-later", 1, configs: paused);
        var id = await node.RegisterAsync("persons-value", encrypts: true);
        await node.SendAsync(HttpMethod.Put, "config/members-value", new() { ["alias"] = "persons-value" });

        await AssertRefusedAsync("has User.Mail in clear", "members", Frame(id, Mail));
        await AssertRefusedAsync(
            "has User.Mail in clear", "members-later", Frame(id, Mail), [new("milena.deliver.after", "1s"u8.ToArray())]);
    }

    [Fact]
    public async Task Other_rules_replace_the_encryption_only_by_force()
    {
        await node.RegisterAsync("staff-value", encrypts: true);
        var version = JsonNode.Parse("""
            {"ruleSet": {"domainRules": [{"name": "any", "kind": "CONDITION", "mode": "WRITE", "type": "CEL", "expr": "true"}]}}
            """)!.AsObject();

        var error = await Assert.ThrowsAsync<HttpRequestException>(
            () => node.SendAsync(HttpMethod.Post, "subjects/staff-value/versions", version));

        Assert.Contains("or its rule", error.Message, StringComparison.Ordinal);
        await node.SendAsync(HttpMethod.Post, "subjects/staff-value/versions?force=true", version);
    }

    [Fact]
    public async Task An_inherited_rule_that_selects_no_field_restricts_no_writer()
    {
        await node.Client.Admin.CreateTopicAsync("notes", 1);
        await node.SendAsync(HttpMethod.Put, "config/notes-value", new() { ["defaultRuleSet"] = CreateRules() });
        await node.SendAsync(HttpMethod.Post, "subjects/notes-value/versions", new() { ["schema"] = "\"string\"" });

        await SendAsync("notes", Encoding.UTF8.GetBytes(Mail));
    }

    [Fact]
    public async Task A_topology_that_decrypts_stops_until_each_internal_topic_encrypts_or_is_allowed_not_to()
    {
        await node.RegisterAsync("people-value", encrypts: true);

        Assert.Contains("topics: by-mail-repartition, latest-changelog.", Run(allowed: "counts-changelog"));
        await node.RegisterAsync("test-latest-changelog-value", encrypts: true);
        await node.RegisterAsync("test-by-mail-repartition-value", encrypts: true);
        Assert.Null(Run(allowed: "counts-changelog"));
        Assert.Contains("topics: counts-changelog.", Run(allowed: "none"));

        string? Run(string allowed)
        {
            var serde = node.Registry.Avro<User>(Latest);
            var builder = new StreamsBuilder();
            var people = builder.Stream<string, User>("people", values: serde);
            people.ToTable(new Materialized<string, User> { Name = "latest", Values = serde });
            people.Repartition(values: serde, name: "by-mail").GroupByKey().Count("counts");
            using var driver = new TopologyTestDriver(builder.Build().AllowPlaintext(allowed));
            return Xunit.Record.Exception(() => driver.Send("people", "key", new User(Mail), values: serde))?.Message;
        }
    }

    private static JsonNode CreateRules() => JsonNode.Parse("""
        {"domainRules": [{"name": "hide", "kind": "TRANSFORM", "mode": "WRITEREAD", "type": "ENCRYPT", "tags": ["PII"],
          "params": {"encrypt.kek.name": "people", "encrypt.kms.type": "local-kms", "encrypt.kms.key.id": "main"}}]}
        """)!;

    /// <summary>Writes Avro as a serializer does that knows no rules.</summary>
    private static byte[] Frame(int id, string text)
    {
        byte[] bytes = [0, 0, 0, 0, 0, (byte)(2 * text.Length), .. Encoding.ASCII.GetBytes(text)];
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(1), id);
        return bytes;
    }

    private Task<RecordPosition> SendAsync(
        string topic, byte[]? value, KeyValuePair<string, byte[]?>[]? headers = null) =>
        node.Client.SendAsync(topic, "key", value, headers: headers).AsTask();

    private async Task AssertRefusedAsync(
        string reason, string topic, byte[] value, KeyValuePair<string, byte[]?>[]? headers = null)
    {
        var error = await Assert.ThrowsAnyAsync<ClientException>(() => SendAsync(topic, value, headers));
        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
    }

    [AvroName("User")]
    public sealed record User(string Mail);

    public sealed class Node : IAsyncLifetime
    {
        private readonly HttpClient _http = new() { Timeout = Wait.Timeout };
        private InProcessCluster _cluster = null!;

        public MilenaClient Client { get; private set; } = null!;

        public SchemaRegistryClient Registry { get; private set; } = null!;

        public async Task InitializeAsync()
        {
            _cluster = await InProcessCluster.StartedAsync(NodeModules.All, 1, "--registry-listen", "127.0.0.1:0");
            _http.BaseAddress = _cluster[1].AddressOf(RegistryModule.Port);
            Client = _cluster[1].CreateClient();
            Registry = new SchemaRegistryClient(
                $"{_http.BaseAddress}",
                new() { KeyServices = [new LocalKeyService("secret")], RequestTimeout = Wait.Timeout });
        }

        public async Task DisposeAsync()
        {
            _http.Dispose();
            Registry.Dispose();
            await Client.DisposeAsync();
            await _cluster.DisposeAsync();
        }

        /// <returns>The schema's id.</returns>
        public async Task<int> RegisterAsync(string subject, bool encrypts, string name = "User")
        {
            var version = new JsonObject
            {
                ["schema"] = $$"""
                    {"type":"record","name":"{{name}}","fields":[{"name":"Mail","type":"string","confluent:tags":["PII"]}]}
                    """,
                ["ruleSet"] = encrypts ? CreateRules() : null,
            };
            return (int)(await SendAsync(HttpMethod.Post, $"subjects/{subject}/versions", version))["id"]!;
        }

        public async Task<JsonNode> SendAsync(HttpMethod method, string path, JsonObject body)
        {
            using var request = new HttpRequestMessage(method, path) { Content = JsonContent.Create(body) };
            using var response = await _http.SendAsync(request);
            var text = await response.Content.ReadAsStringAsync();
            return response.IsSuccessStatusCode ? JsonNode.Parse(text)! : throw new HttpRequestException(text);
        }
    }
}
