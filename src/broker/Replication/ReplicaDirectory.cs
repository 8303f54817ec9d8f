using System.Collections.Concurrent;
using Milena.Platform;

namespace Milena.Replication;

/// <summary>
/// The replicas that run on this broker, found without asking an actor: produce and fetch requests start here.
/// </summary>
/// <remarks>
/// Replicas are keyed by topic id, because a deleted topic and a new topic with the same name may both have replicas
/// here for a moment. Thread-safe.
/// </remarks>
public sealed class ReplicaDirectory
{
    private readonly ConcurrentDictionary<(Guid TopicId, int Partition), Replica> _replicas = new();
    private readonly ConcurrentDictionary<ReplicaId, InterruptedLeadership> _interrupted = new();
    private readonly LeaderWaiters _leaderWaiters;

    public ReplicaDirectory() => _leaderWaiters = new LeaderWaiters(IsLeading);

    /// <summary>
    /// Raised when a replica's role changes or the replica is removed. Runs on the replica actor's thread, so handlers
    /// must only forward it and return.
    /// </summary>
    public event Action<Replica>? LeadershipChanged;

    /// <summary>
    /// Raised when a replica's actor ends before its first role, because it has no log. Runs on the actor's thread.
    /// </summary>
    internal event Action<ReplicaId>? StartFailed;

    /// <summary>The signal of <see cref="ReplicaHost.NextChange"/>.</summary>
    internal ChangeSignal Changed { get; } = new();

    internal ActiveReplicas Active { get; } = new();

    public IEnumerable<Replica> All => _replicas.Values;

    public int Count => _replicas.Count;

    public Replica? Find(Guid topicId, int partition) => _replicas.GetValueOrDefault((topicId, partition));

    /// <summary>Whether this broker serves the partition as its leader.</summary>
    public bool IsLeading(Guid topicId, int partition) => Find(topicId, partition) is { Leadership.IsLeader: true };

    /// <summary>
    /// Completes when this broker has become leader of each of the partitions; false when that took too long.
    /// </summary>
    public async Task<bool> WhenLeadingAsync(
        IReadOnlyCollection<(Guid TopicId, int Partition)> partitions, TimeSpan timeout, TimeProvider time)
    {
        using var timedOut = new CancellationTokenSource(timeout, time);
        // Wait for the last partition first. Replicas start in order, so most of the others are then already leading.
        foreach (var partition in partitions.Reverse())
        {
            var isLeading = await _leaderWaiters.WaitAsync(partition, timedOut.Token).ConfigureAwait(false);
            if (!isLeading)
            {
                return false;
            }
        }

        return true;
    }

    internal void Add(Replica replica)
    {
        _replicas[GetReplicaKey(replica)] = replica;
        LeadershipChanged?.Invoke(replica);
        if (replica.Leadership.IsLeader)
        {
            _leaderWaiters.Wake(GetReplicaKey(replica));
        }

        Changed.Notify();
    }

    internal void Remove(Replica replica)
    {
        if (_replicas.TryRemove(KeyValuePair.Create(GetReplicaKey(replica), replica)))
        {
            LeadershipChanged?.Invoke(replica);
            Changed.Notify();
        }
    }

    internal void AnnounceStartFailed(ReplicaId id) => StartFailed?.Invoke(id);

    /// <summary>Keeps the state of a leader whose actor has stopped unexpectedly, for the next actor.</summary>
    internal void SaveInterrupted(ReplicaId id, InterruptedLeadership lead) => _interrupted[id] = lead;

    internal void ForgetInterrupted(ReplicaId id) => _interrupted.TryRemove(id, out _);

    /// <summary>Null if no actor of the replica has stopped while it was leader.</summary>
    internal InterruptedLeadership? FindInterruptedLeadership(ReplicaId id) => _interrupted.GetValueOrDefault(id);

    private static (Guid TopicId, int Partition) GetReplicaKey(Replica replica) =>
        (replica.Id.TopicId, replica.Id.Partition);
}
