using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>Names the <see cref="ResultCut"/>s of an active <see cref="SingleTask"/>.</summary>
internal sealed class TaskCuts
{
    private readonly ApplicationSetup _setup;
    private readonly ThreadTask _task;
    private readonly CutFinder _finder;
    private readonly string _resultTopic;

    /// <summary>For each partition of the result topic, the offset behind all results that are written.</summary>
    private readonly List<long> _writtenEnds = [];
    private ResultCut? _latest;

    /// <inheritdoc cref="InputGate" path="/param"/>
    public TaskCuts(ApplicationSetup setup, ThreadTask task, Action wake)
    {
        var layout = setup.Topology.SingleTask!;
        _setup = setup;
        _task = task;
        _finder = new CutFinder(setup.Client.Admin, setup.Options.FindCutGroup);
        _resultTopic = layout.ResultTopic;
        Gate = layout.UpstreamResults.Count > 0 ? new InputGate(setup, task.Task, _finder, wake) : null;
    }

    /// <summary>Null if the task reads no results of others, so that every commit is at a cut.</summary>
    public InputGate? Gate { get; }

    /// <summary>Takes the latest cut over from the task's previous owner.</summary>
    public void ResumeAt(IEnumerable<CommittedOffset> committed) => _latest = ResultCut.FindLatest(committed);

    /// <summary>Finds the results that were written since the latest cut. Call it before the first record.</summary>
    /// <exception cref="ClientException">The cluster does not respond.</exception>
    public async Task OpenAsync(CancellationToken cancellation)
    {
        // High watermarks, because the markers of the previous owner's last commit may not have arrived yet.
        var logEnds = await _finder.ListEndsAsync(_resultTopic, isStable: false, cancellation);
        foreach (var (index, logEnd) in logEnds.Index())
        {
            var partition = new TopicPartition(_resultTopic, index);

            // Forget what an earlier task of this thread has written.
            _task.Output.Producer.TakeAcknowledgedEndOffset(partition);
            _writtenEnds.Add(Math.Max(logEnd, _latest?.FindEnd(partition) ?? 0));
        }

        _latest ??= new ResultCut(Number: 0, [(_resultTopic, logEnds)]);
    }

    /// <summary>Names a cut if the task is at one. Call it in a commit, after the producer is flushed.</summary>
    /// <returns>Whether there is a new cut, which must be committed.</returns>
    public bool TryNameCut()
    {
        if (Gate is { IsAtTarget: false })
        {
            return false;
        }

        Gate?.AllowNextTarget();
        UpdateWrittenEnds();
        List<(string Topic, long[] Ends)> topics =
            [(_resultTopic, [.. _writtenEnds]), .. ListPositions(), .. Gate?.Target!.Topics ?? []];
        var cut = new ResultCut(_latest!.Number + 1, [.. topics.DistinctBy(entry => entry.Topic)]);
        if (_latest.HasInputs && cut.HasSameEnds(_latest))
        {
            return false;
        }

        _latest = cut;
        return true;
    }

    /// <summary>Adds the latest cut to a commit, which may overwrite the offsets that had it.</summary>
    /// <param name="all">All offsets of the task. A long cut takes unchanged ones into the commit.</param>
    public Dictionary<TopicPartition, CommittedOffset> AddTo(
        Dictionary<TopicPartition, CommittedOffset> positions,
        IEnumerable<KeyValuePair<TopicPartition, CommittedOffset>> all)
    {
        var marked = positions.ToDictionary();
        var unchanged = all.Where(offset => !positions.ContainsKey(offset.Key));
        foreach (var (partition, offset) in _latest!.SpreadOver(positions.Concat(unchanged)))
        {
            marked[partition] = offset;
        }

        return marked;
    }

    private void UpdateWrittenEnds()
    {
        var partitionCount = _setup.Client.Cluster.View.Topics.GetValueOrDefault(_resultTopic)?.Partitions.Length ?? 0;
        while (_writtenEnds.Count < partitionCount)
        {
            _writtenEnds.Add(0);
        }

        for (var index = 0; index < _writtenEnds.Count; index++)
        {
            var end = _task.Output.Producer.TakeAcknowledgedEndOffset(new TopicPartition(_resultTopic, index));
            if (end > 0)
            {
                _writtenEnds[index] = end;
            }
        }
    }

    private IEnumerable<(string Topic, long[] Ends)> ListPositions()
    {
        foreach (var partitions in _task.Task.Partitions.GroupBy(partition => partition.Topic))
        {
            var ends = new long[partitions.Max(partition => partition.Partition) + 1];
            foreach (var partition in partitions)
            {
                ends[partition.Partition] = _task.Task.GetQueue(partition).ProcessedEndOffset ?? 0;
            }

            yield return (partitions.Key, ends);
        }
    }
}
