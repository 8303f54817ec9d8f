using Milena.Client;
using Milena.Model;
using Milena.Operations.Connectors;
using Milena.Operations.Diagnostics;
using Milena.Operations.Groups;

namespace Milena.Operations.Tests.Diagnostics;

/// <summary>Runs each check on facts that must produce a finding, and on similar facts that must not.</summary>
public sealed class CheckTests
{
    private static readonly DateTimeOffset Start = DateTimeOffset.UnixEpoch;
    private static readonly BrokerFacts[] ThreeBrokers = [new(1), new(2), new(3)];

    [Fact]
    public void Alerts_keep_their_released_ids()
    {
        string[] released =
        [
            "LeaderlessPartitions", "MissingReplicas", "SilentBrokers", "SilentCluster", "SilentCoordinators",
            "FailedDirectories",
            "QuorumWithoutLeader", "SilentTier", "RefusedRecords", "FullDisks", "FailedConnectors",
            "FailedQueries",
            "HeldUpMirrors", "IncompleteMirrors", "SilentServices", "ExpiringCertificates", "LateGroups",
        ];
        Assert.Empty(released.Except(Checks.Health.Select(check => check.GetType().Name)));
    }

    /// <summary>Covers the checks of partitions, brokers, the quorum, tiered storage and abandoned groups.</summary>
    [Fact]
    public void Health()
    {
        AssertFinding<LeaderlessPartitions>(Danger.Serious, "t-0", Topics(Topic(leader: null)), Topics(Topic()));
        AssertFinding<MissingReplicas>(
            Danger.Warning,
            "t-0",
            Topics(Topic(inSync: [1, 2], settings: ("min.insync.replicas", "2"))),
            Topics(Topic()));
        AssertFinding<MissingReplicas>(
            Danger.Serious,
            "refuse records: t-0",
            Topics(Topic(inSync: [1], settings: ("min.insync.replicas", "2"))),
            Topics(Topic(leader: null, inSync: [])));
        AssertFinding<SilentBrokers>(
            Danger.Serious, "Broker 2", Brokers(new(1), new(2, IsFenced: true)), Brokers(ThreeBrokers));
        AssertFinding<SilentBrokers>(
            Danger.Warning,
            "1 does not respond to clients",
            Brokers(new BrokerFacts(1) { IsSilent = true }),
            Brokers(ThreeBrokers));
        AssertFinding<MissingReports>(
            Danger.Notice, "not looked at", Brokers(ThreeBrokers), Brokers(new(1) { Report = new() }, new(2)));
        AssertFinding<SilentCluster>(
            Danger.Serious,
            "out of date: silence",
            new Facts { Problem = "silence" },
            new Facts { GroupsProblem = "silence" });
        AssertFinding<FailedDirectories>(
            Danger.Serious,
            "/b of broker 1",
            Brokers(BrokerWithDirectories(new("/a"), new("/b", HasFailed: true))),
            Brokers(BrokerWithDirectories(new("/a"))));
        AssertFinding<QuorumWithoutLeader>(
            Danger.Serious, "no leader", new Facts { QuorumLeader = -1 }, new Facts { QuorumLeader = 1 });
        AssertFinding<SilentTier>(Danger.Warning, "used: t.", new Facts { WithoutTier = ["t"] }, Topics(Topic()));
        AssertFinding<AbandonedGroups>(
            Danger.Notice, "g (lag 5)", Group(members: 0, read: 5), Group(members: 1, read: 5));
        AssertFinding<AbandonedGroups>(
            Danger.Notice, "g (lag 1)", Group(members: 0, read: 9), Group(members: 0, read: 10));
        AssertFinding<MixedVersions>(
            Danger.Warning,
            "1, 3 differ from 2",
            Brokers(new(1, Versions: "a"), new(2, Versions: "b"), new(3, Versions: "a")),
            Brokers(new(1, Versions: "a"), new(2), new(3, Versions: "a")));
    }

    /// <summary>Covers the checks of connectors, queries, certificates and lagging groups.</summary>
    [Fact]
    public void Work()
    {
        AssertFinding<FailedConnectors>(
            Danger.Serious, "shop has failed", Connector(Condition.Failed), Connector(Condition.Running));
        AssertFinding<FailedConnectors>(
            Danger.Serious,
            "is retrying since 1970-01-01 14:02 UTC: it is away.",
            Connector(Condition.Retrying),
            Connector(Condition.Paused));
        AssertFinding<FailedConnectors>(
            Danger.Warning, "does not run yet", Connector(Condition.Unassigned), Connector(Condition.Stopped));
        AssertFinding<FailedQueries>(
            Danger.Serious, "Q1 has failed.", Query(Condition.Failed), Query(Condition.Running));
        AssertFinding<DroppedRecords>(
            Danger.Warning, "Q1 has dropped 11 of 1000 records", QueryWithDrops(11), QueryWithDrops(10));
        AssertFinding<DroppedRecords>(
            Danger.Serious, "The last: field N: it is bad.", QueryWithDrops(101), QueryWithDrops(0));
        AssertFinding<ExpiringCertificates>(
            Danger.Warning, "SSL of broker 1 expires on 1970-01-04 12:00 UTC", Certificate(3.5), Certificate(14));
        AssertFinding<ExpiringCertificates>(Danger.Serious, "has expired", Certificate(-1), Certificate(20));
        var late = Group(members: 1, read: 5);
        AssertFinding<LateGroups>(
            Danger.Warning,
            "g has a lag of more than 4",
            late with { Limits = new(4, null) },
            late with { Limits = new(5, null) });
        AssertFinding<LateGroups>(
            Danger.Warning, "beyond the end of t-0", Group(members: 1, read: 11), Group(members: 1, read: 10));
        AssertFinding<LateGroups>(
            Danger.Warning, "has missed records of t-0", WithLogStart(at: 7), WithLogStart(at: 6));
        Facts WithLogStart(long at) =>
            late with { Starts = new Dictionary<TopicPartition, long> { [new("t", 0)] = at } };
        AssertFinding<LateGroups>(
            Danger.Warning,
            "more than 15 minutes",
            late with { At = Start.AddMinutes(16) },
            late with { At = Start.AddMinutes(15) });
    }

    [Theory]
    [InlineData("RUNNING", "RUNNING FAILED", Condition.Failed)]
    [InlineData("PAUSED", "FAILED", Condition.Failed)]
    [InlineData("RUNNING", "RUNNING retrying UNASSIGNED", Condition.Retrying)]
    [InlineData("retrying", "", Condition.Retrying)]
    [InlineData("RUNNING", "RUNNING UNASSIGNED", Condition.Unassigned)]
    [InlineData("RUNNING", "", Condition.Unassigned)]
    [InlineData("PAUSED", "retrying", Condition.Paused)]
    [InlineData("STOPPED", "", Condition.Stopped)]
    [InlineData("RUNNING", "RUNNING RUNNING", Condition.Running)]
    public void A_connector_has_the_condition_of_its_worst_task(string connector, string tasks, Condition expected)
    {
        var status = new ConnectorStatus(
            "shop",
            "sink",
            "",
            Job(connector),
            [.. tasks.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(Job)]);
        Assert.Equal((expected, expected == Condition.Retrying ? "away" : null), (status.Condition, status.Reason));

        static JobState Job(string state) => state == "retrying"
            ? new("RUNNING", "", null, new Dictionary<string, string>(), new Retrying(Start, "away"))
            : new(state, "", null, new Dictionary<string, string>());
    }

    [Fact]
    public void A_task_restarting_after_a_failure_is_still_reported_as_failed()
    {
        const string trace = "Milena.ConnectException: Tolerance exceeded in error handler: stage 'TASK_PUT' with class 'a.B': No table.";
        var runs = new JobState("RUNNING", "", null, new Dictionary<string, string>());
        JobState[] tasks =
        [
            new("FAILED", "", $"{trace}\n   at Put()", runs.Notes),
            new("RUNNING", "", null, runs.Notes, new(Start, trace, true)),
        ];
        Assert.All(tasks, task => Assert.Equal(
            "The connector shop has failed: A record fails in TASK_PUT: No table.",
            FailedConnectors.Of(ConnectorFacts.Of(new ConnectorStatus("shop", "sink", "", runs, [task])))!.Problem));
    }

    [Fact]
    public void Advice_to_delete_a_group_states_the_cost_and_is_never_given_for_connectors_or_queries()
    {
        var abandoned = Group(members: 0, read: 5);
        foreach (var facts in new[]
        {
            abandoned,
            abandoned with { At = Start.AddDays(1) },
            abandoned with { Limits = new(1, null) },
        })
        {
            Assert.Contains("reads records twice or skips them", Assert.Single(Checks.Check(facts)).Remedy);
            var unclaimed = facts with
            {
                Groups = [facts.Groups[0] with { Lag = facts.Groups[0].Lag with { Group = "connect-shop" } }],
            };
            Assert.DoesNotContain("delete", string.Concat(Checks.Check(unclaimed)));
            foreach (var condition in Enum.GetValues<Condition>())
            {
                Assert.DoesNotContain(
                    "delete", string.Concat(Checks.Check(facts with { Connectors = Connector(condition).Connectors })));
                Assert.DoesNotContain(
                    "delete", string.Concat(Checks.Check(facts with { Queries = Query(condition).Queries })));
            }
        }
    }

    [Theory]
    [InlineData("to-shop", "to-shop")]
    [InlineData("it's $(c); d", @"'it'\''s $(c); d'")]
    [InlineData("--yes", "-- --yes")]
    public void Names_in_suggested_commands_are_quoted_for_the_shell(string name, string word) =>
        Assert.EndsWith($"restart {word}", FailedConnectors.Of(new ConnectorFacts(name, Condition.Failed))!.Remedy);

    [Theory]
    [InlineData(3, "Too few brokers take new replicas")]
    [InlineData(4, "--brokers 2,3,4 ")]
    public void The_advice_for_single_replicas_names_no_cordoned_broker(int brokerCount, string expected)
    {
        var brokers = Enumerable.Range(1, brokerCount)
            .Select(id => new BrokerFacts(id) { Directories = [new("/data") { IsCordoned = id == 1 }] });
        var facts = Topics(Topic(replicas: [1])) with { Brokers = [.. brokers] };
        Assert.Contains(expected, Assert.Single(new SingleCopies().Check(facts)).Remedy);
    }

    /// <summary>Covers the checks for risky topic and broker settings.</summary>
    [Fact]
    public void Settings()
    {
        var single = Topics(Topic(replicas: [1]));
        AssertFinding<SingleCopies>(
            Danger.Warning, "t.", single with { Brokers = ThreeBrokers }, single with { Brokers = ThreeBrokers[..2] });
        AssertFinding<NoBrokerToSpare>(
            Danger.Warning,
            "t.",
            Topics(Topic(settings: ("min.insync.replicas", "3"))),
            Topics(Topic(settings: ("min.insync.replicas", "2"))));
        AssertFinding<UncleanElections>(
            Danger.Warning,
            "t.",
            Topics(Topic(settings: ("unclean.leader.election.enable", "true"))),
            Topics(Topic(settings: ("unclean.leader.election.enable", "false"))));
        var indexed = ("milena.key.index", "true");
        AssertFinding<ExpiringKeyHistories>(
            Danger.Notice,
            "retention.ms=604800000",
            Topics(Topic(settings: [indexed, ("retention.ms", "604800000")])),
            Topics(Topic(settings: [indexed, ("retention.ms", "-1")])));
        AssertFinding<ExpiringKeyHistories>(
            Danger.Notice,
            "retention.bytes=5",
            Topics(Topic(settings: [indexed, ("retention.bytes", "5")])),
            Topics(Topic(settings: [indexed, ("retention.bytes", "5"), ("cleanup.policy", "compact")])));
        var creates = ("auto.create.topics.enable", "true");
        var rules = ("authorizer.class.name", "Standard");
        AssertFinding<AutomaticTopics>(
            Danger.Notice,
            "has ACLs",
            Brokers(BrokerWithSettings(creates, rules)),
            Brokers(BrokerWithSettings(creates)));
    }

    /// <summary>A listener is reported if other machines can reach it without authentication.</summary>
    [Theory]
    [InlineData("PLAINTEXT://0.0.0.0:9092", "", true)]
    [InlineData("PLAINTEXT://:9092", "", true)]
    [InlineData("PLAINTEXT://127.0.0.1:9092", "", false)]
    [InlineData("PLAINTEXT://[::1]:9092", "", false)]
    [InlineData("CLIENTS://10.0.0.1:9092", "CLIENTS:PLAINTEXT,OTHERS:SASL_SSL", true)]
    [InlineData("OTHERS://10.0.0.1:9092", "CLIENTS:PLAINTEXT,OTHERS:SASL_SSL", false)]
    [InlineData("SSL://10.0.0.1:9092", "", true)]
    public void Listeners(string listener, string map, bool isOpen)
    {
        var found = new OpenListeners()
            .Check(
                Brokers(
                    BrokerWithSettings(
                        ("listeners", $"SASL_SSL://0.0.0.0:1,{listener}"), ("listener.security.protocol.map", map))))
            .ToList();
        Assert.Equal(
            isOpen ? [$"The listener {listener} of broker 1 is open to other machines and has no authentication."] : [],
            found.Select(finding => finding.Problem));
    }

    /// <summary>Covers the checks of operating system limits, memory and disks.</summary>
    [Fact]
    public void Machines()
    {
        AssertFinding<OpenFiles>(
            Danger.Serious, "1024", Machine(new(OpenFiles: 1024)), Machine(new(OpenFiles: 1 << 20)));
        AssertFinding<OpenFiles>(Danger.Warning, "65536", Machine(new(OpenFiles: 65536)), Machine(new()));
        AssertFinding<FreeMemory>(
            Danger.Warning,
            "5",
            Machine(new(MemoryBytes: 100, AvailableBytes: 5)),
            Machine(new(MemoryBytes: 100, AvailableBytes: 50)));
        AssertFinding<HugePages>(
            Danger.Notice, "huge pages", Machine(new(HugePages: "always")), Machine(new(HugePages: "madvise")));
        AssertFinding<FileSystems>(
            Danger.Serious,
            "/data lies in memory",
            Machine(new(Data: new("/data", "tmpfs", 100, 50))),
            Machine(new(Data: new("/data", "ext4", 100, 50))));
        AssertFinding<FullDisks>(
            Danger.Serious,
            "/data",
            Machine(new(Data: new("/data", "ext4", 100, 4))),
            Machine(new(Data: new("/data", "ext4", 100, 50))));
        AssertFinding<FullDisks>(
            Danger.Warning,
            "/a of broker 1",
            Brokers(BrokerWithDirectories(new("/a", false, 100, 10))),
            Brokers(BrokerWithDirectories(new("/a", false, 100, 50, GrowthPerHour: 0.1))));
        AssertFinding<RefusedRecords>(
            Danger.Serious,
            "/a: its disk has 9 MiB",
            Brokers(BrokerWithDirectories(new("/a", FreeBytes: 9 << 20, ReservedBytes: 10 << 20))),
            Brokers(
                BrokerWithDirectories(
                    new("/a", FreeBytes: 10 << 20, ReservedBytes: 10 << 20), new("/b", FreeBytes: 0))));
        AssertFinding<FullDisks>(
            Danger.Serious,
            "lasts 5 hours",
            Brokers(BrokerWithDirectories(new("/a", false, 100, 50, GrowthPerHour: 10))),
            Brokers(BrokerWithDirectories(new("/a"))));
    }

    [Fact]
    public void Damaged_records_are_named_with_their_partition_and_offsets()
    {
        static Facts WithDamage(params DamageFacts[] damage) =>
            Brokers(BrokerWithDirectories(new("/a")) with { Report = new NodeReport { Damage = damage } });
        var damage =
            new DamageFacts("orders-0", 5, 8, "a batch with a wrong CRC", IsLost: false, HasOtherReplicas: true);
        AssertFinding<DamagedRecords>(
            Danger.Warning, "cannot read the records of orders-0 at offsets 5 to 7", WithDamage(damage), WithDamage());
        AssertFinding<DamagedRecords>(
            Danger.Serious,
            "orders-0 at offsets 5 to 7",
            WithDamage(damage with { HasOtherReplicas = false }),
            WithDamage());
        AssertFinding<DamagedRecords>(
            Danger.Serious, "has found a loss", WithDamage(damage with { IsLost = true }), WithDamage());
        var facts = WithDamage(damage);
        var both = facts with { Brokers = [facts.Brokers[0], facts.Brokers[0] with { Id = 99 }] };
        Assert.Equal(
            [Danger.Serious, Danger.Serious], new DamagedRecords().Check(both).Select(finding => finding.Danger));
    }

    [Fact]
    public void Records_that_a_mirror_has_skipped_are_the_only_loss_that_leaves_a_cluster_healthy()
    {
        foreach (var kind in Enum.GetValues<LossKind>())
        {
            var facts = WithLoss(kind);

            Assert.EndsWith("milena loss acknowledge orders", Assert.Single(new LostRecords().Check(facts)).Remedy);
            Assert.Equal(kind == LossKind.SkippedByMirror, new ClusterHealth(facts).IsHealthy);
        }
    }

    [Fact]
    public void A_lost_transaction_marker_is_not_described_as_lost_records()
    {
        var facts = WithLoss(LossKind.TransactionMarker);

        var finding = Assert.Single(new LostRecords().Check(facts));

        Assert.Equal(Danger.Serious, finding.Danger);
        Assert.Contains("lacks the marker of a transaction in orders-0 at offsets 5 to 7", finding.Problem);
        Assert.StartsWith("Consumers may get aborted records", finding.Remedy);
    }

    [Fact]
    public void The_remedy_for_damage_names_its_offsets()
    {
        const string expected = "accept-loss=orders-0:5-20 ";
        var damage = new DamageFacts("orders-0", 5, 8, "a wrong CRC", IsLost: false, HasOtherReplicas: false);
        var report = new NodeReport { Damage = [damage, damage with { From = 20, To = 21 }] };

        var findings = new DamagedRecords().Check(Brokers(BrokerWithDirectories(new("/a")) with { Report = report }));

        Assert.Equal(2, findings.Count(finding => finding.Remedy.Contains(expected, StringComparison.Ordinal)));
    }

    [Fact]
    public void A_conflict_with_tiered_storage_reports_no_loss_and_names_its_runbook()
    {
        var damage = new DamageFacts("orders-0", 5, 5, "they differ", IsLost: true, HasOtherReplicas: true)
        {
            ConflictsWithTier = true,
        };
        var facts = Brokers(BrokerWithDirectories(new("/a")) with { Report = new NodeReport { Damage = [damage] } });

        var finding = Assert.Single(new DamagedRecords().Check(facts));

        Assert.Equal(Danger.Serious, finding.Danger);
        Assert.Contains("has a conflict in orders-0 at or after offset 5", finding.Problem);
        Assert.Contains("Resolve a conflict", finding.Remedy);
        Assert.DoesNotContain("reset the groups", finding.Remedy);
    }

    [Fact]
    public void The_remedy_for_records_that_a_follower_has_cut_resets_no_groups()
    {
        var facts = WithLoss(LossKind.CutByFollower);

        var finding = Assert.Single(new LostRecords().Check(facts));

        Assert.Equal(Danger.Serious, finding.Danger);
        Assert.Contains("had committed records of orders-0 from offset 5 on", finding.Problem);
        Assert.Contains("Leave the groups' offsets as they are", finding.Remedy);
        Assert.DoesNotContain("reset the groups", finding.Remedy);
    }

    [Fact]
    public void Findings_are_sorted_by_severity() => Assert.Equal(
        [Danger.Serious, Danger.Warning, Danger.Notice],
        Checks.Check(Machine(new(HugePages: "always", OpenFiles: 65536)) with { QuorumLeader = -1 })
            .Select(finding => finding.Danger));

    [Theory]
    [InlineData("it was deleted before it was read, and reading went on at offset 9", "Raise the topic's retention")]
    [InlineData("a table needs keys", "Give the records keys")]
    public void The_remedy_for_dropped_records_fits_their_cause(string cause, string remedy)
    {
        var facts = new Facts { Queries = new([new("Q1", Condition.Running) { Dropped = new(5, 5, 5, new(cause)) }]) };

        Assert.StartsWith(remedy, Assert.Single(new DroppedRecords().Check(facts)).Remedy, StringComparison.Ordinal);
    }

    private static void AssertFinding<T>(Danger danger, string words, Facts bad, Facts good)
        where T : ICheck, new()
    {
        var finding = Assert.Single(new T().Check(bad));
        Assert.Equal(danger, finding.Danger);
        Assert.Contains(words, finding.Problem);
        Assert.Empty(new T().Check(good));
    }

    private static Facts Machine(MachineFacts machine) => new() { Machine = machine };

    private static Facts Brokers(params BrokerFacts[] brokers) => new() { Brokers = brokers };

    private static Facts Topics(TopicFacts topic) => new() { Topics = [topic] };

    private static BrokerFacts BrokerWithDirectories(DirectoryFacts first, DirectoryFacts? second = null) =>
        new(1) { Directories = second is null ? [first] : [first, second] };

    private static BrokerFacts BrokerWithSettings(params (string Name, string Value)[] settings) =>
        new(1) { Settings = settings.ToDictionary(setting => setting.Name, setting => setting.Value) };

    private static Facts Certificate(double days) =>
        new()
        {
            At = Start,
            Brokers = [new(1) { Report = new() { Certificates = [new("SSL", Start.AddDays(days))] } }],
        };

    private static Facts Connector(Condition condition) =>
        new() { Connectors = new([new("shop", condition, "it is away", Start.AddMinutes(842), "g")]) };

    private static Facts Query(Condition condition) => new() { Queries = new([new("Q1", condition, "g")]) };

    private static Facts QueryWithDrops(long recent) =>
        new()
        {
            Queries = new([new("Q1", Condition.Running) { Dropped = new(5000, recent, 1000, new("it is bad", "N")) }]),
        };

    private static Facts Group(int members, long read) =>
        new()
        {
            At = Start,
            Groups = [new(members, new GroupLag("g", [new PartitionLag(new TopicPartition("t", 0), read, 10, Start)]))],
        };

    private static TopicFacts Topic(
        int? leader = 1, int[]? replicas = null, int[]? inSync = null, params (string Name, string Value)[] settings)
    {
        replicas ??= [1, 2, 3];
        return new(
            new TopicDescription(
                "t",
                default,
                false,
                [new PartitionDescription(0, leader, 0, replicas, inSync ?? replicas, [], null)],
                null),
            settings.ToDictionary(setting => setting.Name, setting => setting.Value));
    }

    private static Facts WithLoss(LossKind kind)
    {
        var loss = new PartitionLoss(kind, FirstOffset: 5, EndOffset: 8, BrokerId: 1, FoundAtMs: 0, "a reason");
        return Brokers(BrokerWithDirectories(new("/a"))) with { Losses = new([new(Id: 1, new("orders", 0), loss)]) };
    }
}
