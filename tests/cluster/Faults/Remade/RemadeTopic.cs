using System.Diagnostics;
using Milena.Faults.Checking;
using Milena.Faults.Nodes;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Faults.Remade;

/// <summary>
/// A topic of one partition that is deleted and made again under its name. Each time another writer fills it, so that
/// an earlier topic's records can be distinguished.
/// </summary>
/// <param name="minInSync">How many replicas must have a record before it is acknowledged.</param>
/// <param name="clock">Runs since the campaign began.</param>
internal sealed class RemadeTopic(RealCluster cluster, string name, int minInSync, Stopwatch clock, Random random)
{
    private const string Reader = "a reader from the beginning";
    private const int MaxBatches = 8;
    private const int MaxRecords = 10;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(120);

    private PartitionHistory _history = new(partition: 0);
    private PartitionClient _client = new(cluster.Client, name, Guid.Empty);
    private Guid _id;

    public string Name => name;

    /// <summary>As <see cref="Remake"/>; some records may be deleted just before, and some just after.</summary>
    public void RemakeAndDeleteRecords()
    {
        DeleteRecordsAtTimes();
        Remake();
        DeleteRecordsAtTimes();

        void DeleteRecordsAtTimes()
        {
            if (random.Next(3) == 0)
            {
                DeleteRecords();
            }
        }
    }

    /// <summary>Deletes the topic, where there is one, makes it, and writes to it at once.</summary>
    public void Remake()
    {
        var previousId = _id;
        if (previousId != Guid.Empty)
        {
            cluster.DeleteTopic(previousId);
        }

        cluster.CreateTopic(name, [.. cluster.Ids.OrderBy(_ => random.Next()).Take(RealCluster.Replicas)], minInSync);
        Wait.Until(
            () =>
            {
                _id = FetchTopicId();
                return _id != previousId && _id != Guid.Empty;
            },
            Timeout,
            () => $"a node knows the topic {name} that was just made");
        _client = new PartitionClient(cluster.Client, name, _id);
        _history = new PartitionHistory(partition: 0, _history.FirstWriter + 1);
        Write();
    }

    /// <summary>Deletes some of the records, or all that are left.</summary>
    private void DeleteRecords()
    {
        if (_history.StartOffset == EndOffset)
        {
            return;
        }

        var before = random.NextInt64(_history.StartOffset, EndOffset) + 1;
        Wait.Until(
            () => _client.DeleteRecords(before),
            Timeout,
            () => $"the records of {name} below offset {before} are deleted");
        _history.Delete(before);
    }

    /// <summary>Whether a reader from the beginning is given all that is acknowledged and not deleted.</summary>
    public bool IsReadable()
    {
        var read = _client.Read()?.Select(placed => placed.Offset).ToHashSet();
        return read is not null
            && _history.Acknowledged.All(
                placed => placed.Offset < _history.StartOffset || read.Contains(placed.Offset));
    }

    /// <summary>
    /// Checks the topic as a consumer reads it and as it's stored on each node. All replicas must be in sync.
    /// </summary>
    public IReadOnlyList<Violation> Check()
    {
        var now = clock.Elapsed;
        foreach (var record in _client.Read() ?? [])
        {
            _history.Read(Reader, record with { At = now });
        }

        var replicas = new List<ReplicaLog>();
        foreach (var id in cluster.Describe(name)[0].ReplicaNodes)
        {
            replicas.Add(ReplicaReader.Read(id, cluster.FolderOf(id, name, partition: 0), replicas));
        }

        return Checker.Check(_history, replicas, ordered: true);
    }

    /// <summary>The offset behind the last acknowledged record.</summary>
    private long EndOffset => _history.Acknowledged.Max(placed => placed.Offset) + 1;

    private void Write()
    {
        var next = 0L;
        for (var batches = random.Next(MaxBatches) + 1; batches > 0; batches--)
        {
            var count = random.Next(MaxRecords) + 1;
            Wait.Until(() => TryWrite(count), Timeout, () => $"{name} takes records");
        }

        // An unanswered write may have succeeded, so each attempt uses new numbers.
        bool TryWrite(int count)
        {
            var values = Enumerable.Range(0, count).Select(_ => new Value(_history.FirstWriter, next++)).ToList();
            if (_client.Write(values) is not { } offset)
            {
                return false;
            }

            foreach (var (step, value) in values.Index())
            {
                _history.Acknowledge(new(offset + step, value, clock.Elapsed));
            }

            return true;
        }
    }

    private Guid FetchTopicId() =>
        cluster.Client.RequestAny<MetadataResponse>(
            ApiKey.Metadata,
            12,
            new MetadataRequest { Topics = [new() { Name = name }], AllowAutoTopicCreation = false }).Topics[0].TopicId;
}
