using System.Text;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>
/// Clients that compete for a few keys: each reads a key's version, and appends on the condition of that version.
/// The keys must be linearizable.
/// </summary>
internal sealed class KeyWorkload(SimulatedCluster cluster, SimulatedPartition partition) : IWorkload
{
    private const int ClientCount = 3;
    private const double AppendShare = 0.5;

    private static readonly TimeSpan MaxPause = TimeSpan.FromMilliseconds(400);
    private static readonly string[] Keys = ["left", "right"];

    private readonly SimulatedClient _client = cluster.CreateClient("keys");
    private readonly RecordHistory _history = new(partition);

    /// <summary>The highest version of each key that any client has been told.</summary>
    private readonly Dictionary<string, long> _knownVersions = Keys.ToDictionary(key => key, _ => KeyVersion.None);

    private readonly HashSet<(string Key, long Version)> _reportedVersions = [];

    public static (string, string)[] TopicConfigs { get; } = [(KeyIndexes.Setting, "true")];

    public Task RunAsync() => _client.Process.RunAllAsync([.. Enumerable.Repeat(RunClientAsync, ClientCount)]);

    public async Task CheckAsync()
    {
        var log = await new PartitionReader(_client.RouteToLeader(partition), partition).ReadToEndAsync();
        _history.CheckNoneIsLost(log);
        var versions = Keys.ToDictionary(key => key, _ => KeyVersion.None);
        foreach (var (offset, (key, expectedVersion)) in log)
        {
            if (expectedVersion != $"{versions[key]}")
            {
                throw new ViolationException(
                    $"The append at offset {offset} expected version {expectedVersion} of {key}, not {versions[key]}.");
            }

            versions[key] = offset;
        }

        var stored = log.Select(record => (record.Content.Key, record.Offset));
        if (_reportedVersions.Except(stored).ToList() is [var lost, ..])
        {
            throw new ViolationException($"A client was told a version that the log lacks: {lost}.");
        }
    }

    private Task RunClientAsync()
    {
        var leader = _client.RouteToLeader(partition);
        return _client.RepeatThroughFaultsAsync(MaxPause, async () =>
        {
            var key = _client.Random.Pick(Keys);
            var version = await ReadVersionAsync(leader, key);

            // A client that only reads stays with a leader that was replaced, until that leader rejects it.
            if (cluster.HaveFaultsEnded || _client.Random.Chance(AppendShare))
            {
                await AppendAsync(leader, key, version);
            }
        });
    }

    private async Task<long> ReadVersionAsync(BrokerRoute leader, string key)
    {
        var knownBefore = _knownVersions[key];
        var request = new ReadKeyRequest
        {
            TopicId = partition.TopicId,
            PartitionIndex = partition.Index,
            Key = Encoding.UTF8.GetBytes(key),
        };
        var response = await leader.SendAsync(request, response => response.ErrorCode);
        RecordVersion(key, response.Version, knownBefore);
        return response.Version;
    }

    private async Task AppendAsync(BrokerRoute leader, string key, long expectedVersion)
    {
        var knownBefore = _knownVersions[key];
        var content = new RecordContent(key, $"{expectedVersion}");
        var append = new AppendToKeysRequest.KeyAppend
        {
            TopicId = partition.TopicId,
            PartitionIndex = partition.Index,
            ExpectedVersion = expectedVersion,
            Records = new Records(RecordContent.BuildBatch(new RecordBatchBuilder(), _client.NowMs, content)),
        };
        var request = new AppendToKeysRequest { TimeoutMs = BrokerRoute.BrokerTimeoutMs, Appends = [append] };
        var response = await leader.SendAsync(request, response => response.Results[0].ErrorCode, KeyIndexes.Conflict);
        var result = response.Results[0];
        RecordVersion(key, result.Version, knownBefore);
        if (result.ErrorCode == ErrorCode.None)
        {
            _history.AddRecord(new StoredRecord(result.Version, content));
        }
    }

    private void RecordVersion(string key, long version, long knownBefore)
    {
        if (version < knownBefore)
        {
            throw new ViolationException($"The key {key} has gone back from version {knownBefore} to {version}.");
        }

        _knownVersions[key] = Math.Max(_knownVersions[key], version);
        if (version != KeyVersion.None)
        {
            _reportedVersions.Add((key, version));
        }
    }
}
