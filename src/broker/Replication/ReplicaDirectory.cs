using System.Collections.Concurrent;

namespace Milena.Replication;

/// <summary>The replicas that run on this broker, found without asking an actor: produce and fetch requests start here.</summary>
/// <remarks>They are found by the topic's id: a deleted topic and a new one of the same name may both have replicas here for a moment. Safe for several threads.</remarks>
public sealed class ReplicaDirectory
{
    private readonly ConcurrentDictionary<(Guid TopicId, int Partition), Replica> _replicas = new();
    private readonly ConcurrentDictionary<ReplicaId, InterruptedLead> _interrupted = new();

    /// <summary>A replica took up or gave up leading, or left. Called on its actor's thread: handlers hand on and return.</summary>
    public event Action<Replica>? LeadershipChanged;

    /// <summary>A replica's actor found no log and could make none. Called on its thread.</summary>
    internal event Action<ReplicaId>? NotBegun;

    public IEnumerable<Replica> All => _replicas.Values;

    public int Count => _replicas.Count;

    public Replica? Find(Guid topicId, int partition) => _replicas.GetValueOrDefault((topicId, partition));

    /// <summary>Whether this broker serves the partition as its leader.</summary>
    public bool IsLeading(Guid topicId, int partition) => Find(topicId, partition) is { Leadership.IsLeader: true };

    /// <summary>Completes when this broker leads all of the partitions; false when that took too long.</summary>
    public async Task<bool> WhenLeadingAsync(IReadOnlyCollection<(Guid TopicId, int Partition)> partitions, TimeSpan timeout, TimeProvider time)
    {
        var leading = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        void Look(Replica? changed)
        {
            if (partitions.All(one => IsLeading(one.TopicId, one.Partition)))
            {
                leading.TrySetResult();
            }
        }

        LeadershipChanged += Look;
        try
        {
            Look(null);
            await leading.Task.WaitAsync(timeout, time).ConfigureAwait(false);
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
        finally
        {
            LeadershipChanged -= Look;
        }
    }

    internal void Add(Replica replica)
    {
        _replicas[KeyOf(replica)] = replica;
        LeadershipChanged?.Invoke(replica);
    }

    internal void Remove(Replica replica)
    {
        if (_replicas.TryRemove(KeyValuePair.Create(KeyOf(replica), replica)))
        {
            LeadershipChanged?.Invoke(replica);
        }
    }

    internal void AnnounceNotBegun(ReplicaId id) => NotBegun?.Invoke(id);

    /// <summary>The actor of a replica that leads has ended before its time.</summary>
    internal void NoteInterrupted(ReplicaId id, InterruptedLead lead) => _interrupted[id] = lead;

    internal void ForgetInterrupted(ReplicaId id) => _interrupted.TryRemove(id, out _);

    /// <summary>Null where no actor of the replica has ended while it led.</summary>
    internal InterruptedLead? InterruptedLead(ReplicaId id) => _interrupted.GetValueOrDefault(id);

    private static (Guid TopicId, int Partition) KeyOf(Replica replica) => (replica.Id.TopicId, replica.Id.Partition);
}
