using Milena.Client;
using Milena.Compatibility.Tests.Differential;
using Milena.Faults.Nodes;
using Milena.Support;
using Milena.Wire;

namespace Milena.Faults.Mirrors;

/// <summary>A cluster at one end of a mirror: nodes of Milena, or one broker of Apache Kafka.</summary>
internal sealed class Site : IAsyncDisposable
{
    public const string Mirror = "old";

    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);

    private static readonly string[] SmallInternalTopics =
        ["offsets.topic.num.partitions=4", "transaction.state.log.num.partitions=4"];

    private readonly RealCluster? _nodes;
    private readonly KafkaProcess? _kafka;
    private readonly CampaignLogs? _logs;

    private Site(string name, RealCluster? nodes, KafkaProcess? kafka, CampaignLogs? logs)
    {
        Name = name;
        _nodes = nodes;
        _kafka = kafka;
        _logs = logs;
        Bootstrap = nodes?.Bootstrap ?? $"127.0.0.1:{kafka!.Port}";
        Client = MilenaClient.Connect(Bootstrap, new ClientOptions { CallTimeout = Timeout });
    }

    public string Name { get; }

    public string Bootstrap { get; }

    public MilenaClient Client { get; }

    public RealCluster Nodes => _nodes ?? throw new InvalidOperationException($"The {Name} is Kafka.");

    public static Site OfMilena(string name, int count, FaultsOptions options)
    {
        var logs = new CampaignLogs(options.Logs is null ? null : Path.Combine(options.Logs, name), count);
        string[] singleNodeSettings = count == 1 ? ["default.replication.factor=1", "min.insync.replicas=1"] : [];
        var nodes = new RealCluster(
            count, onLine: logs.Node, settings: [.. SmallInternalTopics, .. singleNodeSettings, .. options.Settings]);
        try
        {
            return new(name, nodes.Start(), null, logs);
        }
        catch
        {
            nodes.Dispose();
            throw;
        }
    }

    public static Site Source(FaultsOptions options) => options.SourceIsKafka
        ? new("source", null, StartKafka(), null)
        : OfMilena("source", RealCluster.Replicas, options);

    /// <summary>
    /// Runs <c>milena mirror</c> against this cluster, and repeats it while it is refused, as a user would.
    /// </summary>
    /// <param name="print">Takes each rejection.</param>
    public void Command(Action<string> print, string verb, params string[] arguments)
    {
        string? error = null;
        Wait.Until(TryOnce, Timeout, () => $"milena mirror {verb} succeeds: {error}");

        bool TryOnce()
        {
            error = TryCommand(verb, arguments);
            if (error is null)
            {
                return true;
            }

            print($"milena mirror {verb}: {error}");
            Thread.Sleep(TimeSpan.FromSeconds(1));
            return false;
        }
    }

    /// <summary>Starts the mirror in this cluster, and waits until its topics are here.</summary>
    public async Task StartMirrorAsync(
        Site source, IReadOnlyList<string> topics, Action<string> print, params string[] more)
    {
        Command(print, "start", ["--from", source.Bootstrap, "--topics", string.Join(',', topics), .. more]);
        await Wait.UntilAsync(
            async () => !topics.Except((await Client.Admin.ListTopicsAsync()).Select(topic => topic.Name)).Any(),
            () => $"the mirror has created {string.Join(", ", topics)}");
    }

    /// <summary>Waits until all mirrored topics are in a state.</summary>
    public Task AwaitStateAsync(MirrorState state)
    {
        MirrorDescription? mirror = null;
        return Wait.UntilAsync(
            async () =>
            {
                mirror = (await Client.Admin.DescribeMirrorsAsync(Mirror))[0];
                return mirror.Topics.All(topic => topic.State == state);
            },
            () => $"all topics are {state}: {string.Join("; ", mirror!.Topics.Select(topic => $"{topic.Name} is {topic.State} {topic.Note}"))}; "
                + string.Join(
                    "; ",
                    mirror.Rounds.SelectMany(round => round.Notes.Select(note => note.Text).Append(round.Error))
                        .OfType<string>()));
    }

    /// <summary>For each partition, in order.</summary>
    public async Task<long[]> OffsetsAsync(string topic, OffsetSpec which) =>
        [
            .. (await Client.Admin.ListOffsetsAsync(topic, which))
                .OrderBy(pair => pair.Key)
                .Select(pair => pair.Value.Offset ?? -1),
        ];

    /// <summary>Waits until a topic begins and ends here where it does in another cluster.</summary>
    public async Task FollowAsync(Site other, string topic)
    {
        var here = "";
        var there = "";
        await Wait.UntilAsync(
            async () =>
            {
                there = await other.DescribeOffsetRangesAsync(topic);
                here = await DescribeOffsetRangesAsync(topic);
                return there == here;
            },
            () => $"{topic} has the offsets {there} of the {other.Name}; the {Name} has {here}");
    }

    /// <summary>The folders of a partition's replicas.</summary>
    public IReadOnlyList<string> FoldersOf(string topic, int partition) =>
    [
        .. (_nodes?.Ids.SelectMany(_nodes.LogDirectoriesOf) ?? [_kafka!.Data])
            .Select(directory => Path.Combine(directory, $"{topic}-{partition}")).Where(Directory.Exists)
    ];

    /// <summary>
    /// Kills a node with SIGKILL and starts it again. Half of the time it is the controller, on which a mirror's
    /// supervisor runs.
    /// </summary>
    public void KillAndStart(Random random, Action<string> print)
    {
        if (_nodes is null)
        {
            print($"Kafka, the {Name}, is killed");
            _kafka!.Restart();
            return;
        }

        var controller = _nodes.Controller();
        var id = random.Next(2) == 0 ? controller : _nodes.Ids[random.Next(_nodes.Ids.Count)];
        print($"node {id} of the {Name}{(id == controller ? ", its controller," : "")} is killed");
        _nodes.Node(id).Kill();
        Thread.Sleep(TimeSpan.FromSeconds(random.Next(5)));
        _nodes.Start(id);
    }

    public void WaitUntilAllInSync(IEnumerable<string> topics)
    {
        foreach (var topic in topics)
        {
            _nodes?.WaitUntilAllInSync(topic);
        }
    }

    /// <summary>Stops the cluster so that its files no longer change.</summary>
    public void Stop()
    {
        _kafka?.Stop();
        Parallel.ForEach(_nodes?.Nodes ?? [], node => node.Stop());
    }

    public async ValueTask DisposeAsync()
    {
        await Client.DisposeAsync();
        _nodes?.Dispose();
        _kafka?.Dispose();
        _logs?.Dispose();
    }

    private static KafkaProcess StartKafka() => new(
    [
        .. SmallInternalTopics,
        "transaction.state.log.replication.factor=1",
        "transaction.state.log.min.isr=1",
        "log.cleaner.backoff.ms=200",
        "log.cleaner.dedupe.buffer.size=33554432",
    ]);

    private string? TryCommand(string verb, string[] arguments) =>
        Shell.TryRun(NodeProcess.Program, ["mirror", verb, Mirror, .. arguments, "--server", Bootstrap]);

    private async Task<string> DescribeOffsetRangesAsync(string topic) => string.Join(
        ", ",
        (await OffsetsAsync(topic, OffsetSpec.Earliest))
            .Zip(await OffsetsAsync(topic, OffsetSpec.Latest), (start, end) => $"{start}-{end}"));
}
