using System.Text.RegularExpressions;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Diagnostics;
using Milena.Support;

namespace Milena.Operations.Tests.Diagnostics;

/// <summary>Raises alerts on a real node, follows their advice, and checks that the alerts clear.</summary>
public sealed class AlertAdviceTests : IDisposable
{
    private const string NightlyOnlyReason = "Starts and breaks nodes: nightly.";

    private readonly TestCertificates _files = new();
    private readonly NodeProcess _node = new();
    private readonly NodeCommands _commands;

    public AlertAdviceTests() => _commands = new NodeCommands(_node);

    public void Dispose()
    {
        _node.Dispose();
        _files.Dispose();
    }

    [Fact]
    public void Every_alert_has_a_test_that_follows_its_advice() =>
        Assert.Empty(
            Checks.Health.Select(check => check.GetType()).Except(FollowsAdviceAttribute.All.SelectMany(test => test)));

    [SkippableFact]
    [FollowsAdvice(typeof(FailedConnectors), typeof(FailedQueries), typeof(DroppedRecords), typeof(LateGroups))]
    public async Task Connectors_queries_and_groups_recover()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlyOnlyReason);
        _commands.AddServices();
        Start("milena.alerts.lag=1");
        await using var alerts = new AlertWatch(_node.Address);
        await using var client = MilenaClient.Connect(_node.Address);
        await client.SendAsync<string, string>("orders", "a", """{"v": "one"}""");
        await client.SendAsync<string, string>("orders", "a", """{"v": "two"}""");

        // A group that lags and has no members.
        (await client.Admin.AlterGroupOffsetsAsync(
            "old app", new Dictionary<TopicPartition, long> { [new("orders", 0)] = 0 })).ThrowIfFailed();
        await _commands.SucceedAsync(
            $"{NodeCommands.ExtractCommand(await alerts.WaitForAlertAsync<LateGroups>("If none will come back"))} --yes");
        await alerts.WaitUntilClearedAsync();

        // A sink that fails because its output folder is missing.
        await _commands.SucceedAsync(
            $"connect apply copy --set connector.class=FileStreamSink --set topics=orders --set 'file={PathOf("out/orders")}' "
                + "--set key.converter=StringConverter --set value.converter=StringConverter");
        var connector = await alerts.WaitForAlertAsync<FailedConnectors>("Fix its settings or the other system");
        Directory.CreateDirectory(PathOf("out"));
        await _commands.SucceedAsync(NodeCommands.ExtractCommand(connector));
        await alerts.WaitUntilClearedAsync();

        // A query that drops records because its column has the wrong type.
        await CreateQueryAsync("INT");
        var dropping =
            await alerts.WaitForAlertAsync<DroppedRecords>("drop the stream with its queries and declare the types");
        Assert.Contains(
            "2 records were dropped",
            (await _commands.RunAsync(NodeCommands.ExtractCommand(dropping))).Errors,
            StringComparison.Ordinal);
        await _commands.SucceedAsync("sql -e 'DROP STREAM copied; DROP STREAM orders;'");
        await CreateQueryAsync("STRING");
        await Wait.UntilAsync(
            () => _commands.RunAsync("consume COPIED --from earliest"), run => run.Output.Contains("two"));
        await alerts.WaitUntilClearedAsync();

        // A query that fails because its input topic is deleted.
        await client.Admin.DeleteTopicAsync("orders");
        var query = await alerts.WaitForAlertAsync<FailedQueries>("It tries again by itself");
        Assert.Contains(
            "Create it again",
            await _commands.SucceedAsync(NodeCommands.ExtractCommand(query)),
            StringComparison.Ordinal);
        await client.Admin.EnsureTopicsAsync([new NewTopic("orders")]);
        await alerts.AllClearedAsync();

        Task CreateQueryAsync(string type) => _commands.SucceedAsync($"""
            sql -e "SET 'auto.offset.reset'='earliest'; CREATE STREAM orders (v {type}) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON');
            CREATE STREAM copied AS SELECT * FROM orders;"
            """);
    }

    [SkippableFact]
    [FollowsAdvice(typeof(LossyConnectors))]
    public async Task A_connector_that_changes_data_alerts_until_that_is_accepted()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlyOnlyReason);
        _commands.AddServices();
        Start();
        await using var alerts = new AlertWatch(_node.Address);
        await File.WriteAllBytesAsync(PathOf("names"), [0xE4, (byte)'\n']);
        var apply = "connect apply names --set connector.class=FileStreamSource --set topic=names "
            + $"--set 'file={PathOf("names")}'";

        await _commands.SucceedAsync(apply);
        var loss = await alerts.WaitForAlertAsync<LossyConnectors>("milena.accepted.data.loss");
        var status = await _commands.SucceedAsync(NodeCommands.ExtractCommand(loss));
        Assert.Contains("data loss: encoding", status, StringComparison.Ordinal);

        await _commands.SucceedAsync($"{apply} --set milena.accepted.data.loss=encoding");
        await alerts.AllClearedAsync();
    }

    [SkippableFact]
    [FollowsAdvice(typeof(StalledQueries))]
    public async Task A_query_that_makes_no_progress_is_reported_and_idle_or_paused_ones_are_not()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlyOnlyReason);
        _commands.AddServices();
        Start();
        await using var alerts = new AlertWatch(_node.Address);
        await _commands.SucceedAsync("""
            sql -e "CREATE STREAM orders (k STRING KEY, n INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE STREAM bills (k STRING KEY, m INT) WITH (KAFKA_TOPIC='bills', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE STREAM resting AS SELECT * FROM orders;
            PAUSE ALL;
            CREATE MATERIALIZED VIEW totals AS SELECT n, count(*) AS c FROM orders GROUP BY n;
            CREATE MATERIALIZED VIEW sums AS SELECT c, count(*) AS d FROM totals GROUP BY c;
            CREATE TABLE hourly AS SELECT n, count(*) AS c FROM orders WINDOW TUMBLING (SIZE 1 HOUR) GROUP BY n EMIT FINAL;
            SET 'max.task.idle.ms'='3600000';
            CREATE STREAM joined AS SELECT o.k, n, m FROM orders o JOIN bills b WITHIN 1 HOUR ON o.k = b.k;
            INSERT INTO orders VALUES ('a', 1);
            SET 'max.task.idle.ms'='0';
            CREATE STREAM latest AS SELECT * FROM orders;"
            """);

        var finding = await alerts.WaitForAlertAsync<StalledQueries>("a record of another input");
        Assert.Contains("JOINED", finding.About, StringComparison.Ordinal);
        Assert.Contains(
            "STALLED", await _commands.SucceedAsync(NodeCommands.ExtractCommand(finding)), StringComparison.Ordinal);
        var report = (await _commands.RunAsync("doctor")).Output;
        Assert.Single(report.Split('\n'), line => line.Contains("makes no progress", StringComparison.Ordinal));

        await _commands.SucceedAsync("sql -e \"INSERT INTO bills VALUES ('a', 2);\"");
        await alerts.AllClearedAsync();
    }

    [SkippableFact]
    [FollowsAdvice(typeof(LeftoverRows))]
    public async Task Rows_that_a_rebuild_has_not_computed_are_reported_until_they_are_accepted()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlyOnlyReason);
        _commands.AddServices();
        Start();
        await using var alerts = new AlertWatch(_node.Address);
        await _commands.SucceedAsync("""
            sql -e "CREATE STREAM orders (k STRING KEY, n INT)
              WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=1);
            CREATE TABLE totals AS SELECT k, count(*) AS c FROM orders GROUP BY k;
            INSERT INTO totals VALUES ('inserted', 1);"
            """);

        await _commands.SucceedAsync("config set topic TOTALS milena.forks=2000000000:1");

        var finding = await alerts.WaitForAlertAsync<LeftoverRows>("To keep them");
        await _commands.SucceedAsync(NodeCommands.ExtractCommand(finding));
        await alerts.AllClearedAsync();
        var rows = await _commands.SucceedAsync("sql -e 'SELECT * FROM totals;'");
        Assert.Contains("inserted", rows, StringComparison.Ordinal);
    }

    [SkippableFact]
    [FollowsAdvice(typeof(SilentTier), typeof(SilentCluster))]
    public async Task Tiered_storage_is_lost_and_then_replaced()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlyOnlyReason);
        StartWith("old");
        await using var alerts = new AlertWatch(_node.Address);
        await using var client = MilenaClient.Connect(_node.Address);
        await _commands.SucceedAsync("topic create orders --set remote.storage.enable=true --set local.retention.ms=1");
        await client.SendAsync<string, string>("orders", "a", "tiered");
        await Wait.UntilAsync(() => !File.Exists(Path.Combine(_node.Data, "orders-0", $"{0:D20}.log")));

        // The remote store disappears and comes back.
        Directory.Move(PathOf("old"), PathOf("unmounted"));
        await client.SendAsync<string, string>("orders", "a", "waiting");
        await alerts.WaitForAlertAsync<SilentTier>("Read in the brokers' logs");
        _node.AwaitMatch($"(?i)warn.*{Regex.Escape(PathOf("old"))}");
        Directory.Move(PathOf("unmounted"), PathOf("old"));
        await alerts.WaitUntilClearedAsync();

        // The node restarts with a copy of the store.
        _node.Stop();
        var silent = await alerts.WaitForAlertAsync<SilentCluster>("See which brokers do not respond");
        Assert.Contains(
            _node.Address,
            (await _commands.RunAsync(NodeCommands.ExtractCommand(silent))).Output,
            StringComparison.Ordinal);
        foreach (var file in Directory.GetFiles(PathOf("old"), "*", SearchOption.AllDirectories))
        {
            var copy = new FileInfo(Path.Combine(PathOf("new"), Path.GetRelativePath(PathOf("old"), file)));
            copy.Directory!.Create();
            if (!copy.Exists)
            {
                File.Copy(file, copy.FullName);
            }
        }

        StartWith("new");
        await alerts.AllClearedAsync();
        Assert.Contains(
            "tiered", await _commands.SucceedAsync("consume orders --from earliest"), StringComparison.Ordinal);

        void StartWith(string store) => Start(
            "remote.log.storage.system.enable=true",
            $"milena.tier.url={new Uri(Directory.CreateDirectory(PathOf(store)).FullName).AbsoluteUri}",
            "remote.log.manager.task.interval.ms=200",
            "log.retention.check.interval.ms=200");
    }

    [SkippableFact]
    [FollowsAdvice(typeof(ExpiringCertificates), typeof(UnusableCertificates), typeof(FailedDirectories))]
    public async Task A_certificate_is_replaced_and_a_disk_repaired()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlyOnlyReason);
        string[] command =
        [
            NodeProcess.Program, "start", "--cluster-listen", $"127.0.0.1:{FreePorts.InARow(2)}",
            "--set", $"log.dirs={_node.Data},{PathOf("disk")}", "--set", $"cordoned.log.dirs={_node.Data}",
            "--set", $"listeners=PLAINTEXT://{_node.Address},SSL://127.0.0.1:{FreePorts.One()}", "--set",
            "log.retention.check.interval.ms=200",
            "--set",
            $"ssl.keystore.location={_files.IssueFile("node.pem", "CN=node", DateTimeOffset.UtcNow.AddYears(-1).AddDays(5))}",
        ];
        _node.StartCommand(command);
        await using var alerts = new AlertWatch(_node.Address);
        await using var client = MilenaClient.Connect(_node.Address);
        await alerts.WaitForAlertAsync<ExpiringCertificates>("Replace the file that ssl.keystore.location names");
        _files.IssueFile("node.pem", "CN=node");
        await alerts.WaitUntilClearedAsync();

        _files.Write("node.pem", "half written");
        await alerts.WaitForAlertAsync<UnusableCertificates>("Replace its key store or trust store");
        _files.IssueFile("node.pem", "CN=node");
        await alerts.WaitUntilClearedAsync();

        await client.SendAsync<string, string>("orders", "a", "kept");
        Directory.Move(PathOf("disk"), PathOf("unmounted"));
        await alerts.WaitForAlertAsync<FailedDirectories>("Repair or replace its disk, and start the broker again");
        _node.Stop();
        Directory.Move(PathOf("unmounted"), PathOf("disk"));
        _node.StartCommand(command);
        await alerts.AllClearedAsync();
        Assert.Contains(
            "kept", await _commands.SucceedAsync("consume orders --from earliest"), StringComparison.Ordinal);
    }

    [SkippableFact]
    [FollowsAdvice(typeof(HeldUpMirrors), typeof(IncompleteMirrors))]
    public async Task A_mirror_loses_its_source_and_then_a_topic()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlyOnlyReason);
        using var source = new NodeProcess().Start();
        Start();
        await using var alerts = new AlertWatch(_node.Address);
        await using var client = MilenaClient.Connect(source.Address);
        await client.SendAsync<string, string>("orders", "a", "copied");
        await _commands.SucceedAsync($"mirror start west --from {source.Address} --topics orders");
        await Wait.UntilAsync(
            () => _commands.RunAsync("mirror list"), run => run.Output.Contains("in sync", StringComparison.Ordinal));

        source.Stop();
        var stopped =
            await alerts.WaitForAlertAsync<HeldUpMirrors>("bring it back, and the mirror continues by itself");
        Assert.Contains(
            "orders",
            (await _commands.RunAsync(NodeCommands.ExtractCommand(stopped))).Output,
            StringComparison.Ordinal);
        source.Start();
        await alerts.WaitUntilClearedAsync();

        await client.Admin.DeleteTopicAsync("orders");
        var deleted = await alerts.WaitForAlertAsync<IncompleteMirrors>("To keep them and write here");
        await _commands.SucceedAsync(Regex.Match(deleted.Problem, "milena (.*--now)").Groups[1].Value);
        await alerts.AllClearedAsync();
    }

    private void Start(params string[] settings) =>
        _node.Start([.. NodeProcess.SmallCoordinators, .. settings.SelectMany(setting => new[] { "--set", setting })]);

    private string PathOf(string name) => Path.Combine(_files.Folder, name);
}
