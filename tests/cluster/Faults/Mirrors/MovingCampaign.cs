using System.Diagnostics;
using Milena.Client;
using Milena.Faults.Checking;
using Milena.Faults.Load;
using Milena.Faults.Transactions;
using Milena.Wire;

namespace Milena.Faults.Mirrors;

/// <summary>
/// Moves applications of three client libraries from the source to its mirror and back, while nodes of both clusters
/// are killed.
/// </summary>
internal sealed class MovingCampaign(
    FaultsOptions options, Site source, Site own, Stopwatch clock, Action<string> print)
{
    private const string LoadTopic = "orders";

    private readonly Random _random = new(options.Seed);
    private readonly PartitionHistory[] _histories =
        [.. Enumerable.Range(0, options.Partitions).Select(number => new PartitionHistory(number))];
    private readonly List<string> _reportedViolations = [];
    private MovedCopier[] _copiers = [];
    private int _kills;

    private string[] Topics => [LoadTopic, .. _copiers.Select(copier => copier.Topic)];

    /// <returns>What was lost, duplicated or otherwise wrong.</returns>
    public async Task<IReadOnlyList<string>> RunAsync()
    {
        await using var java = CreateCopier("java", (topics, ledger) => new JavaCopier(topics, ledger));
        await using var native = CreateCopier(
            "librdkafka", (topics, ledger) => new NativeCopier(topics, 1, new Random(options.Seed), ledger));
        await using var milena = CreateCopier("milena", (topics, ledger) =>
            new TransactionCopier(topics, 2, new Random(options.Seed), ledger, ReportViolation)
            {
                Pause = TimeSpan.FromMilliseconds(300),
            });
        _copiers = [java, native, milena];
        _random.Shuffle(_copiers);
        foreach (var topic in Topics)
        {
            await source.Client.Admin.CreateTopicAsync(topic, options.Partitions);
        }

        await MoveInAsync();
        await using (var writers = StartWriters(own))
        {
            await AwaitCommitsAsync();
            own.Command(print, "back", LoadTopic);
            print("the writers' records flow back to the source");
            await KillDuringAsync(() => Task.CompletedTask);
            await KillForAsync(options.Seconds / 2);
            await writers.StopAsync();
        }

        await MoveBackAsync();
        return await CheckAsync();
    }

    /// <summary>
    /// The copiers move one at a time, and then read a topic that is still mirrored. Its writers move last.
    /// </summary>
    private async Task MoveInAsync()
    {
        await using var writers = StartWriters(source);
        Array.ForEach(_copiers, copier => copier.Start(source));
        await AwaitCommitsAsync();
        await own.StartMirrorAsync(source, Topics, print, "--groups", "*");
        Array.ForEach(_copiers, copier => copier.Watch(own));
        await KillForAsync(options.Seconds / 2);
        foreach (var copier in _copiers)
        {
            await copier.StopAsync();
            await KillDuringAsync(async () =>
            {
                own.Command(print, "switch", copier.Topic);
                await copier.AwaitOffsetsAsync(source, own);
                copier.Start(own);
                print($"{copier.Group} has moved");
            });
            await copier.AwaitCommitsAsync();
        }

        await writers.StopAsync();
        await KillDuringAsync(() => Task.Run(() => own.Command(print, "switch", LoadTopic)));
        print("the writers move");
    }

    private async Task MoveBackAsync()
    {
        await Task.WhenAll(_copiers.Select(copier => copier.StopAsync()));
        // A coordinator of the source that is killed may write a marker twice, which prevents failback of transactions.
        await KillDuringAsync(own, () =>
        {
            own.Command(print, "back", "--all");
            own.Command(print, "back", "--all", "--finish");
            return own.AwaitStateAsync(MirrorState.Following);
        });
        foreach (var copier in _copiers)
        {
            await copier.AwaitOffsetsAsync(own, source);
            copier.Start(source);
        }

        print("all have moved back");
        await using var writers = StartWriters(source);
        await AwaitCommitsAsync();
        await writers.StopAsync();
    }

    private async Task<IReadOnlyList<string>> CheckAsync()
    {
        var ends = await source.OffsetsAsync(LoadTopic, OffsetSpec.Latest);
        foreach (var copier in _copiers)
        {
            await copier.AwaitOffsetsAsync(source, () => Task.FromResult(ends));
            await copier.StopAsync();
            print($"{copier}");
        }

        foreach (var topic in Topics)
        {
            await own.FollowAsync(source, topic);
        }

        Site[] sites = [own, source];
        List<Violation> violations = [];
        foreach (var copier in _copiers)
        {
            violations.AddRange(await copier.CheckAsync(ends, sites));
        }

        foreach (var site in sites)
        {
            site.WaitUntilAllInSync(Topics);
            violations.AddRange(
                _histories.SelectMany(
                    history => Checker.Check(history, ReplicasOf(site, history.Partition), ordered: true)));
        }

        print($"{_histories.Sum(history => history.AcknowledgedCount)} records acknowledged, {_kills} nodes killed");
        return [.. _reportedViolations, .. violations.Select(violation => $"{violation}")];
    }

    private static List<ReplicaLog> ReplicasOf(Site site, int partition) =>
        [.. site.FoldersOf(LoadTopic, partition).Select((folder, index) => ReplicaReader.Read(index + 1, folder, []))];

    private async Task KillForAsync(int seconds)
    {
        var end = clock.Elapsed + TimeSpan.FromSeconds(seconds);
        do
        {
            await KillDuringAsync(() => Task.CompletedTask);
            await AwaitCommitsAsync();
        }
        while (clock.Elapsed < end);
    }

    /// <summary>Kills a node during a step, alternating between the two clusters.</summary>
    private Task KillDuringAsync(Func<Task> step) =>
        KillDuringAsync((options.Seed + _kills) % 2 == 0 ? source : own, step);

    /// <summary>Kills a node in the first seconds of a step. Ends when all replicas are in sync again.</summary>
    private async Task KillDuringAsync(Site site, Func<Task> step)
    {
        _kills++;
        var killing = Task.Run(async () =>
        {
            await Task.Delay(_random.Next(3000));
            site.KillAndStart(_random, print);
        });
        await Task.WhenAll(killing, Task.Run(step));
        site.WaitUntilAllInSync(Topics);
    }

    private Task AwaitCommitsAsync() => Task.WhenAll(_copiers.Select(copier => copier.AwaitCommitsAsync()));

    private MovedCopier CreateCopier(string client, Func<CopyTopics, TransactionLedger, ICopier> create) =>
        new(client, LoadTopic, options.Partitions, () => clock.Elapsed, create);

    private MovedWriters StartWriters(Site site) =>
        new(new LoadSettings(
            site.Bootstrap, LoadTopic, -1, MovedWriters.Count, options.Rate, options.ValueBytes, _histories, clock,
            print,
            _ => { }, null));

    private void ReportViolation(ViolationKind kind, string what) => _reportedViolations.Add($"{kind}: {what}");
}
