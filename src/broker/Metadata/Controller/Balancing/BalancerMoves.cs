using System.Collections.Immutable;
using Milena.Metadata.Image;
using Milena.Protocol;

namespace Milena.Metadata.Controller.Balancing;

/// <summary>
/// Tracks the moves that this controller's balancer started. All other moves are an operator's and are left alone.
/// </summary>
/// <remarks>
/// If an operator cancels or redirects a move, it is forgotten and its partition is left alone for
/// <see cref="HoldDuration"/>. A move is cancelled here if its new broker is unregistered, decommissioned, or absent
/// for <see cref="Timeout"/>. The next controller treats these moves as an operator's.
/// </remarks>
internal sealed class BalancerMoves
{
    /// <summary>How long a partition is left alone after an operator changed its move.</summary>
    public static readonly TimeSpan HoldDuration = TimeSpan.FromMinutes(15);

    /// <summary>How long a move waits for an absent broker. Longer than a restart takes.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);

    private readonly Dictionary<(Guid TopicId, int Partition), Own> _moves = [];
    private readonly Dictionary<(Guid TopicId, int Partition), TimeSpan> _heldUntil = [];

    /// <summary>A move that this balancer has started.</summary>
    /// <param name="Adding">The brokers that receive a new replica.</param>
    /// <param name="AwaySince">Since when one of those brokers has been fenced; null if none is.</param>
    private sealed record Own(PartitionMove Move, ImmutableArray<int> Adding, TimeSpan? AwaySince);

    /// <param name="reassigning">The partition with the reassignment started.</param>
    public void Add(PartitionMove move, PartitionRegistration reassigning) =>
        _moves[(move.TopicId, move.Partition)] = new Own(move, reassigning.AddingReplicas, AwaySince: null);

    public bool Has(Guid topicId, int partition) => _moves.ContainsKey((topicId, partition));

    /// <summary>Whether an operator recently cancelled or redirected this partition's move.</summary>
    public bool IsHeld(Guid topicId, int partition) => _heldUntil.ContainsKey((topicId, partition));

    /// <summary>Checks the state of each move.</summary>
    /// <returns>
    /// The records that cancel moves that cannot finish, and a log message for each move that was cancelled or
    /// redirected.
    /// </returns>
    public (List<IMessage> Records, List<string> Notes) ReconcileMoves(
        MetadataImage image, PartitionChanges changes, TimeSpan now)
    {
        var records = new List<IMessage>();
        var notes = new List<string>();
        foreach (var key in _heldUntil.Where(pair => pair.Value <= now).Select(pair => pair.Key).ToList())
        {
            _heldUntil.Remove(key);
        }

        foreach (var (key, tracked) in _moves.ToList())
        {
            var topic = image.FindTopic(key.TopicId);
            var partition = topic?.Find(key.Partition);
            if (partition is null || HasEnded(partition, tracked))
            {
                _moves.Remove(key);
            }
            else if (!IsActive(partition, tracked))
            {
                _moves.Remove(key);
                _heldUntil[key] = now + HoldDuration;
                notes.Add(
                    $"{tracked.Move.Topic}-{tracked.Move.Partition}: somebody else called the move off, or sent it elsewhere; "
                        + $"it stays so for {HoldDuration.TotalMinutes} minutes");
            }
            else if (ShouldCancelMove(image, key, tracked, now)
                && Reassignment.Cancel(partition) is { } reverted
                && changes.ChangePartition(topic!, key.Partition, partition, reverted) is { } record)
            {
                _moves.Remove(key);
                records.Add(record);
                notes.Add(
                    $"{tracked.Move.Topic}-{tracked.Move.Partition}: called off, since one of the brokers {string.Join(',', tracked.Adding)} "
                        + "is gone, or has been away for too long");
            }
        }

        return (records, notes);
    }

    private bool ShouldCancelMove(MetadataImage image, (Guid, int) key, Own tracked, TimeSpan now)
    {
        if (tracked.Adding.Any(id => !image.Brokers.ContainsKey(id) || BalancerSettings.IsLeaving(image, id)))
        {
            return true;
        }

        if (!tracked.Adding.Any(id => image.Brokers[id].Fenced))
        {
            _moves[key] = tracked with { AwaySince = null };
            return false;
        }

        var fencedSince = tracked.AwaySince ?? now;
        _moves[key] = tracked with { AwaySince = fencedSince };
        return now - fencedSince >= Timeout;
    }

    private static bool IsActive(PartitionRegistration partition, Own tracked) =>
        AreSameBrokers(partition.AddingReplicas, tracked.Adding) && HasPlannedTarget(partition, tracked);

    private static bool HasEnded(PartitionRegistration partition, Own tracked) =>
        !Reassignment.IsInProgress(partition) && AreSameBrokers(partition.Replicas, tracked.Move.To);

    private static bool HasPlannedTarget(PartitionRegistration partition, Own tracked) =>
        AreSameBrokers([.. partition.Replicas.Except(partition.RemovingReplicas)], tracked.Move.To);

    private static bool AreSameBrokers(ImmutableArray<int> first, ImmutableArray<int> second) =>
        first.Length == second.Length && first.All(second.Contains);
}
