using System.Text.Json;
using Milena.Model;

namespace Milena.Client.Tests.Consuming;

// Compares the assignors with results of the Java client, which Assignments.java records in assignments.jsonl.
public sealed partial class AssignorTests
{
    private static readonly Dictionary<string, Assignor> Assignors =
        new[] { Assignor.Range, Assignor.RoundRobin, Assignor.Sticky, Assignor.CooperativeSticky }.ToDictionary(
            assignor => assignor.Name);

    private static readonly JsonSerializerOptions Format = new(JsonSerializerDefaults.Web);

    private static List<Case> Cases { get; } =
    [
        .. File.ReadLines(Path.Combine(AppContext.BaseDirectory, "Consuming", "assignments.jsonl"))
        .Select(line => JsonSerializer.Deserialize<Case>(line, Format)!),
    ];

    private sealed record Case(
        string Assignor,
        Dictionary<string, int> Topics,
        Dictionary<string, string[]>? Racks,
        Member[] Members,
        Dictionary<string, string[]> Shares);

    private sealed record Member(
        string Id, string? Instance, string? Rack, string[] Topics, string[]? Assigned, int Generation, string? Data);

    [Theory]
    [InlineData("range")]
    [InlineData("roundrobin")]
    public void Without_racks_the_assignment_equals_that_of_the_Java_client(string assignor)
    {
        var cases = Cases.Where(recorded => recorded.Assignor == assignor && recorded.Racks is null).ToList();
        Assert.True(cases.Count > 10, $"the file has {cases.Count} groups for {assignor}");
        foreach (var recorded in cases)
        {
            var assignment = Assignors[assignor].Assign(
                [.. recorded.Members.Select(CreateSubscription)], CreateTopics(recorded));
            Assert.Equal(FormatAssignment(ParseAssignment(recorded)), FormatAssignment(assignment));
        }
    }

    [Theory]
    [InlineData("range")]
    [InlineData("sticky")]
    [InlineData("cooperative-sticky")]
    public void Balance_rack_locality_and_stickiness_are_at_least_as_good_as_in_the_Java_client(string assignor)
    {
        var compared = 0;
        foreach (var recorded in Cases.Where(recorded => recorded.Assignor == assignor))
        {
            var group = new Group(
                [
                    .. recorded.Members.Select(
                        member => CreateSubscription(member) with
                        {
                            Owned = [.. (member.Assigned ?? []).Select(ParsePartition)],
                        }),
                ],
                CreateTopics(recorded));
            var ourAssignment = RunRebalance(Assignors[assignor], group);
            var javaAssignment = ParseAssignment(recorded);
            // The first round of a cooperative rebalance does not show where the withheld partitions will go.
            if (javaAssignment.Values.Sum(partitions => partitions.Count) == group.Partitions.Count)
            {
                foreach (var part in assignor == "range" ? group.CoPartitioned() : [group])
                {
                    var ourCost = part.CostOf(ourAssignment);
                    var javaCost = part.CostOf(javaAssignment);
                    Assert.True(
                        assignor == "range"
                            ? ourCost.RemoteReads <= javaCost.RemoteReads
                            : ourCost.CompareTo(javaCost) <= 0,
                        $"{ourCost}, Java {javaCost}");
                }

                compared++;
            }
        }

        Assert.True(compared > 20, $"the file has {compared} complete assignments for {assignor}");
    }

    [Theory]
    [InlineData("sticky")]
    [InlineData("cooperative-sticky")]
    public void Subscription_user_data_equals_that_of_the_Java_client(string assignor)
    {
        foreach (var member in Cases.Where(item => item.Assignor == assignor).SelectMany(item => item.Members))
        {
            var data = Assignors[assignor].UserData(
                member.Assigned?.Select(ParsePartition).ToList(), member.Generation);
            Assert.Equal(member.Data, data is null ? null : Convert.ToHexStringLower(data));
        }
    }

    [Fact]
    public void Malformed_user_data_is_treated_as_no_previous_assignment()
    {
        MemberSubscription[] members = [new("a", ["t"]) { UserData = new byte[] { 0, 0, 0, 9, 1 } }, new("b", ["t"])];
        var shares = Assignor.Sticky.Assign(members, new Dictionary<string, AssignableTopic> { ["t"] = new(2) });
        Assert.Equal([1, 1], shares.Values.Select(share => share.Count));
    }

    private static MemberSubscription CreateSubscription(Member member)
    {
        // Only cooperative members report owned partitions. Their user data is a 4-byte generation: 8 hex digits.
        var owned = member.Data is { Length: 8 } ? member.Assigned : null;
        return new(member.Id, member.Topics)
        {
            InstanceId = member.Instance,
            Rack = member.Rack,
            Generation = member.Generation,
            UserData = member.Data is null ? null : Convert.FromHexString(member.Data),
            Owned = [.. (owned ?? []).Select(ParsePartition)],
        };
    }

    private static Dictionary<string, AssignableTopic> CreateTopics(Case recorded) =>
        recorded.Topics.Where(topic => topic.Value > 0).ToDictionary(
            topic => topic.Key, topic => new AssignableTopic(topic.Value)
            {
                Racks = recorded.Racks is null
                    ? null
                    :
                    [
                        .. Enumerable.Range(0, topic.Value)
                            .Select(partition => recorded.Racks[$"{topic.Key}-{partition}"].ToHashSet()),
                    ],
            });

    private static TopicPartition ParsePartition(string text)
    {
        if (!TopicPartition.TryParse(text, out var partition))
        {
            throw new FormatException(text);
        }

        return partition;
    }

    private static Dictionary<string, List<TopicPartition>> ParseAssignment(Case recorded) =>
        recorded.Shares.ToDictionary(member => member.Key, member => member.Value.Select(ParsePartition).ToList());
}
