using System.Collections.Concurrent;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Bench.Large;

/// <summary>
/// Many real nodes on this machine, in racks. The first three vote and hold no partitions. Each node's log is kept in
/// <see cref="LogFolder"/>.
/// </summary>
internal sealed class RackedCluster : IDisposable
{
    public const int Racks = 5;
    public const int Voters = 3;

    private const string Host = "127.0.0.1";

    /// <summary>Each start keeps a core busy for a few seconds.</summary>
    private const int StartedAtOnce = 3;

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private readonly List<Member> _members;
    private readonly string[] _settings;
    private readonly ConcurrentQueue<string> _logLines = new();
    private readonly CancellationToken _stop;

    public RackedCluster(int nodes, IEnumerable<KeyValuePair<string, string>> settings, CancellationToken stop)
    {
        _stop = stop;
        _settings = [.. settings.SelectMany(setting => new[] { "--set", $"{setting.Key}={setting.Value}" })];
        _members = [.. Enumerable.Range(1, nodes).Select(CreateMember)];
    }

    public string LogFolder { get; } = Directory.CreateTempSubdirectory("bench-large-").FullName;

    public string Bootstrap => string.Join(',', _members.Take(Voters).Select(member => member.Process.Address));

    public IEnumerable<NodeProcess> Running =>
        _members.Select(member => member.Process).Where(process => process.IsRunning);

    public async Task StartAsync()
    {
        foreach (var batch in _members.Chunk(StartedAtOnce))
        {
            _stop.ThrowIfCancellationRequested();
            await RunOnEachAsync(batch, StartNode);
        }

        await WaitUntilAsync(() => ReadMetadata(topic: null).Brokers.Count == _members.Count, "all nodes serve");
    }

    /// <summary>Restarts all nodes. No partition has two replicas in a rack, so nodes of one rack go together.</summary>
    public async Task RestartByRackAsync(string topic)
    {
        foreach (var rack in _members.GroupBy(member => member.Rack))
        {
            foreach (var batch in rack.Chunk(StartedAtOnce))
            {
                _stop.ThrowIfCancellationRequested();
                await RunOnEachAsync(batch, RestartNode);
            }

            await WaitUntilInSyncAsync(topic);
        }
    }

    /// <summary>Kills the nodes of the rack that has the controller.</summary>
    public void KillRackOfController()
    {
        var rack = _members[ReadQuorum().LeaderId - 1].Rack;
        Parallel.ForEach(_members.Where(member => member.Rack == rack), member => member.Process.Kill());
    }

    /// <summary>Waits until each partition has a leader, and exactly its running replicas are in sync.</summary>
    public Task WaitUntilInSyncAsync(string topic)
    {
        var running = _members.Where(member => member.Process.IsRunning).Select(member => member.Id).ToHashSet();
        return WaitUntilAsync(
            () => ReadMetadata(topic).Topics is [{ Partitions: [_, ..] partitions }] && partitions.All(IsInSync),
            "all running replicas are in sync");

        bool IsInSync(MetadataResponse.MetadataResponsePartition partition) =>
            running.Contains(partition.LeaderId)
            && partition.IsrNodes.Order().SequenceEqual(partition.ReplicaNodes.Where(running.Contains).Order());
    }

    public DescribeQuorumResponse.PartitionData ReadQuorum()
    {
        var request = new DescribeQuorumRequest
        {
            Topics = [new() { TopicName = TopicNames.ClusterMetadata, Partitions = [new()] }],
        };
        List<DescribeQuorumResponse.TopicData> topics = [];
        Wait.Until(TryRead, () => "the quorum has a leader");
        return topics[0].Partitions[0];

        bool TryRead()
        {
            topics = SendRequest<DescribeQuorumResponse>(ApiKey.DescribeQuorum, 2, request).Topics;
            return topics is [{ Partitions: [{ ErrorCode: ErrorCode.None }] }];
        }
    }

    public int CountLogLines(string text) => _logLines.Count(line => line.Contains(text, StringComparison.Ordinal));

    public void Dispose()
    {
        Parallel.ForEach(_members, member => member.Process.Dispose());
        File.WriteAllLines(Path.Combine(LogFolder, "nodes.log"), _logLines);
    }

    private static Task RunOnEachAsync(IEnumerable<Member> members, Action<Member> action) => Task.WhenAll(
        members.Select(member => Task.Factory.StartNew(() => action(member), TaskCreationOptions.LongRunning)));

    private Member CreateMember(int id)
    {
        var process = new NodeProcess(port: FreePorts.InARow(1)) { OnLine = line => _logLines.Enqueue($"{id} {line}") };
        return new Member(id, Rack: id % Racks, $"{Host}:{FreePorts.InARow(2)}", process);
    }

    private void StartNode(Member member)
    {
        var join = string.Join(',', _members.Take(Voters).Select(voter => voter.ClusterAddress));
        string[] cordon = member.Id <= Voters ? ["--set", "cordoned.log.dirs=*"] : [];
        member.Process.Start(
        [
            "--node-id", $"{member.Id}", "--cluster-listen", member.ClusterAddress, "--join", join,
            "--set", $"broker.rack=rack-{member.Rack}", .. cordon, .. _settings,
        ]);
    }

    private void RestartNode(Member member)
    {
        var exitCode = member.Process.Stop();
        if (exitCode != 0)
        {
            throw new BenchException($"Node {member.Id} has stopped with exit code {exitCode}.", BenchException.Failed);
        }

        StartNode(member);
    }

    /// <remarks>It asks rarely, because describing thousands of partitions is itself a load.</remarks>
    private async Task WaitUntilAsync(Func<bool> condition, string expected)
    {
        var startedAt = TimeProvider.System.GetTimestamp();
        while (!condition())
        {
            if (TimeProvider.System.GetElapsedTime(startedAt) > Wait.Timeout)
            {
                throw new TimeoutException($"Not within {Wait.Timeout}: {expected}");
            }

            await Task.Delay(PollInterval, _stop);
        }
    }

    private MetadataResponse ReadMetadata(string? topic)
    {
        var request = new MetadataRequest
        {
            Topics = topic is null ? [] : [new() { Name = topic }],
            AllowAutoTopicCreation = false,
        };
        return SendRequest<MetadataResponse>(ApiKey.Metadata, 12, request);
    }

    private TResponse SendRequest<TResponse>(ApiKey key, short version, IRequestMessage request)
        where TResponse : class, IResponseMessage =>
        Raw.LoadTarget.SendRequest<TResponse>(Running.First().Port, key, version, request);

    private sealed record Member(int Id, int Rack, string ClusterAddress, NodeProcess Process);
}
