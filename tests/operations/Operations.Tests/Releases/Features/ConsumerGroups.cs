using Milena.Client;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Operations.Tests.Releases.Features;

/// <summary>Groups of each protocol. Consumers stay one record behind the end of each partition.</summary>
internal sealed class ConsumerGroups(Fixture fixture) : Feature(fixture, "0.1.0")
{
    private const string Topic = "orders";
    private const string StreamsGroup = "streams-group";

    private static readonly int[] Partitions = [0, 1];

    private Dictionary<string, ConsumerOptions> Groups
    {
        get
        {
            var options = new ConsumerOptions
            {
                GroupProtocol = GroupProtocol.Classic,
                OffsetReset = OffsetReset.Earliest,
                AutoCommitInterval = TimeSpan.Zero,
            };

            // A static member stays in its group when it closes.
            Dictionary<string, ConsumerOptions> groups = new()
            {
                ["classic-group"] = options,
                ["static-group"] = options with { InstanceId = "first" },
            };
            if (Fixture.IsAtLeast("0.2.0"))
            {
                groups["consumer-group"] = options with { GroupProtocol = GroupProtocol.Consumer };
            }

            return groups;
        }
    }

    public override Task CreateAsync() => Node.CreateTopicAsync(Topic, Partitions.Length);

    public override async Task WorkAsync(int round)
    {
        foreach (var partition in Partitions)
        {
            await Node.Client.SendAsync(Topic, "first", $"round {round}", partition: partition);
            await Node.Client.SendAsync(Topic, "second", $"round {round}", partition: partition);
        }

        await Task.WhenAll(Groups.Select(group => ConsumeAsync(group.Key, group.Value, round)));
        if (Fixture.IsAtLeast("0.3.0"))
        {
            JoinAndLeaveStreamsGroup();
        }
    }

    public override async Task DescribeAsync(Facts facts)
    {
        foreach (var group in Groups.Keys)
        {
            var offsets = await Node.Admin.ListGroupOffsetsAsync(group);
            facts.AddSorted(
                $"{group}: offsets",
                offsets.Select(offset => $"{offset.Key} at {offset.Value.Offset}, noted '{offset.Value.Metadata}'"));
        }

        if (!Fixture.IsRestored)
        {
            var own = (await Node.Admin.ListGroupsAsync())
                .Where(group => Groups.ContainsKey(group.Id) || group.Id == StreamsGroup);
            facts.AddSorted("types of groups", own.Select(group => $"{group.Id}: {group.Type}"));
        }
    }

    private async Task ConsumeAsync(string group, ConsumerOptions options, int round)
    {
        var first = Math.Max(0, (2 * round) - 1);
        var last = (2 * round) + 1;
        var expected = Partitions
            .SelectMany(_ => Enumerable.Range(first, last - first + 1), (partition, offset) => $"{partition}:{offset}")
            .ToList();

        await using var consumer = Node.Client.CreateConsumer<string, string>([Topic], group, options);
        var read = await consumer.Take(expected.Count).ToListAsync(Wait.Token());
        Assert.Equal(expected, read.Select(record => $"{record.Partition}:{record.Offset}").Order());
        await consumer.CommitAsync(Partitions.ToDictionary(
            partition => new TopicPartition(Topic, partition), _ => new CommittedOffset(last, $"round {round}")));
    }

    /// <summary>The group keeps its topology.</summary>
    private void JoinAndLeaveStreamsGroup()
    {
        using var client = new WireClient("127.0.0.1", Node.Port);
        var join = new StreamsGroupHeartbeatRequest
        {
            GroupId = StreamsGroup,
            MemberId = "thread",
            ProcessId = "process",
            RebalanceTimeoutMs = 60_000,
            Topology = new() { Subtopologies = [new() { SubtopologyId = "0", SourceTopics = [Topic] }] },
            ActiveTasks = [],
            StandbyTasks = [],
            WarmupTasks = [],
        };
        var leave = new StreamsGroupHeartbeatRequest { GroupId = StreamsGroup, MemberId = "thread", MemberEpoch = -1 };
        foreach (var request in new[] { join, leave })
        {
            var response = (StreamsGroupHeartbeatResponse)client.Ask(ApiKey.StreamsGroupHeartbeat, 0, request)!;
            Assert.Equal(ErrorCode.None, response.ErrorCode);
        }
    }
}
