using Akka.Actor;
using Milena.Model;
using Milena.Replication;

namespace Milena.Coordinators.Runtime;

/// <summary>
/// Keeps one coordinator for each partition of an internal topic that this broker leads, for as long as it leads it.
/// </summary>
public sealed class CoordinatorManager : ReceiveActor
{
    private sealed record LeadershipMoved(Replica Replica) : INoSerializationVerificationNeeded;

    /// <summary>Topics are gone from the committed metadata.</summary>
    /// <param name="Change">The change to apply to each coordinator.</param>
    public sealed record TopicsDeleted(Action<ICoordinator, DateTimeOffset, CoordinatorEffects> Change)
        : INoSerializationVerificationNeeded;

    private readonly CoordinatorActor.Kind _kind;
    private readonly ReplicaDirectory _replicas;
    private readonly CoordinatorDirectory _directory;
    private readonly Dictionary<TopicPartition, (IActorRef Actor, Replica Replica, int Epoch)> _running = [];

    /// <summary>
    /// Replicas whose coordinator starts once the previous coordinator of the partition has stopped. Two coordinators
    /// must never write to the same partition at once.
    /// </summary>
    private readonly Dictionary<TopicPartition, Replica> _successors = [];
    private readonly Action<Replica> _onLeadershipChanged;

    public CoordinatorManager(CoordinatorActor.Kind kind, ReplicaDirectory replicas, CoordinatorDirectory directory)
    {
        _kind = kind;
        _replicas = replicas;
        _directory = directory;
        var self = Self;
        _onLeadershipChanged = replica =>
        {
            if (replica.TopicPartition.Topic == kind.Topic)
            {
                self.Tell(new LeadershipMoved(replica), ActorRefs.NoSender);
            }
        };
        Receive<LeadershipMoved>(moved => OnLeadershipMoved(moved.Replica));
        Receive<Terminated>(OnTerminated);
        Receive<TopicsDeleted>(OnTopicsDeleted);
    }

    public static Props Props(CoordinatorActor.Kind kind, ReplicaDirectory replicas, CoordinatorDirectory directory) =>
        Akka.Actor.Props.Create(() => new CoordinatorManager(kind, replicas, directory));

    protected override void PreStart()
    {
        _replicas.LeadershipChanged += _onLeadershipChanged;
        foreach (var replica in _replicas.All)
        {
            _onLeadershipChanged(replica);
        }
    }

    protected override void PostStop() => _replicas.LeadershipChanged -= _onLeadershipChanged;

    private void OnLeadershipMoved(Replica replica)
    {
        var partition = replica.TopicPartition;
        var leadership = replica.Leadership;
        if (_running.TryGetValue(partition, out var running))
        {
            if (leadership.IsLeader && ReferenceEquals(running.Replica, replica) && running.Epoch == leadership.Epoch)
            {
                return;
            }

            // The notification is about an old replica that has been replaced, not about the running coordinator's.
            if (!leadership.IsLeader && !ReferenceEquals(running.Replica, replica))
            {
                return;
            }

            _successors.Remove(partition);
            if (leadership.IsLeader)
            {
                _successors.Add(partition, replica);
            }

            Context.Stop(running.Actor);
        }
        else if (leadership.IsLeader)
        {
            StartCoordinator(replica, leadership.Epoch);
        }
    }

    private void StartCoordinator(Replica replica, int epoch)
    {
        var props = CoordinatorActor.Props(_kind, replica, epoch, _directory);
        if (Context.System.Dispatchers.HasDispatcher(ReplicaActor.Dispatcher))
        {
            props = props.WithDispatcher(ReplicaActor.Dispatcher);
        }

        var actor = Context.ActorOf(props);
        Context.Watch(actor);
        _running.Add(replica.TopicPartition, (actor, replica, epoch));
    }

    private void OnTerminated(Terminated terminated)
    {
        var partition = _running.FirstOrDefault(running => running.Value.Actor.Equals(terminated.ActorRef)).Key;
        if (partition.Topic is null)
        {
            return;
        }

        _running.Remove(partition);
        if (_successors.Remove(partition, out var successor) && successor.Leadership is { IsLeader: true } leadership)
        {
            StartCoordinator(successor, leadership.Epoch);
        }
    }

    private void OnTopicsDeleted(TopicsDeleted deleted)
    {
        foreach (var (actor, _, _) in _running.Values)
        {
            actor.Tell(new CoordinatorActor.Apply(deleted.Change));
        }
    }
}
