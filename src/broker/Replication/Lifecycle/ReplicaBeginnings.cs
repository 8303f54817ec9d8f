using Milena.Model;

namespace Milena.Replication;

/// <summary>How far a replica has come that is assigned to this broker and has no role yet.</summary>
internal enum BeginningStage
{
    /// <summary>Other replicas begin before it.</summary>
    Waits,

    /// <summary>Its log is being made.</summary>
    MakesLog,

    /// <summary>Its actor has been told its role.</summary>
    IsTold,
}

/// <summary>A replica that is assigned to this broker and has no role yet.</summary>
/// <param name="role">What its actor is to be told, or was told last.</param>
internal sealed class Beginning(ReplicaId id, TopicPartition partition, ReplicaActor.Assign role)
{
    public ReplicaId Id => id;

    public TopicPartition Partition => partition;

    public ReplicaActor.Assign Role { get; set; } = role;

    public BeginningStage Stage { get; set; }

    /// <summary>By now the replica is assigned elsewhere, or its topic is deleted: it ends as soon as it has a role.</summary>
    public bool IsWithdrawn { get; set; }

    /// <summary>When it left <see cref="BeginningStage.Waits"/>.</summary>
    public long StartedAt { get; set; }
}

/// <summary>The replicas that have no role yet. They begin a few at a time, because each opens a log and takes up its role on threads that everything else in the node runs on, too.</summary>
/// <remarks>Not thread-safe: it belongs to one actor.</remarks>
/// <param name="most">How many may begin at once.</param>
/// <param name="patience">A replica that takes longer than this no longer keeps others from beginning: its log may never open.</param>
internal sealed class ReplicaBeginnings(int most, TimeSpan patience, TimeProvider time)
{
    private readonly Dictionary<ReplicaId, Beginning> _all = [];
    private readonly Queue<Beginning> _waiting = new();

    /// <summary>Those that keep others waiting.</summary>
    private readonly List<Beginning> _inFront = [];

    public IReadOnlyCollection<Beginning> All => _all.Values;

    public Beginning? Find(ReplicaId id) => _all.GetValueOrDefault(id);

    /// <summary>Puts a replica behind those that wait; <see cref="Next"/> hands it out.</summary>
    public void Add(Beginning beginning)
    {
        _all.Add(beginning.Id, beginning);
        _waiting.Enqueue(beginning);
    }

    /// <summary>The replica has a role, cannot begin, or is not to begin any more.</summary>
    /// <returns>How far it had come, null where it was not beginning.</returns>
    public Beginning? End(ReplicaId id)
    {
        if (!_all.Remove(id, out var ended))
        {
            return null;
        }

        _inFront.Remove(ended);
        return ended;
    }

    /// <summary>The replicas whose logs are to be made now.</summary>
    public IEnumerable<Beginning> Next()
    {
        _inFront.RemoveAll(one => time.GetElapsedTime(one.StartedAt) > patience);
        while (_inFront.Count < most && _waiting.TryDequeue(out var next))
        {
            if (Find(next.Id) == next)
            {
                (next.Stage, next.StartedAt) = (BeginningStage.MakesLog, time.GetTimestamp());
                _inFront.Add(next);
                yield return next;
            }
        }
    }
}
