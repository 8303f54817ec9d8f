using System.Runtime.CompilerServices;
using System.Text;
using Milena.Metadata.Quorum;
using Milena.Protocol;

namespace Milena.Broker.Tests.Simulation;

internal sealed class InvariantViolation(string invariant, string what) : Exception($"{invariant}: {what}");

/// <summary>Something that must hold after every step.</summary>
internal abstract class Invariant
{
    public abstract void Check(SimulatedCluster cluster);

    protected void Require(bool holds, [InterpolatedStringHandlerArgument(nameof(holds))] FailureText otherwise)
    {
        if (!holds)
        {
            throw new InvariantViolation(GetType().Name, otherwise.ToString());
        }
    }

    /// <summary>A text that is formatted only if its condition fails. A run checks millions of conditions.</summary>
    [InterpolatedStringHandler]
    protected readonly struct FailureText
    {
        private readonly StringBuilder? _text;

        public FailureText(int literalLength, int formattedCount, bool holds, out bool isNeeded)
        {
            _text = holds ? null : new StringBuilder(literalLength + formattedCount);
            isNeeded = !holds;
        }

        public void AppendLiteral(string literal) => _text!.Append(literal);

        public void AppendFormatted(object? value) => _text!.Append(value);

        public override string ToString() => $"{_text}";
    }
}

internal sealed class OneLeaderPerEpoch : Invariant
{
    private readonly Dictionary<int, int> _leaders = [];

    public override void Check(SimulatedCluster cluster)
    {
        foreach (var node in cluster.Nodes)
        {
            if (!node.IsLeader)
            {
                continue;
            }

            Require(_leaders.TryAdd(node.Machine!.Epoch, node.Id) || _leaders[node.Machine.Epoch] == node.Id,
                $"both {_leaders[node.Machine.Epoch]} and {node.Id} lead in epoch {node.Machine.Epoch}");
        }
    }
}

/// <summary>A vote counts when it is sent to a candidate, or when the candidate itself requests votes.</summary>
internal sealed class AtMostOneVotePerEpoch : Invariant
{
    private readonly Dictionary<(ReplicaKey Voter, int Epoch), ReplicaKey> _votes = [];

    public void RecordVote(ReplicaKey voter, VoteRequest.PartitionData request)
    {
        var candidate = new ReplicaKey(request.ReplicaId, request.ReplicaDirectoryId);
        Require(
            _votes.TryAdd((voter, request.ReplicaEpoch), candidate)
                || _votes[(voter, request.ReplicaEpoch)] == candidate,
            $"{voter} voted for {_votes[(voter, request.ReplicaEpoch)]} and for {candidate} in epoch {request.ReplicaEpoch}");
    }

    public override void Check(SimulatedCluster cluster)
    {
        // RecordVote checks each vote as it is sent.
    }
}

internal sealed class MonotonicHighWatermark : Invariant
{
    private readonly Dictionary<(int Node, int Incarnation), long> _seen = [];

    public override void Check(SimulatedCluster cluster)
    {
        foreach (var node in cluster.Nodes)
        {
            if (node.Machine is null)
            {
                continue;
            }

            var key = (node.Id, node.Incarnation);
            var now = node.Machine!.HighWatermark;
            Require(now >= _seen.GetValueOrDefault(key), $"{node} went back from {_seen[key]} to {now}");
            _seen[key] = now;
        }
    }
}

/// <summary>Every later leader has each committed batch, unchanged and at the same offset.</summary>
internal sealed class CommittedDataSurvives : Invariant
{
    private readonly HashSet<(int Node, int Epoch)> _checkedLeaders = [];

    public override void Check(SimulatedCluster cluster)
    {
        var committed = cluster.CommittedBatches;
        foreach (var node in cluster.Nodes)
        {
            if (!node.IsLeader || node.Machine!.Epoch < cluster.CommittedInEpoch || committed.Count == 0)
            {
                continue;
            }

            var from = _checkedLeaders.Add((node.Id, node.Machine!.Epoch)) ? 0 : committed.Count - 1;
            for (var i = from; i < committed.Count; i++)
            {
                Require(
                    i < node.Disk.Log.Count && node.Disk.Log[i].SameAs(committed[i]),
                    $"{node} leads without the decided batch {committed[i]}");
            }
        }
    }
}

/// <summary>
/// When a leader commits a batch, a majority of the voters have synced it to disk.
/// </summary>
/// <remarks>
/// A voter that was damaged after its acknowledgement counts as long as its checkpoint remembers the batch.
/// </remarks>
internal sealed class CommittedIsDurableOnAMajority : Invariant
{
    private int _checked;

    public override void Check(SimulatedCluster cluster)
    {
        var committed = cluster.CommittedBatches;
        if (committed.Count <= _checked || cluster.CommittedBy is not { IsLeader: true } leader)
        {
            return;
        }

        _checked = committed.Count;
        var last = committed[^1];
        var voters = leader.Machine!.Log.Voters;
        var holders = cluster.Nodes.Count(
            node => voters.Contains(node.Identity.Key) && (HasDurableCopy(node) || HadCopyBeforeDamage(node)));
        Require(
            holders >= voters.Majority,
            $"{last} was called decided by {leader} with {holders} durable copies among the voters {voters}");

        bool HasDurableCopy(SimulatedNode node) =>
            node.Disk.DurableLog.Count >= committed.Count && node.Disk.DurableLog[committed.Count - 1].SameAs(last);

        bool HadCopyBeforeDamage(SimulatedNode node) =>
            node.WasDamaged && node.Disk.Extent?.EpochAt(last.BaseOffset) == last.Epoch;
    }
}

/// <summary>A voter with lost records is no candidate, so a false alarm can prevent an election.</summary>
internal sealed class OnlyDamagedNodesLoseRecords : Invariant
{
    public override void Check(SimulatedCluster cluster)
    {
        foreach (var node in cluster.Nodes)
        {
            var lost = node.Disk.FindLostExtent();
            Require(
                lost is null || node.WasDamaged,
                $"{node} has an intact disk, but a restart would report records up to {lost?.End} as lost");
        }
    }
}

internal sealed class LogsMatchBelowHighWatermark : Invariant
{
    private readonly Dictionary<(int Node, int Incarnation), (int Generation, int Count)> _compared = [];

    public override void Check(SimulatedCluster cluster)
    {
        var committed = cluster.CommittedBatches;
        foreach (var node in cluster.Nodes)
        {
            if (node.Machine is null)
            {
                continue;
            }

            var key = (node.Id, node.Incarnation);
            var before = _compared.GetValueOrDefault(key);
            var at = before.Generation == node.Disk.Generation ? before.Count : 0;
            for (; at < committed.Count && committed[at].EndOffset <= node.Machine!.HighWatermark; at++)
            {
                Require(at < node.Disk.Log.Count && node.Disk.Log[at].SameAs(committed[at]),
                    $"{node} has {(at < node.Disk.Log.Count ? node.Disk.Log[at] : "nothing")} where {committed[at]} was decided, "
                    + $"below its high watermark");
            }

            _compared[key] = (node.Disk.Generation, at);
        }
    }
}

/// <summary>
/// A snapshot holds exactly the committed records below its end offset, and the voters at that offset.
/// </summary>
internal sealed class SnapshotsHoldWhatWasDecided : Invariant
{
    private readonly Dictionary<int, SimulatedSnapshot> _newest = [];

    public override void Check(SimulatedCluster cluster)
    {
        foreach (var node in cluster.Nodes)
        {
            if (node.Disk.NewestSnapshot is not { } snapshot || _newest.GetValueOrDefault(node.Id) == snapshot)
            {
                continue;
            }

            _newest[node.Id] = snapshot;
            var committed = cluster.CommittedBatches.TakeWhile(batch => batch.EndOffset <= snapshot.Id.EndOffset)
                .ToList();
            Require(
                committed.Count == snapshot.Batches.Count
                    && committed.Zip(snapshot.Batches).All(pair => pair.First.SameAs(pair.Second)),
                $"{node} has a snapshot up to {snapshot.Id.EndOffset} that is not what was decided");
            var outline = new LogOutline(VoterSet.Empty);
            committed.ForEach(batch => outline.Appended(batch.Bytes.Span));
            Require(snapshot.Voters is { } voters && voters.All.SequenceEqual(outline.Voters.All, SameVoter),
                $"{node} has a snapshot up to {snapshot.Id.EndOffset} with the voters {snapshot.Voters}, where {outline.Voters} were decided");
        }
    }

    private static readonly EqualityComparer<Voter> SameVoter = EqualityComparer<Voter>.Create(
        (one, other) => one!.Key == other!.Key && one.HasEndpoints(other.Endpoints), voter => voter.Key.GetHashCode());
}

/// <summary>A replica's listener has the committed records, whether they came in a snapshot or one by one.</summary>
internal sealed class ImagesHoldWhatWasDecided : Invariant
{
    private readonly Dictionary<int, (int Images, int Count)> _compared = [];

    public override void Check(SimulatedCluster cluster)
    {
        var committed = cluster.CommittedBatches;
        foreach (var node in cluster.Nodes)
        {
            if (node.Machine is null)
            {
                continue;
            }

            var before = _compared.GetValueOrDefault(node.Id);
            for (var at = before.Images == node.ImageGeneration ? before.Count : 0; at < node.Image.Count; at++)
            {
                Require(at < committed.Count && node.Image[at].SameAs(committed[at]),
                    $"{node} was notified of {node.Image[at]}, where {(at < committed.Count ? committed[at] : "nothing")} was decided");
            }

            _compared[node.Id] = (node.ImageGeneration, node.Image.Count);
            var end = node.Image is [.., var last] ? last.EndOffset : 0;
            Require(
                end == node.Machine!.HighWatermark,
                $"{node} was notified of what is below {end}, and {node.Machine.HighWatermark} is decided");
        }
    }
}

/// <summary>Every batch acknowledged to a client is committed at the acknowledged offset.</summary>
internal sealed class AcknowledgedAppendsSurvive : Invariant
{
    private int _checked;

    public override void Check(SimulatedCluster cluster)
    {
        for (; _checked < cluster.Acknowledged.Count; _checked++)
        {
            var acknowledged = cluster.Acknowledged[_checked];
            var index = cluster.CommittedBatches.BinarySearch(acknowledged, ByOffset);
            Require(index >= 0 && cluster.CommittedBatches[index].SameAs(acknowledged),
                $"the client was notified of {acknowledged}, which was not decided");
        }
    }

    private static readonly Comparer<Batch> ByOffset = Comparer<Batch>.Create(
        (one, other) => one.BaseOffset.CompareTo(other.BaseOffset));
}
