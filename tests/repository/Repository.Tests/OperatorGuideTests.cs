using System.Net;
using System.Net.Sockets;
using Milena.Compatibility.Tests.Conformance;
using Milena.Connectors.Tests.S3;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>Runs the examples of the operator guides against local object stores and webhook receivers.</summary>
/// <remarks>
/// Code blocks that need other machines or Windows are not run. <see cref="OpenTelemetryTests"/> covers the
/// OpenTelemetry variables.
/// </remarks>
[Trait("Set", "Full")]
public sealed class OperatorGuideTests(ObjectServer store) : IClassFixture<ObjectServer>
{
    private const string Metrics = "127.0.0.1:9404";

    private static readonly Page Tiered = Page.Guide("operate/tiered-storage");

    [SkippableFact]
    public async Task The_S3_tiered_storage_and_S3_sink_examples_work()
    {
        Clients.Require("curl", "apt-get install curl");
        using var bucket = await store.CreateBucketAsync();
        using var reader = new ReaderOfGuide(Tiered.GetSingleBlock("bash", "s3://").With("=...", $"={ObjectServer.Key}")
            .With("s3://bucket", $"s3://{bucket.Name}").With("http://127.0.0.1:9000", bucket.Url), "connect");
        reader.Run(Tiered.GetSingleBlock("bash", "milena topic create").With("invoices-archive", "orders"));
        reader.Run("""seq 1000 | sed 's/.*/customer-&|{"id": &}/' | milena produce orders --separator '|'""");

        var example = Page.Guide("connect/s3").GetSingleBlock("json", "S3SinkConnector").With("shipments", "orders")
            .With("\"...\"", $"\"{ObjectServer.Key}\"")
            .With("\"s3.bucket.name\": \"lake\"", $"\"s3.bucket.name\": \"{bucket.Name}\"")
            .With("http://minio:9000", bucket.Url);
        Create(example);
        // Without the example's key converter, the task fails with a message that suggests that converter.
        const string Converter = "org.apache.kafka.connect.storage.StringConverter";
        Create(
            example.With("\"name\": \"lake\"", "\"name\": \"bare\"")
                .With($",\n  \"key.converter\": \"{Converter}\"", ""));

        const string ExpectedObjectKey = "topics/orders/partition=0/orders+0+0000000000.json";
        await Wait.UntilAsync(
            async () => (await bucket.KeysAsync()).Contains(ExpectedObjectKey), () => StatusOf("lake"));
        Assert.Equal(
            Enumerable.Range(1, 1000).Select(id => $$"""{"id":{{id}}}"""), await bucket.LinesAsync(ExpectedObjectKey));
        Wait.Until(
            () => StatusOf("bare").Contains($"set key.converter={Converter}", StringComparison.Ordinal),
            () => StatusOf("bare"));

        void Create(CodeBlock json) =>
            reader.Run($"curl -fsS -H 'Content-Type: application/json' 127.0.0.1:8083/connectors -d '{json.Text}'");

        string StatusOf(string name) => reader.Run($"curl -sS 127.0.0.1:8083/connectors/{name}/status");
    }

    [SkippableFact]
    public void The_folder_tiered_storage_configuration_upgrade_and_security_examples_work()
    {
        Clients.Require("curl", "apt-get install curl");
        var metrics = $"127.0.0.1:{FreePorts.One()}";
        var folder = Directory.CreateTempSubdirectory("milena-tier-");
        try
        {
            using var reader = new ReaderOfGuide(
                Tiered.GetSingleBlock("bash", "file://").With("/tmp/", $"{folder.FullName}/").With(Metrics, metrics));
            reader.Run(Tiered.GetSingleBlock("bash", "milena topic create"));
            reader.RunUntil(Tiered.GetSingleBlock("bash", "curl").With(Metrics, metrics), "(?s)remotecopy.*offline 0");
            ChangeSettings(reader);
            RaiseFeatureLevels(reader);
            reader.Run(Page.Guide("operate/security").GetSingleBlock("bash", "secure init"));
            Assert.Contains("node-3.pem", reader.Run("ls secured"), StringComparison.Ordinal);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [SkippableFact]
    public void The_user_ACL_quota_and_role_examples_work()
    {
        var page = Page.Guide("operate/acls");
        // The test's node has no authentication, so its administrator is the anonymous user.
        var settings = page.GetSingleBlock("properties", "authorizer")
            .With("User:admin", "User:ANONYMOUS")
            .Lines.Select(line => $"--set '{line.Command}'");
        using var reader = new ReaderOfGuide(new CodeBlock("bash", $"milena start {string.Join(' ', settings)}"));
        reader.Run("touch client.properties; echo wonderland > alice.password");
        var authentication = Page.Guide("operate/authentication");
        reader.Run(authentication.GetSingleBlock("bash", "milena user set"));
        reader.RunUntil(authentication.GetSingleBlock("bash", "milena user list"), "alice");

        reader.Run(page.GetSingleBlock("bash", "milena acl allow"));
        reader.RunUntil(page.GetSingleBlock("bash", "milena acl list"), "User:alice");
        reader.RunUntil(page.GetSingleBlock("bash", "milena acl why"), "User:alice");
        reader.Run(page.GetSingleBlock("bash", "milena quota set"));

        var roles = Page.Guide("operate/roles");
        reader.Run(roles.GetSingleBlock("bash", "milena role grant"));
        reader.RunUntil(roles.GetSingleBlock("bash", "milena role list"), @"Group:sales\s+DeveloperRead");
    }

    [SkippableFact]
    public void The_listener_balancer_storage_and_monitoring_examples_work()
    {
        Clients.Require("curl", "apt-get install curl");
        var metrics = $"127.0.0.1:{FreePorts.One()}";
        var added = $"127.0.0.1:{FreePorts.One()}";
        using var reader = new ReaderOfGuide(new CodeBlock("bash", $"milena start --metrics-listen {metrics}"));

        reader.Run(
            Page.Guide("operate/configuration").GetSingleBlock("bash", "listeners=").With("127.0.0.1:9094", added));
        Assert.Contains(
            $"APPS://{added}", reader.Run("milena config describe broker 1 --output json"), StringComparison.Ordinal);
        var scaling = Page.Guide("operate/scaling");
        reader.Run(scaling.GetSingleBlock("bash", "milena.balancer.enable"));

        reader.Run("milena topic create invoices; milena topic create payments");
        reader.Run("seq 1000 | milena produce invoices; seq 10 | milena produce payments");
        var storage = Page.Guide("operate/storage");
        var sizes = reader.Run(storage.GetSingleBlock("bash", "kafka_log_log_size").With(Metrics, metrics));
        Assert.Contains("topic=\"invoices\"", sizes.TrimEnd().Split('\n')[^1], StringComparison.Ordinal);
        reader.RunUntil(storage.GetSingleBlock("bash", "--by-size"), "(?s)invoices.* ok .*payments.* ok ");
        reader.RunUntil(
            storage.GetSingleBlock("bash", "directories").WithEverywhere("/var/lib/milena", reader.Node.Data), " ok ");
        reader.Run(storage.GetSingleBlock("bash", "retention.ms"));
        reader.Run(scaling.GetSingleBlock("bash", "throttled.rate").With("orders", "invoices"));

        var monitoring = Page.Guide("operate/monitoring");
        reader.Run(monitoring.GetSingleBlock("bash", "client-metrics"));
        reader.Run(monitoring.GetSingleBlock("bash", "loggers"));
    }

    [SkippableFact]
    public void A_backup_is_restored_into_another_node_and_the_search_conditions_find_its_record()
    {
        const string Invoice = """{"total":120,"customer":{"country":"CH"},"tags":["new"]}""";
        using var reader = new ReaderOfGuide();
        using var other = new ReaderOfGuide();
        reader.Run($$"""
            milena topic create invoices
            { echo 'alice|{{Invoice}}'; seq 999 | sed 's/.*/customer-&|{"total":20}/'; } \
              | milena produce invoices --separator '|'
            """);

        var page = Page.Guide("operate/backup");
        reader.Run(page.GetSingleBlock("bash", "milena backup"));
        reader.Run(page.GetSingleBlock("bash", "--dry-run").With("other:9092", other.Node.Address));
        reader.Run(page.GetSingleBlock("bash", "other:9092\n").With("other:9092", other.Node.Address));

        var records = Page.Guide("operate/records");
        other.RunUntil(records.GetSingleBlock("bash", "milena consume"), "alice");

        // The record's timestamp is the current time, which may precede the guide's date, so use an earlier date.
        Assert.All(
            records.GetSingleBlock("sql", "total").With("2026-12-24", "2020-12-24").Lines,
            condition =>
                Assert.Equal(
                    $"{Invoice}\n",
                    other.Run(
                        $"milena consume invoices --from earliest --values-only --where \"{condition.Command}\"")));
    }

    [SkippableFact]
    public void The_alert_exactly_once_and_migration_by_backup_examples_work()
    {
        using var receiver = new TcpListener(IPAddress.Loopback, 0);
        receiver.Start();
        using var source = new ReaderOfGuide(Page.Guide("operate/alerts").GetSingleBlock("bash", "WEBHOOK")
            .With("https://hooks.example.com", $"http://{receiver.LocalEndpoint}"));
        using var target =
            new ReaderOfGuide(Page.Guide("connect/delivery").GetSingleBlock("bash", "exactly.once"), "connect");
        source.Run("milena topic create orders; milena produce orders --key alice --value '2 apples'");
        var steps = Page.Guide("operate/migrate").InlineCode.Where(
            text => text.Contains(" /backups/", StringComparison.Ordinal));
        source.Run(new CodeBlock("bash", string.Join('\n', steps))
            .With("/backups/", "").With("kafka:9092", source.Node.Address).With("milena:9092", target.Node.Address));
        Assert.Equal(("alice", "2 apples"), ConfluentClient.ReadFirst(target.Node.Address, "orders"));
    }

    private static void ChangeSettings(ReaderOfGuide reader)
    {
        var page = Page.Guide("operate/configuration");
        reader.RunUntil(page.GetSingleBlock("bash", "milena start"), "Unknown setting", exitCode: 2);
        reader.Run(page.GetSingleBlock("bash", "milena config set group"));
        reader.RunUntil(page.GetSingleBlock("bash", "milena config describe"), @"session\.timeout\.ms\s+50000");
    }

    private static void RaiseFeatureLevels(ReaderOfGuide reader)
    {
        var page = Page.Guide("operate/upgrade");
        reader.Run(page.GetSingleBlock("bash", "transaction.version"));
        reader.RunUntil(page.GetSingleBlock("bash", "milena cluster features"), @"milena\.version");
    }
}
