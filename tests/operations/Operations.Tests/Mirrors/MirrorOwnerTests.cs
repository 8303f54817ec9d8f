using System.Net.Http.Json;
using Milena.Client;
using Milena.Connect.Modules;
using Milena.Host;
using Milena.Model;
using Milena.Node;
using Milena.Operations.Mirrors;
using Milena.Operations.Mirrors.Failover;
using Milena.Operations.Topics;
using Milena.Security;
using Milena.Sql.Modules;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.Operations.Tests.Mirrors;

/// <summary>The owners of a mirror and of its copies. Clients without a name are super users.</summary>
public sealed class MirrorOwnerTests : IAsyncLifetime
{
    private const string Mirror = "old";
    private const string NightlyOnlyReason = "Starts two nodes: nightly.";

    private static readonly string[] Secured =
    [
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ANONYMOUS;Service:connect;Service:sql",
    ];

    private static readonly AclRule OpsAlters =
        new(AclResourceType.Cluster, "kafka-cluster", "User:ops", AclOperation.Alter);

    private readonly InProcessCluster _source = new(1) { Modules = NodeModules.All };
    private readonly InProcessCluster _target = new(1) { Modules = NodeModules.All };
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-mirror-owners-");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _target.DisposeAsync();
        await _source.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    [SkippableFact]
    public async Task A_mirror_copies_only_while_it_has_an_owner_who_may_alter_the_cluster()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlyOnlyReason);
        await using var source = await StartAsync(_source);
        await source.SendAsync("orders", "1", "value");
        await using (var open = await StartAsync(_target))
        {
            await open.Admin.StartMirrorAsync(Mirror, CreateSettings("orders.*", ("owner", "User:ANONYMOUS")));
            await WaitForKeysAsync(open, "orders", "1");
        }

        await _target.StopAsync(1);
        await using var target = await StartAsync(_target, Secured);
        await using var ops = CreateClient(_target[1], "ops");
        await WaitForFailureAsync(target, "waits for an owner");
        await source.SendAsync("orders", "2", "value");
        await GrantAsync(target, OpsAlters);
        await ops.Admin.ResumeMirrorAsync(Mirror);
        await WaitForKeysAsync(target, "orders", "1", "2");

        await target.Admin.DeleteAclsAsync([new(ResourceName: OpsAlters.ResourceName)]);
        var waiting = await WaitForFailureAsync(target, "its owner User:ops lacks Alter");
        Assert.True(Assert.Single(waiting.Topics).Description.IsPaused);
        await source.SendAsync("orders", "3", "value");
        await GrantAsync(target, OpsAlters);
        await WaitForKeysAsync(target, "orders", "1", "2", "3");

        await target.Admin.DeleteAclsAsync([new(ResourceName: OpsAlters.ResourceName)]);
        await WaitForFailureAsync(target, "lacks Alter");
        await target.Admin.BeginMirrorSwitchAsync(Mirror, ["orders"], now: false, Wait.Timeout, validateOnly: true);
        await target.Admin.SwitchMirrorAsync(Mirror, ["orders"], now: false, Wait.Timeout);
        var owner = (await target.Admin.DescribeMirrorsAsync(Mirror))[0].Owner;
        Assert.EndsWith("User:ANONYMOUS", owner, StringComparison.Ordinal);
    }

    [SkippableFact]
    public async Task Connectors_and_queries_run_after_a_failover_with_the_permissions_of_the_mirrors_owner()
    {
        Skip.IfNot(TestProfile.IsNightly, NightlyOnlyReason);
        string[] services =
        [
            "milena.connect.listen=127.0.0.1:0", "milena.sql.listen=127.0.0.1:0",
            $"milena.connect.files.folders={_folder.FullName}",
            $"ksql.server.command.response.timeout.ms={Wait.Timeout.TotalMilliseconds}",
        ];
        await using var source = await StartAsync(_source, services);
        await using var target = await StartAsync(_target, [.. services, .. Secured]);
        await using var ops = CreateClient(_target[1], "ops");
        await GrantAsync(target, OpsAlters, new(AclResourceType.Topic, "*", "User:ops", AclOperation.All));
        await RunSqlAsync(_target[1], "CREATE TYPE own AS INT;");
        await RunSqlAsync(_source[1], """
            CREATE STREAM s (k STRING KEY, v STRING) WITH (KAFKA_TOPIC='in', FORMAT='KAFKA', PARTITIONS=1);
            CREATE STREAM copies WITH (KAFKA_TOPIC='out') AS SELECT * FROM s;
            """);
        var worker = _source[1].AddressOf(ConnectModule.Port)!;
        var sink = new Dictionary<string, string>
        {
            ["connector.class"] = "FileStreamSink",
            ["topics"] = "out",
            ["file"] = Path.Combine(_folder.FullName, "sink"),
            ["key.converter"] = "org.apache.kafka.connect.storage.StringConverter",
            ["value.converter"] = "org.apache.kafka.connect.storage.StringConverter",
        };
        await File.WriteAllTextAsync(sink["file"], "");
        await CallAsync(_source[1], http => http.PutAsJsonAsync(new Uri(worker, "connectors/sink/config"), sink));
        await ops.Admin.StartMirrorAsync(
            Mirror, CreateSettings("in,out", ("connect.url", $"{worker}"), ("sql.service.id", "default_")));
        await WaitForTextAsync(ReadConnectorsAsync, "STOPPED");
        await WaitForTextAsync(ReadQueriesAsync, "PAUSED");
        await Wait.UntilAsync(() => target.Admin.DescribeMirrorsAsync(Mirror), found => found[0].Topics.Count == 2);

        await _source.StopAsync(1);
        await MirrorFailover.RunAsync(target.Admin, Mirror, ["in", "out"], Wait.Token());
        await target.SendAsync("in", "key", "moved");
        await WaitForTextAsync(() => File.ReadAllTextAsync(sink["file"]), "moved");

        await target.Admin.DeleteAclsAsync([new(ResourceName: "*")]);
        await target.SendAsync("out", "key", "forbidden");
        await WaitForTextAsync(ReadConnectorsAsync, "User:ops, who is denied");
        await WaitForTextAsync(ReadQueriesAsync, "User:ops, who is denied");

        Task<string> ReadQueriesAsync() => RunSqlAsync(_target[1], "SHOW QUERIES EXTENDED;");

        Task<string> ReadConnectorsAsync() => CallAsync(
            _target[1],
            http => http.GetAsync(new Uri(_target[1].AddressOf(ConnectModule.Port)!, "connectors?expand=status")));
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Schedules_keep_their_owners_through_a_cutover_and_a_failback(bool isFailover)
    {
        Skip.IfNot(TestProfile.IsNightly, NightlyOnlyReason);
        string[] topics = ["now", "later"];
        await using var source = await StartAsync(_source, Secured);
        await using var target = await StartAsync(_target, Secured);
        await source.Admin.CreateTopicAsync("now", 1);
        await source.Admin.CreateTopicAsync("later", 1, configs: new Dictionary<string, string>
        {
            ["cleanup.policy"] = "compact",
            [Schedules.TargetSetting] = "now",
        });
        await SchedulePausedAsync(_source[1], source, "alice");
        await target.Admin.StartMirrorAsync(Mirror, CreateSettings("now,later"));
        await WaitForKeysAsync(target, "later", "alice");

        await (isFailover
            ? MirrorFailover.RunAsync(target.Admin, Mirror, topics, Wait.Token())
            : (Task)target.Admin.SwitchMirrorAsync(Mirror, topics, now: false, Wait.Timeout));
        await DeliverOnceGrantedAsync(target, "alice");
        await WaitForKeysAsync(target, "now", "alice");

        await SchedulePausedAsync(_target[1], target, "bob");
        await target.Admin.HandBackMirrorTopicsAsync(Mirror, topics, Wait.Timeout);
        await DeliverOnceGrantedAsync(source, "bob");
        await WaitForKeysAsync(source, "now", "alice", "bob");
    }

    private static async Task SchedulePausedAsync(MilenaNode node, MilenaClient admin, string user)
    {
        await SetDeliveryPausedAsync(admin, "true");
        await GrantAsync(admin, CreateWriteRule(user));
        await using var client = CreateClient(node, user);
        await client.ScheduleAsync("later", user, "value", DateTimeOffset.UtcNow);
    }

    private static async Task DeliverOnceGrantedAsync(MilenaClient site, string user)
    {
        await SetDeliveryPausedAsync(site, "false");
        await WaitForTextAsync(ReadProblemAsync, $"Its owner User:{user} may not write");
        await GrantAsync(site, CreateWriteRule(user));

        async Task<string> ReadProblemAsync()
        {
            var found = await TopicSchedules.ReadAsync(site.Admin, await TopicDetails.LoadAsync(site.Admin, "later"));
            return found?.Partitions is [{ Problem: { } problem }] ? problem : "";
        }
    }

    private static async Task SetDeliveryPausedAsync(MilenaClient site, string value) =>
        await site.Admin.AlterConfigsAsync(
            ConfigResource.Topic("later"), [ConfigChange.Set(Schedules.PausedSetting, value)]);

    private static AclRule CreateWriteRule(string user) =>
        new(AclResourceType.Topic, "*", $"User:{user}", AclOperation.Write);

    private static async Task GrantAsync(MilenaClient site, params AclRule[] rules) =>
        (await site.Admin.CreateAclsAsync(rules)).ThrowIfFailed();

    private static async Task<MilenaClient> StartAsync(InProcessCluster cluster, params string[] settings)
    {
        string[] arguments = [.. settings.SelectMany(setting => new[] { "--set", setting })];
        var node = await cluster.StartAsync(1, more: [.. NodeProcess.SmallCoordinators, .. arguments]);
        await node.WhenBrokersAreAsync([1]);
        return node.CreateClient();
    }

    private static MilenaClient CreateClient(MilenaNode node, string user) =>
        node.Context.CreateClient(new Requester(Principal.User(user), "127.0.0.1"), user, allowTopicCreation: false);

    private static Task<string> RunSqlAsync(MilenaNode node, string ksql) =>
        CallAsync(node, http => http.PostAsJsonAsync(new Uri(node.AddressOf(SqlModule.Port)!, "ksql"), new { ksql }));

    private static async Task<string> CallAsync(MilenaNode node, Func<HttpClient, Task<HttpResponseMessage>> send)
    {
        using var handler =
            node.Context.Http.HandlerFor(new Requester(Principal.Anonymous, "127.0.0.1")) ?? new HttpClientHandler();
        using var http = new HttpClient(handler) { Timeout = Wait.Timeout };
        using var response = await send(http);
        return await response.Content.ReadAsStringAsync();
    }

    private static Task<string> WaitForTextAsync(Func<Task<string>> read, string expected) =>
        Wait.UntilAsync(read, text => text.Contains(expected, StringComparison.Ordinal), text => text);

    private static async Task<MirrorStatus> WaitForFailureAsync(MilenaClient target, string reason) =>
        await Wait.UntilAsync(
            async () => (await target.Admin.MirrorStatusAsync(Mirror))[0],
            status => status.Health == MirrorHealth.Failing && status.Summary.Contains(reason, StringComparison.Ordinal),
            MirrorEvents.Describe);

    private static async Task WaitForKeysAsync(MilenaClient site, string topic, params string[] keys)
    {
        await Wait.UntilAsync(() => site.Admin.ListTopicsAsync(), topics => topics.Any(found => found.Name == topic));
        await using var consumer = site.CreateConsumer<string, string>(
            [topic], group: null, new ConsumerOptions { ReadCommitted = true });
        var records = await consumer.Take(keys.Length).ToListAsync(Wait.Token());
        Assert.Equal(keys, records.Select(record => record.Key));
    }

    private Dictionary<string, string> CreateSettings(string topics, params (string Name, string Value)[] more) =>
        new(more.Select(setting => KeyValuePair.Create(setting.Name, setting.Value)))
        {
            ["bootstrap.servers"] = _source.BootstrapServers,
            ["topics"] = topics,
            ["switch.quiet.ms"] = "1",
        };
}
