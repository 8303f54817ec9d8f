using System.Diagnostics;
using System.Globalization;
using Milena.Bench;
using Milena.Faults.Checking;
using Milena.Faults.Copying;
using Milena.Faults.Damage;
using Milena.Faults.Keys;
using Milena.Faults.Kinds;
using Milena.Faults.Load;
using Milena.Faults.Nodes;
using Milena.Faults.Registries;
using Milena.Faults.Remade;
using Milena.Faults.Scheduling;
using Milena.Faults.Transactions;

namespace Milena.Faults;

/// <summary>Starts a cluster under load, injects faults one at a time, and then verifies the stored data.</summary>
public sealed class Campaign
{
    private const string Topic = "load";

    /// <summary>The pause before each fault, so that one fault's outage isn't attributed to the next.</summary>
    private static readonly TimeSpan QuietPeriod = TimeSpan.FromSeconds(2);

    private readonly FaultsOptions _options;
    private readonly TextWriter _output;
    private readonly CancellationToken _cancelled;
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly PartitionHistory[] _histories;
    private readonly List<Violation> _reportedViolations = [];

    // The native library must be loaded before the first client is created.
    static Campaign() => NativeClient.Load();

    private Campaign(FaultsOptions options, TextWriter output, CancellationToken cancelled)
    {
        _options = options;
        _output = TextWriter.Synchronized(output);
        _cancelled = cancelled;
        _histories = [.. Enumerable.Range(0, options.Partitions).Select(partition => new PartitionHistory(partition))];
    }

    /// <param name="output">Takes a line for each fault as it is inflicted.</param>
    /// <exception cref="FaultsException">This machine cannot do any of what is asked for.</exception>
    /// <exception cref="OperationCanceledException">Between two faults.</exception>
    /// <exception cref="TimeoutException">
    /// The cluster did not come back after a fault; the message says what it lacks.
    /// </exception>
    public static CampaignResult Run(FaultsOptions options, TextWriter output, CancellationToken cancelled = default) =>
        new Campaign(options, output, cancelled).Run();

    private CampaignResult Run()
    {
        using var dependencies = new Dependencies(_options.Nodes);
        var kinds = dependencies.Choose(_options, _output.WriteLine);
        using var logs = new CampaignLogs(_options.Logs, _options.Nodes);
        // Use the small disks only if a fault fills one. Otherwise, heavy load could fill them unintentionally.
        var disks = kinds.Any(kind => kind.Needs == Needs.Disks) ? dependencies.Disks : null;
        var hasRegistries = kinds.Any(kind => kind.Needs == Needs.Registries);
        var hasDamageFaults = kinds.Intersect(DamageFaults.All).Any();
        var powerCutDisks = kinds.Any(kind => kind.Needs == Needs.PowerCuts) ? dependencies.PowerCutDisks : null;
        IReadOnlyList<string> settings = [.. hasDamageFaults ? DamageFaults.Settings : [], .. _options.Settings];
        using var cluster = new RealCluster(
            _options.Nodes, dependencies.Network, disks, dependencies.Clocks, logs.Node, settings, _options.From,
            hasRegistries, health: hasDamageFaults,
            powerCutDisks);
        cluster.Start();
        cluster.CreateTopic(Topic, _options.Partitions);
        var idle = new IdlePartitions(cluster, _options.IdlePartitions, Print);
        using var monitor = _options.Logs is null ? null : new ClusterMonitor(cluster, Topic, _options.Logs);
        using var load = new LoadOnTopic(new LoadSettings(
            cluster.Bootstrap, Topic, _options.Acks, _options.Writers, _options.Rate, _options.ValueBytes, _histories,
            _clock, Print, logs.Writer,
            logs.Group)
        {
            HasAllGroups = _options.HasAllGroups,
        });
        Action<ViolationKind, string> reportWithoutPartition = (kind, what) => ReportViolation(kind, -1, what);
        var remade = new Lazy<RemadeLoad>(
            () => new RemadeLoad(cluster, Topic, _clock, new Random(_options.Seed), reportWithoutPartition));
        using var registries = new RegistryLoad(cluster, _options.Seed, reportWithoutPartition);
        using var keys = _options.KeyWriters == 0 ? null : new KeyLoad(
            cluster, _options.KeyWriters, _options.Seed, () => _clock.Elapsed, reportWithoutPartition);
        using var schedules = _options.Schedules == 0 ? null : new ScheduleLoad(
            cluster,
            _options.Partitions,
            _options.Schedules,
            _options.Seed,
            kinds.Any(kind => kind.Needs == Needs.Clocks),
            reportWithoutPartition);
        using var copying = new CopyLoad(cluster, _options.Partitions, reportWithoutPartition);
        using var transactions = _options.Transactions == 0 ? null : new TransactionLoad(
            cluster, Topic, _options.Partitions, _options.Transactions, _options.Seed, () => _clock.Elapsed,
            reportWithoutPartition);
        var faults = InflictAll(cluster, idle, kinds, load, remade, registries, keys, copying, transactions);
        registries.Stop();
        foreach (var problem in load.Finish())
        {
            ReportViolation(ViolationKind.Unavailable, -1, problem);
        }

        var keyViolations = keys?.Finish(Print) ?? [];
        if (schedules is not null)
        {
            schedules.Finish();
            Print($"{schedules.Delivered} schedules delivered, at most {schedules.MaxLateness.TotalSeconds:F1} s late");
        }

        var copyViolations = copying.Finish(_histories);
        var transactionViolations = transactions?.Finish(
            [.. _histories.Select(history => history.Acknowledged.Max(placed => placed.Offset))])
            ?? [];
        if (transactions is not null)
        {
            Print(
                $"{transactions.Committed} transactions committed, {transactions.Aborted} aborted; {transactions.Restarts} times, an application restarted");
        }

        cluster.WaitUntilAllInSync(Topic);
        if (hasDamageFaults)
        {
            AuditReplicas(cluster);
        }

        // Stop the nodes and compare their log files with what the clients observed.
        var replicas = cluster.Describe(Topic).Select(partition => partition.ReplicaNodes).ToList();
        Parallel.ForEach(cluster.Nodes, node => node.Stop());
        List<Violation> violations =
        [
            .. _reportedViolations,
            .. keyViolations,
            .. copyViolations,
            .. transactionViolations,
            .. load.CommitViolations,
            .. remade.IsValueCreated ? remade.Value.CommitViolations : [],
            .. _histories.SelectMany(
                history => Checker.Check(
                    history,
                    ReadReplicaLogs(cluster, history.Partition, replicas[history.Partition]),
                    ordered: _options.Acks == -1))
        ];
        logs.Keep(
            cluster,
            Topic,
            violations.Select(violation => violation.Partition).Where(partition => partition >= 0).Distinct(),
            partition => replicas[partition]);
        return new(
            Outcome.Of(faults, _histories, load.Commits.AcknowledgedAt(), violations),
            violations,
            _histories.Sum(history => history.Acknowledged.Count),
            _histories.Sum(history => history.Reads.Values.Sum(reads => reads.Count)),
            load.Failed,
            load.Restarts,
            load.NewEpochs,
            load.Hung,
            load.Commits.AcknowledgedAt().Count,
            load.Assignments)
        {
            Schedules = schedules?.Delivered ?? 0,
            Transactions = transactions?.Committed ?? 0,
            Accepted = load.Accepted,
        };
    }

    private List<Inflicted> InflictAll(
        RealCluster cluster,
        IdlePartitions idle,
        IReadOnlyList<FaultKind> kinds,
        LoadOnTopic load,
        Lazy<RemadeLoad> remade,
        RegistryLoad registries,
        KeyLoad? keys,
        CopyLoad copying,
        TransactionLoad? transactions)
    {
        var random = new Random(_options.Seed);
        var pendingKinds = new Queue<FaultKind>();
        var faults = new List<Inflicted>();
        var targets = new DamageTargets(Topic, random);
        var idleGroups = new IdleGroups(load.Settings);
        var began = _clock.Elapsed;
        cluster.WaitUntilAllInSync(Topic);
        do
        {
            _cancelled.ThrowIfCancellationRequested();
            Scene.Hold(QuietPeriod);
            if (pendingKinds.Count == 0)
            {
                // Every kind runs once, in random order, before any kind repeats.
                pendingKinds = new(kinds.OrderBy(_ => random.Next()));
            }

            faults.Add(Inflict(cluster, pendingKinds.Dequeue(), random));
            load.CheckAgain();
        }
        while (faults.Count < _options.MinFaults || _clock.Elapsed - began < TimeSpan.FromSeconds(_options.Seconds));

        return faults;

        Inflicted Inflict(RealCluster nodes, FaultKind kind, Random faultRandom)
        {
            var description = "";
            var from = _clock.Elapsed;
            string[] keyTopics = keys is null ? [] : [KeyLoad.Topic];
            string[] scheduleTopics = _options.Schedules == 0 ? [] : [ScheduleLoad.Topic];
            var scene = new Scene(
                nodes, Topic, _options.Partitions, _options.Acks, faultRandom, remade, registries, copying,
                () => _histories.Sum(history => (long)history.AcknowledgedCount), Begin, ReportViolation)
            {
                Load = load.Settings,
                Targets = targets,
                OtherTopics = [.. keyTopics, .. scheduleTopics],
            };
            if (DamageFaults.All.Contains(kind))
            {
                idleGroups.CommitAsync().GetAwaiter().GetResult();
            }

            kind.Inflict(scene);
            nodes.WaitUntilAllInSync(Topic);
            idle.WaitUntilAllInSync();
            load.WaitForMore();
            keys?.WaitForMore();
            if (remade.IsValueCreated)
            {
                remade.Value.Check();
            }

            foreach (var lost in idleGroups.FindLostAsync().GetAwaiter().GetResult())
            {
                ReportViolation(ViolationKind.CommitLost, -1, lost);
            }

            registries.Check();
            transactions?.WaitForMore();

            var inflicted = new Inflicted(kind, description, from, _clock.Elapsed);
            Print(
                $"  {Report.Silences(Outcome.Of([inflicted], _histories, load.Commits.AcknowledgedAt(), [])[0], DateTime.UtcNow - _clock.Elapsed)}");
            return inflicted;

            void Begin(string faultDescription)
            {
                description = faultDescription;
                from = _clock.Elapsed;
                Print($"{kind.Name}: {faultDescription}");
            }
        }
    }

    private void AuditReplicas(RealCluster cluster)
    {
        var audit = new ReplicaAudit(cluster, Topic);
        foreach (var problem in audit.WaitUntilIntact(audit.All()))
        {
            ReportViolation(ViolationKind.NotRepaired, -1, problem);
        }
    }

    private static List<ReplicaLog> ReadReplicaLogs(RealCluster cluster, int partition, IEnumerable<int> replicas)
    {
        var logs = new List<ReplicaLog>();
        foreach (var id in replicas)
        {
            logs.Add(ReplicaReader.Read(id, cluster.FolderOf(id, Topic, partition), logs));
        }

        return logs;
    }

    private void ReportViolation(ViolationKind kind, int partition, string what)
    {
        var violation = new Violation(kind, partition, _clock.Elapsed, what);
        lock (_reportedViolations)
        {
            _reportedViolations.Add(violation);
        }

        Print($"  {violation}");
    }

    private void Print(string what) =>
        _output.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{DateTime.UtcNow:HH:mm:ss.fff} {_clock.Elapsed.TotalSeconds,7:F1} s  {what}"));
}
