using System.Globalization;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>
/// Shares tasks out, each with all of its partitions. Tasks stay where they are as far as an even result allows, and run on meanwhile. Where instances keep copies of their state, they move to those.
/// </summary>
/// <remarks>To the assignor that does the work, each part of the topology is a topic, and its tasks are the partitions.</remarks>
/// <param name="ownTopics">Made fit for the tasks before they are shared out.</param>
/// <param name="describe">What this instance tells the others.</param>
internal sealed class TaskAssignor(ApplicationSetup setup, InternalTopics ownTopics, Func<MemberNote> describe) : Assignor
{
    /// <summary>What the other assignor reads, which stands in front.</summary>
    private const int GenerationBytes = sizeof(int);

    public override string Name => "milena-streams";

    public override bool IsCooperative => true;

    public override byte[]? UserData(IReadOnlyCollection<TopicPartition>? assigned, int generation) =>
        [.. CooperativeSticky.UserData(assigned, generation)!, .. describe().Write()];

    /// <summary>What the instance says of itself that has sent this; null where it says nothing.</summary>
    public static MemberNote? NoteIn(ReadOnlyMemory<byte>? userData) => userData is { Length: > GenerationBytes } data ? MemberNote.Read(data.Span[GenerationBytes..]) : null;

    /// <exception cref="StreamsException">A topic has grown, and its keys would be parted from their state.</exception>
    public override Dictionary<string, List<TopicPartition>> Assign(IReadOnlyList<MemberSubscription> members, IReadOnlyDictionary<string, AssignableTopic> topics)
    {
        var partitions = topics.ToDictionary(topic => topic.Key, topic => topic.Value.Partitions);
        ownTopics.FollowAsync(partitions, CancellationToken.None).GetAwaiter().GetResult();
        var parts = setup.Parts.ToDictionary(part => PartOf(part.Id), part => setup.TopicsOf(part, partitions.Keys).ToList());
        var tasks = parts.ToDictionary(part => part.Key, part => new AssignableTopic(part.Value.Select(topic => partitions[topic]).DefaultIfEmpty(0).Max()));
        var owners = members.Select(member => member with { Topics = [.. tasks.Keys], Owned = [.. TasksOf(member.Owned, parts)] }).ToList();
        var shares = CooperativeSticky.Assign(owners, tasks);
        if (setup.Options.StandbyCopies > 0)
        {
            var withState = setup.Parts.Where(setup.HasState).Select(part => PartOf(part.Id)).ToHashSet();
            KeepUntilCopied(shares, owners, task => withState.Contains(task.Topic));
        }

        PreferCopies(shares, owners);
        return shares.ToDictionary(
            share => share.Key,
            share => share.Value.SelectMany(task => parts[task.Topic].Where(topic => task.Partition < partitions[topic]).Select(topic => new TopicPartition(topic, task.Partition))).ToList());
    }

    /// <summary>Has tasks move only to instances that have their state: elsewhere they would stand still until it is fetched. Members give up others in their place, or keep them for now.</summary>
    internal static void KeepUntilCopied(Dictionary<string, List<TopicPartition>> shares, IReadOnlyList<MemberSubscription> members, Func<TopicPartition, bool> hasState)
    {
        var given = shares.Values.SelectMany(share => share).ToHashSet();
        var sizes = shares.ToDictionary(share => share.Key, share => share.Value.Count);
        var claims = members.SelectMany(member => member.Owned).CountBy(task => task).ToDictionary();
        var notes = members.ToDictionary(member => member.MemberId, member => (NoteIn(member.UserData)?.Instance, Ready: NoteIn(member.UserData)?.Ready.Select(TaskOf).ToHashSet() ?? []));
        foreach (var member in members)
        {
            var leaving = member.Owned.Where(task => !given.Contains(task)).ToList();
            if (leaving.Exists(task => claims[task] > 1))
            {
                // Two members that say they have the same task both have to give it up.
                continue;
            }

            var (id, instance) = (member.MemberId, notes[member.MemberId].Instance);
            var withRoom = notes.Where(other => sizes[other.Key] < sizes[id]).Select(other => other.Value).ToList();
            var moving = leaving.Concat(member.Owned.Except(leaving))
                .Where(task => !hasState(task) || withRoom.Exists(other => other.Instance == instance || other.Ready.Contains(task))).Take(leaving.Count).ToHashSet();
            shares[id] = [.. shares[id].Concat(leaving).Where(task => !moving.Contains(task))];
        }
    }

    /// <summary>Gives tasks that no member runs to those with a copy of their state. How many each member has stays as it is.</summary>
    internal static void PreferCopies(Dictionary<string, List<TopicPartition>> shares, IReadOnlyList<MemberSubscription> members)
    {
        var notes = members.ToDictionary(member => member.MemberId, member => NoteIn(member.UserData));
        var copied = notes.ToDictionary(note => note.Key, note => note.Value?.Copies.Select(TaskOf).ToHashSet() ?? []);
        var ready = notes.ToDictionary(note => note.Key, note => note.Value?.Ready.Select(TaskOf).ToHashSet() ?? []);
        if (copied.Values.All(tasks => tasks.Count == 0))
        {
            return;
        }

        var owned = members.SelectMany(member => member.Owned).ToHashSet();
        var free = shares.SelectMany(share => share.Value.Where(task => !owned.Contains(task)).Select(task => (Task: task, Member: share.Key))).ToList();
        var places = shares.ToDictionary(share => share.Key, share => share.Value.RemoveAll(task => !owned.Contains(task)));
        // The tasks with the fewest copies choose first, and those without any get what is left.
        foreach (var (task, chosen) in free.OrderBy(one => copied.Values.Count(tasks => tasks.Contains(one.Task)) is > 0 and var count ? count : int.MaxValue))
        {
            var member = places.Where(one => one.Value > 0).OrderByDescending(one => ready[one.Key].Contains(task)).ThenByDescending(one => copied[one.Key].Contains(task)).ThenByDescending(one => one.Key == chosen).ThenByDescending(one => one.Value).First().Key;
            shares[member].Add(task);
            places[member]--;
        }
    }

    private static TopicPartition TaskOf(TaskId task) => new(PartOf(task.Part), task.Partition);

    private static string PartOf(int id) => id.ToString(CultureInfo.InvariantCulture);

    private static IEnumerable<TopicPartition> TasksOf(IEnumerable<TopicPartition> owned, Dictionary<string, List<string>> parts) =>
        owned.SelectMany(partition => parts.Where(part => part.Value.Contains(partition.Topic)).Select(part => new TopicPartition(part.Key, partition.Partition))).Distinct();
}
