using Milena.Coordinators.Groups;
using Milena.Support;

namespace Milena.Broker.Tests.Coordinators.Groups;

/// <summary>
/// Clients join, leave and crash at random while coordinators fail over. A failing case shows its seed.
/// </summary>
[Trait("Set", "Full")]
public sealed class RandomizedGroupTests
{
    private const int Steps = 4_000;

    /// <summary>
    /// The time within which a group must stabilize once the faults stop: up to 20 s for the session of a crashed
    /// client, plus two rebalances that each wait up to 30 s for that client.
    /// </summary>
    private static readonly TimeSpan SettlesWithin = TimeSpan.FromSeconds(80);

    private static readonly (int ClientCount, int MaxSize)[] GroupSizes =
        [
            (8, int.MaxValue), (8, int.MaxValue), (3, int.MaxValue), (20, int.MaxValue), (8, 4), (12, 2),
            (1, int.MaxValue), (30, 16),
        ];

    /// <summary>Each case is a seed, a client count and a maximum group size.</summary>
    public static TheoryData<int, int, int> Runs()
    {
        var runs = new TheoryData<int, int, int>();
        foreach (var seed in TestProfile.Seeds(usual: GroupSizes.Length, nightly: 25 * GroupSizes.Length))
        {
            var (clientCount, maxSize) = GroupSizes[(seed - 1) % GroupSizes.Length];
            runs.Add(seed, clientCount, maxSize);
        }

        return runs;
    }

    [Theory]
    [MemberData(nameof(Runs))]
    public void Invariants_hold_under_random_client_actions_and_failovers(int seed, int clientCount, int maxSize)
    {
        var random = new Random(seed);
        var harness = new GroupHarness(new GroupSettings { MaxSize = maxSize }, seed);
        var model = new GroupModel(harness);
        var clients = Enumerable.Range(0, clientCount)
            .Select(
                index => new SimulatedClient(
                    harness, random, model, $"group-{index % 2}", index % 3 == 0 ? $"static{index}" : null))
            .ToArray();
        for (var step = 0; step < Steps; step++)
        {
            switch (random.Next(400))
            {
                case 0:
                    harness.FailOver();
                    break;
                case 1:
                    harness.Advance(TimeSpan.FromSeconds(random.Next(120)));
                    break;
                case < 200:
                    harness.Advance(TimeSpan.FromMilliseconds(random.Next(2_000) / clientCount));
                    break;
            }

            clients[random.Next(clientCount)].Act();
            model.Check();
        }

        // Do not assert on the number of assignments in the random phase. With 30 clients, each acts so rarely that
        // most generations time out before they complete.
        Settle(harness, model, clients, maxSize);
        model.CheckOffsets();
        harness.Advance(TimeSpan.FromHours(2));
        Assert.True(harness.Tickets.All(ticket => ticket.HasResponse), "EachRequestIsAnswered");
        Assert.All(harness.Live.Snapshot(), group => Assert.Equal(GroupState.Empty, group.State));
        Assert.Equal(harness.Live.Snapshot(), harness.CreateCoordinatorFromLog().Snapshot());
        model.CheckOffsets();
        Assert.True(model.Generations > 10, $"Only {model.Generations} generations: the clients did next to nothing.");
        Assert.True(model.Offsets > 0, "Nothing was committed.");
    }

    /// <summary>
    /// Runs the clients without faults, and asserts that every client that fits into its group soon has an assignment.
    /// </summary>
    private static void Settle(GroupHarness harness, GroupModel model, SimulatedClient[] clients, int maxSize)
    {
        var groups = clients.GroupBy(client => client.Group).ToList();
        bool AreSettled() =>
            groups.TrueForAll(group => group.Count(client => client.HasAssignment) == Math.Min(group.Count(), maxSize));
        var until = harness.Now + SettlesWithin;
        while (!AreSettled())
        {
            Assert.True(
                harness.Now < until,
                $"GroupsGetStable: {string.Join(", ", harness.Live.Snapshot().Select(group => $"{group.GroupId} {group.State}"))}");
            foreach (var client in clients)
            {
                client.ActNormally();
                model.Check();
            }

            harness.Advance(TimeSpan.FromMilliseconds(200));
        }

        Assert.All(harness.Live.Snapshot(), group => Assert.Equal(GroupState.Stable, group.State));
    }
}
