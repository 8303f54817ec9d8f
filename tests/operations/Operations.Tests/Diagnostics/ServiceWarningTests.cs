using System.Text.Json;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Diagnostics;
using Milena.Operations.Tests.Nodes;
using Milena.Streams;
using Milena.Support;

namespace Milena.Operations.Tests.Diagnostics;

public sealed class ServiceWarningTests
{
    private const string NightlyOnlyReason = "Starts a node, and waits for its periodic checks: nightly.";
    private const int KeyCount = 30;

    [Fact]
    public void A_warning_survives_the_report_and_becomes_one_finding_about_its_query()
    {
        var warning = new ServiceWarning("Q failed values", "It is wrong.", "Correct it.") { Query = "Q" };
        var json = NodeReport.Write(new NodeReport { ServiceWarnings = [warning, warning] });
        var read = JsonSerializer.Deserialize<NodeReport>(json)!;

        var finding = Assert.Single(new ServiceWarnings().Check(new Facts { ServiceWarnings = read.ServiceWarnings }));

        Assert.Equal("warning: It is wrong. Correct it.", $"{finding}");
        Assert.Equal(new Subject(SubjectKind.Query, "Q"), finding.Subject);
    }

    [Fact]
    public void A_notice_raises_no_alert()
    {
        var notice = new ServiceWarning("sql port", "It is taken.", "Free it.") { IsNotice = true };

        Assert.Empty(new ServiceWarnings().Check(new Facts { ServiceWarnings = [notice] }));
    }

    [SkippableFact]
    [FollowsAdvice(typeof(ServiceWarnings))]
    public async Task Queries_with_wrong_or_vanishing_results_alert_until_their_advice_is_followed()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlyOnlyReason);
        using var node = new NodeProcess();
        var commands = new NodeCommands(node);
        commands.AddServices();
        node.Start();
        await using var alerts = new AlertWatch(node.Address);
        await using var client = MilenaClient.Connect(node.Address);
        await commands.SucceedAsync("""
            sql -e "CREATE STREAM orders (k STRING KEY, n INT, ms BIGINT)
              WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=2);
            CREATE STREAM bills (k STRING KEY, m INT) WITH (KAFKA_TOPIC='bills', VALUE_FORMAT='JSON', PARTITIONS=2);
            CREATE MATERIALIZED VIEW shares AS SELECT sum(6 / n)::int AS x FROM orders;
            CREATE STREAM dated WITH (TIMESTAMP='ms') AS SELECT * FROM orders;
            CREATE STREAM copied AS SELECT * FROM orders;
            CREATE STREAM joined AS SELECT o.k, n, m FROM orders o JOIN bills b WITHIN 1 HOUR ON o.k = b.k;"
            """);
        await SendAsync(client, "orders", """{"n":0,"ms":1000}""", Partitioners.Murmur2Random);
        await SendAsync(client, "bills", """{"m":1}""", Partitioners.ConsistentRandom);

        var failed = await alerts.WaitForAlertAsync<ServiceWarnings>("KEEP STATE; accepts them");
        var expiring = await alerts.WaitForAlertAsync<ServiceWarnings>("To keep them");
        var missed = await alerts.WaitForAlertAsync<ServiceWarnings>("Use a materialized view");
        Assert.DoesNotContain("COPIED", (await commands.RunAsync("doctor")).Output, StringComparison.Ordinal);

        await commands.SucceedAsync(NodeCommands.ExtractCommand(expiring));
        await commands.SucceedAsync(
            $"sql -e 'RESUME {failed.Subject!.Name} KEEP STATE; TERMINATE {missed.Subject!.Name};'");
        await alerts.AllClearedAsync();
    }

    [SkippableFact]
    public async Task A_query_that_cannot_trim_its_topic_alerts_until_it_can()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlyOnlyReason);
        using var node = new NodeProcess();
        var commands = new NodeCommands(node);
        commands.AddServices();
        node.Start();
        await using var alerts = new AlertWatch(node.Address);
        await using var client = MilenaClient.Connect(node.Address);
        await commands.SucceedAsync("""
            sql -e "CREATE STREAM orders (n INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=2);
            CREATE TABLE counts AS SELECT n, count(*) AS c FROM orders GROUP BY n;"
            """);
        var topics = await Wait.UntilAsync(
            () => client.Admin.ListTopicsAsync(includeInternal: true), listed => listed.Any(IsRepartition));
        var topic = ConfigResource.Topic(topics.Single(IsRepartition).Name);

        await client.Admin.AlterConfigAsync(topic, "cleanup.policy", "compact");
        await client.SendAsync<string, string>("orders", "a", """{"n":1}""");
        await alerts.WaitForAlertAsync<ServiceWarnings>("keep 'delete' in its cleanup.policy");

        await client.Admin.AlterConfigAsync(topic, "cleanup.policy", "delete");
        await alerts.AllClearedAsync();

        static bool IsRepartition(TopicListing topic) => topic.Name.EndsWith("-repartition", StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task A_ksqlDB_that_starts_later_alerts_until_it_is_stopped_also_from_a_child_process()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlyOnlyReason);
        using var node = new NodeProcess();
        var commands = new NodeCommands(node);
        commands.AddServices();
        node.Variables[NodeChildren.Variable] = "true";
        node.Start();
        await using var alerts = new AlertWatch(node.Address);
        await commands.SucceedAsync("topic create orders");
        await commands.SucceedAsync("sql -e 'SHOW STREAMS;'");

        await using (var foreign = MilenaClient.Connect(node.Address, new() { ClientId = "ksql-StreamThread-1" }))
        {
            var builder = new StreamsBuilder();
            builder.Stream<string, string>("orders");
            await using var query = builder.Start(foreign, "_confluent-ksql-default_query_CSAS_COPIED_0");
            await alerts.WaitForAlertAsync<ServiceWarnings>("Stop it");
        }

        await alerts.AllClearedAsync();
    }

    private static async Task SendAsync(MilenaClient client, string topic, string value, Partitioner partitioner)
    {
        await using var producer = client.CreateProducer(new ProducerOptions { Partitioner = partitioner });
        foreach (var key in Enumerable.Range(0, KeyCount).Select(number => $"key-{number}"))
        {
            await producer.PostAsync(topic, key, value, Serdes.For<string>(), Serdes.For<string>());
        }

        await producer.FlushAsync();
    }
}
