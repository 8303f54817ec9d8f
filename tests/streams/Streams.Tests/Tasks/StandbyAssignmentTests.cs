using Milena.Client;
using Milena.Model;

namespace Milena.Streams.Tests.Tasks;

/// <summary>Tests standby placement, and the assignment of tasks to instances that have a standby.</summary>
public sealed class StandbyAssignmentTests
{
    [Fact]
    public void Standbys_are_placed_on_other_instances_and_are_sticky()
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var names = Enumerable.Range(0, random.Next(1, 6)).Select(i => $"i{i}").ToList();
            var tasks = Enumerable.Range(0, random.Next(1, 30)).Select(i => new TaskId(i % 3, i)).ToList();
            var owners = tasks.ToDictionary(task => task, _ => names[random.Next(names.Count)]);
            var copies = random.Next(1, 4);
            var before = names.ToDictionary(name => name, _ => new List<TaskId>());
            for (var round = 0; round < 2; round++)
            {
                var plan = StandbyPlan.AssignCopies(
                    names.ToDictionary(
                        name => name,
                        name => (
                            (IReadOnlySet<TaskId>)tasks.Where(task => owners[task] == name).ToHashSet(),
                            (IReadOnlySet<TaskId>)before[name].ToHashSet())),
                    copies);
                Assert.All(
                    tasks,
                    task => Assert.Equal(
                        Math.Min(copies, names.Count - 1), plan.Values.Count(copied => copied.Contains(task))));
                Assert.All(plan, pair => Assert.DoesNotContain(pair.Value, task => owners[task] == pair.Key));
                if (round == 1)
                {
                    Assert.Equal(before, plan);
                }

                before = plan;
            }
        }
    }

    [Fact]
    public void A_task_and_its_standbys_are_in_different_zones()
    {
        string[] names = ["a1", "a2", "a3", "b1", "b2", "c1"];
        var plan = StandbyPlan.AssignCopies(
            names.Index().ToDictionary(
                entry => entry.Item,
                entry => ((IReadOnlySet<TaskId>)new HashSet<TaskId> { new(0, entry.Index) },
                    (IReadOnlySet<TaskId>)new HashSet<TaskId>())),
            copies: 2,
            names.ToDictionary(name => name, name => (IReadOnlyCollection<string>)[$"zone={name[0]}"]));
        Assert.All(names.Index(), owner => Assert.Equal(
            "abc",
            string.Concat(
                names.Where(name => name == owner.Item || plan[name].Contains(new(0, owner.Index)))
                    .Select(name => name[0]))));
    }

    [Fact]
    public void Tags_leave_the_subscription_info_readable_for_versions_without_them()
    {
        var info = new SubscriptionInfo("x", null, [], [new TaskId(3, 4)])
        {
            Tags = [SubscriptionInfo.FormatTag(new("a zone", "1_2\n3_4"))],
        };
        Assert.Equal("\nx\n\n3_4 a%20zone=1_2%0A3_4"u8.ToArray(), info.Write());
        Assert.Equal(info.Tags, SubscriptionInfo.Read(info.Write())!.Tags);
        Assert.Equal(info.Ready, SubscriptionInfo.Read(info.Write())!.Ready);
    }

    [Fact]
    public void Standbys_are_kept_while_their_task_migrates()
    {
        TaskId[] tasks = [new(0, 0), new(0, 1), new(0, 2), new(0, 3)];
        var plan = StandbyPlan.AssignCopies(
            new Dictionary<string, (IReadOnlySet<TaskId> Runs, IReadOnlySet<TaskId> Copies)>
            {
                ["old"] = (new HashSet<TaskId>(tasks[..2]), new HashSet<TaskId>()),
                ["new"] = (new HashSet<TaskId>(), new HashSet<TaskId>(tasks)),
            },
            copies: 1);
        Assert.Empty(plan["old"]);
        Assert.Equal(tasks, plan["new"]);
    }

    [Fact]
    public void Unowned_tasks_go_to_a_standby_without_changing_task_counts()
    {
        var shares = new Dictionary<string, List<TopicPartition>>
        {
            ["a"] = [new("0", 0), new("0", 2)],
            ["b"] = [new("0", 1), new("0", 3)],
        };
        TaskAssignor.PreferCopies(
            shares,
            [
                Member("a", [new("0", 0)], new TaskId(0, 1)),
                Member("b", [], new TaskId(0, 0), new TaskId(0, 2), new TaskId(0, 3)),
            ]);
        Assert.Equal([new TopicPartition("0", 0), new("0", 1)], shares["a"]);
        Assert.Equal([new TopicPartition("0", 2), new("0", 3)], shares["b"].OrderBy(task => task.Partition));
    }

    [Fact]
    public void Tasks_move_to_a_new_instance_once_its_standbys_catch_up()
    {
        TopicPartition[] tasks = [new("0", 0), new("0", 1), new("0", 2), new("0", 3)];
        Dictionary<string, List<TopicPartition>> Shared(params TaskId[] copies)
        {
            // What the sticky assignor says: a gives the last two up, and b gets them in the next round.
            var shares = new Dictionary<string, List<TopicPartition>> { ["a"] = [tasks[0], tasks[1]], ["b"] = [] };
            TaskAssignor.KeepUntilCopied(shares, [Member("a", tasks), Member("b", [], copies)], _ => true);
            Assert.Empty(shares["b"]);
            return shares;
        }

        Assert.Equal(tasks, Shared()["a"]);
        Assert.Equal([tasks[1], tasks[2], tasks[3]], Shared(new TaskId(0, 0))["a"]);
        Assert.Equal([tasks[0], tasks[3]], Shared(new TaskId(0, 1), new TaskId(0, 2))["a"]);
        Assert.Equal(
            [tasks[0], tasks[1]], Shared(new TaskId(0, 0), new TaskId(0, 1), new TaskId(0, 2), new TaskId(0, 3))["a"]);
    }

    [Fact]
    public void Subscription_info_round_trips()
    {
        var info =
            new SubscriptionInfo("x", "http://here:1", [new TaskId(0, 12), new TaskId(3, 4)], [new TaskId(3, 4)]);
        var read = SubscriptionInfo.Read(info.Write())!;
        Assert.Equal((info.Instance, info.Address), (read.Instance, read.Address));
        Assert.Equal(info.Copies, read.Copies);
        Assert.Equal(info.Ready, read.Ready);
        Assert.Null(SubscriptionInfo.Read(new SubscriptionInfo("x", null, [], []).Write())!.Address);
        Assert.Null(SubscriptionInfo.Read("something else"u8));
    }

    private static MemberSubscription Member(string id, IReadOnlyList<TopicPartition> owned, params TaskId[] copies) =>
        new(id, ["0"])
        {
            Owned = owned,
            UserData = (byte[])[0, 0, 0, 0, .. new SubscriptionInfo(id, null, copies, copies).Write()],
        };
}
