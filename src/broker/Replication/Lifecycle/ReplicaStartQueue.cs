using Milena.Model;

namespace Milena.Replication;

/// <summary>The start-up stage of a replica that is assigned to this broker but has no role yet.</summary>
internal enum StartStage
{
    /// <summary>The replica waits for other replicas to start first.</summary>
    Waits,

    /// <summary>The replica's log is being created.</summary>
    MakesLog,

    /// <summary>The replica's actor has been sent its role.</summary>
    HasRole,
}

/// <summary>A replica that is assigned to this broker and has no role yet.</summary>
/// <param name="role">The role to send to its actor, or the role last sent.</param>
internal sealed class ReplicaStart(ReplicaId id, TopicPartition partition, ReplicaActor.Assign role)
{
    public ReplicaId Id => id;

    public TopicPartition Partition => partition;

    public ReplicaActor.Assign Role { get; set; } = role;

    public StartStage Stage { get; set; }

    /// <summary>
    /// The replica was reassigned or its topic deleted while its log was being created. It is retired afterwards.
    /// </summary>
    public bool IsWithdrawn { get; set; }

    /// <summary>The timestamp at which the replica left the <see cref="StartStage.Waits"/> stage.</summary>
    public long StartedAt { get; set; }
}

/// <summary>
/// The replicas that have no role yet. Only a few start at a time, because each opens a log and takes its role on
/// threads that the rest of the node needs too.
/// </summary>
/// <remarks>Not thread-safe: it belongs to one actor.</remarks>
/// <param name="max">How many replicas may start at once.</param>
/// <param name="timeout">
/// After this time a replica no longer blocks others from starting, because its log may never open.
/// </param>
internal sealed class ReplicaStartQueue(int max, TimeSpan timeout, TimeProvider time)
{
    private readonly Dictionary<ReplicaId, ReplicaStart> _startsById = [];
    private readonly Queue<ReplicaStart> _waiting = new();

    /// <summary>The replicas that are starting now, and count against the limit.</summary>
    private readonly List<ReplicaStart> _starting = [];

    public ReplicaStart? Find(ReplicaId id) => _startsById.GetValueOrDefault(id);

    /// <summary>Adds a replica to the queue; <see cref="DequeueStartable"/> returns it when its turn comes.</summary>
    public void Add(ReplicaStart start)
    {
        _startsById.Add(start.Id, start);
        _waiting.Enqueue(start);
    }

    /// <summary>Removes a replica that has got a role, cannot start, or is no longer wanted.</summary>
    /// <returns>Its start-up state; null if it was not starting.</returns>
    public ReplicaStart? End(ReplicaId id)
    {
        if (!_startsById.Remove(id, out var ended))
        {
            return null;
        }

        _starting.Remove(ended);
        return ended;
    }

    /// <summary>The replicas whose logs should be created now.</summary>
    public IEnumerable<ReplicaStart> DequeueStartable()
    {
        _starting.RemoveAll(start => time.GetElapsedTime(start.StartedAt) > timeout);
        while (_starting.Count < max && _waiting.TryDequeue(out var next))
        {
            if (Find(next.Id) == next)
            {
                next.Stage = StartStage.MakesLog;
                next.StartedAt = time.GetTimestamp();
                _starting.Add(next);
                yield return next;
            }
        }
    }
}
