using System.Globalization;
using System.IO.Hashing;
using System.Text;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>
/// Assigns whole tasks, each with all its partitions. It is sticky and cooperative, and prefers instances that have a
/// copy of a task's state.
/// </summary>
/// <remarks>
/// It delegates to the cooperative sticky assignor, so a task is a <see cref="TopicPartition"/> here: the topic is the
/// id of its subtopology.
/// </remarks>
/// <param name="describe">Returns the data that this instance sends to the group.</param>
internal sealed class TaskAssignor(
    ApplicationSetup setup, InternalTopics internalTopics, Func<SubscriptionInfo> describe) : Assignor
{
    /// <summary>The size of the cooperative sticky assignor's user data, which comes first.</summary>
    private const int GenerationBytes = sizeof(int);

    public override string Name => "milena-streams";

    public override bool IsCooperative => true;

    public override byte[]? UserData(IReadOnlyCollection<TopicPartition>? assigned, int generation) =>
        [.. CooperativeSticky.UserData(assigned, generation)!, .. describe().Write()];

    /// <summary>Reads the subscription info from a member's user data; null if there is none.</summary>
    public static SubscriptionInfo? ReadSubscriptionInfo(ReadOnlyMemory<byte>? userData)
    {
        if (userData is not { Length: > GenerationBytes } data)
        {
            return null;
        }

        return SubscriptionInfo.Read(data.Span[GenerationBytes..]);
    }

    /// <summary>
    /// Adapts the internal topics to the tasks, so that each task's changelog partitions exist before it is assigned.
    /// </summary>
    /// <exception cref="StreamsException">
    /// A topic has more partitions than before, which would separate its keys from their state.
    /// </exception>
    internal override Task PrepareAsync(IReadOnlyDictionary<string, AssignableTopic> topics) =>
        internalTopics.ReconcileIfChangedAsync(
            topics.ToDictionary(topic => topic.Key, topic => topic.Value.Partitions), CancellationToken.None);

    public override Dictionary<string, List<TopicPartition>> Assign(
        IReadOnlyList<MemberSubscription> members, IReadOnlyDictionary<string, AssignableTopic> topics)
    {
        var sourceTopics = setup.Subtopologies.ToDictionary(
            subtopology => GetPseudoTopic(subtopology.Id),
            subtopology => setup.GetSourceTopics(subtopology, topics.Keys).ToList());
        var subtopologies = sourceTopics.ToDictionary(
            sources => sources.Key, sources => new AssignableTopic(CountTasks(sources.Value)));
        IReadOnlyList<MemberSubscription> candidates =
            setup.Topology.HasOneTask ? [ChooseMember(setup.ApplicationId, members)] : members;
        var taskOwners = members.Select(ToTaskOwner).ToList();

        var assignment = CooperativeSticky.Assign(taskOwners, subtopologies);
        if (setup.Options.StandbyReplicas > 0)
        {
            var stateful = setup.Subtopologies.Where(setup.HasState)
                .Select(subtopology => GetPseudoTopic(subtopology.Id))
                .ToHashSet();
            KeepUntilCopied(assignment, taskOwners, task => stateful.Contains(task.Topic));
        }

        PreferCopies(assignment, taskOwners);
        return assignment.ToDictionary(member => member.Key, member => member.Value.SelectMany(ToPartitions).ToList());

        int CountTasks(List<string> sources) =>
            setup.Topology.CountTasks(sources.Select(topic => topics[topic].Partitions));

        MemberSubscription ToTaskOwner(MemberSubscription member) => member with
        {
            Topics = candidates.Contains(member) ? [.. subtopologies.Keys] : [],
            Owned = [.. ToTasks(member.Owned)],
        };

        IEnumerable<TopicPartition> ToTasks(IEnumerable<TopicPartition> partitions) => partitions
            .SelectMany(partition => sourceTopics.Where(sources => sources.Value.Contains(partition.Topic))
                .Select(sources => new TopicPartition(sources.Key, setup.Topology.GetTaskNumber(partition.Partition))))
            .Distinct();

        IEnumerable<TopicPartition> ToPartitions(TopicPartition task) => sourceTopics[task.Topic]
            .SelectMany(
                topic => setup.Topology.ListPartitions(task.Partition, topics[topic].Partitions),
                (topic, partition) => new TopicPartition(topic, partition));
    }

    /// <summary>
    /// Chooses the member for a topology's only task by rendezvous hashing. A sticky choice would gather the tasks
    /// of all such applications on the instance that starts first.
    /// </summary>
    internal static MemberSubscription ChooseMember(string applicationId, IEnumerable<MemberSubscription> members) =>
        members.MaxBy(
            member => XxHash3.HashToUInt64(
                Encoding.UTF8.GetBytes($"{applicationId} {member.InstanceId ?? member.MemberId}")))!;

    /// <summary>
    /// Lets a stateful task move only to an instance that has its state, because the task would stall during a restore.
    /// If there is no such instance, the current owner gives up another task instead, or keeps the task for now.
    /// </summary>
    /// <param name="assignment">
    /// The tasks of each member. A task that is to move is in no list, because its owner must revoke it first.
    /// </param>
    internal static void KeepUntilCopied(
        Dictionary<string, List<TopicPartition>> assignment,
        IReadOnlyList<MemberSubscription> members,
        Func<TopicPartition, bool> hasState)
    {
        var assigned = assignment.Values.SelectMany(tasks => tasks).ToHashSet();
        var taskCounts = assignment.ToDictionary(member => member.Key, member => member.Value.Count);
        var ownerCounts = members.SelectMany(member => member.Owned).CountBy(task => task).ToDictionary();
        var states = members.ToDictionary(member => member.MemberId, MemberState.FromSubscription);
        foreach (var member in members)
        {
            var toRevoke = member.Owned.Where(task => !assigned.Contains(task)).ToList();
            if (toRevoke.Exists(task => ownerCounts[task] > 1))
            {
                // If two members claim the same task, both must give it up.
                continue;
            }

            var id = member.MemberId;
            var lessLoaded = states.Where(other => taskCounts[other.Key] < taskCounts[id])
                .Select(other => other.Value)
                .ToList();
            bool MayMove(TopicPartition task) =>
                !hasState(task)
                || lessLoaded.Exists(other => other.Instance == states[id].Instance || other.Ready.Contains(task));

            // The tasks that the sticky assignor chose come first, then the member's other tasks as substitutes.
            var moving = toRevoke.Concat(member.Owned.Except(toRevoke)).Where(MayMove).Take(toRevoke.Count).ToHashSet();
            assignment[id] = [.. assignment[id].Concat(toRevoke).Where(task => !moving.Contains(task))];
        }
    }

    /// <summary>
    /// Gives unowned tasks to members that have a copy of their state. The number of tasks per member does not change.
    /// </summary>
    internal static void PreferCopies(
        Dictionary<string, List<TopicPartition>> assignment, IReadOnlyList<MemberSubscription> members)
    {
        var states = members.ToDictionary(member => member.MemberId, MemberState.FromSubscription);
        if (states.Values.All(state => state.Copies.Count == 0))
        {
            return;
        }

        var owned = members.SelectMany(member => member.Owned).ToHashSet();
        var stickyChoices = new List<(TopicPartition Task, string Member)>();
        var freeSlots = new Dictionary<string, int>();
        foreach (var (member, tasks) in assignment)
        {
            stickyChoices.AddRange(tasks.Where(task => !owned.Contains(task)).Select(task => (task, member)));
            freeSlots[member] = tasks.RemoveAll(task => !owned.Contains(task));
        }

        // The tasks with the fewest copies choose first, and those without any get what is left.
        int CountCopies(TopicPartition task) => states.Values.Count(state => state.Copies.Contains(task));
        var scarcestFirst = stickyChoices.OrderBy(choice => CountCopies(choice.Task) == 0)
            .ThenBy(choice => CountCopies(choice.Task));
        foreach (var (task, stickyChoice) in scarcestFirst)
        {
            var best = freeSlots.Keys.Where(member => freeSlots[member] > 0)
                .OrderByDescending(member => states[member].Ready.Contains(task))
                .ThenByDescending(member => states[member].Copies.Contains(task))
                .ThenByDescending(member => member == stickyChoice)
                .ThenByDescending(member => freeSlots[member])
                .First();
            assignment[best].Add(task);
            freeSlots[best]--;
        }
    }

    private static string GetPseudoTopic(int subtopology) => subtopology.ToString(CultureInfo.InvariantCulture);

    /// <summary>
    /// A member's <see cref="SubscriptionInfo"/> in this assignor's terms. Empty for a member that sent none.
    /// </summary>
    private sealed record MemberState(string? Instance, HashSet<TopicPartition> Copies, HashSet<TopicPartition> Ready)
    {
        public static MemberState FromSubscription(MemberSubscription member)
        {
            if (ReadSubscriptionInfo(member.UserData) is not { } info)
            {
                return new(Instance: null, Copies: [], Ready: []);
            }

            return new(info.Instance, ToPseudoPartitions(info.Copies), ToPseudoPartitions(info.Ready));
        }

        private static HashSet<TopicPartition> ToPseudoPartitions(IEnumerable<TaskId> ids) =>
            [.. ids.Select(id => new TopicPartition(GetPseudoTopic(id.Subtopology), id.Partition))];
    }
}
