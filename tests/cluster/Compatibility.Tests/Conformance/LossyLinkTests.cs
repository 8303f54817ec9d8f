using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;
using Fault = Milena.Compatibility.Tests.Conformance.LossyProxy.Fault;

namespace Milena.Compatibility.Tests.Conformance;

/// <summary>
/// Real members of every group protocol, behind a proxy that delays and drops the coordinator's responses.
/// </summary>
[Trait("Set", "Full")]
public sealed class LossyLinkTests : IDisposable
{
    private const string Topic = "words";
    private const string Group = "counting";
    private const int Partitions = 4;

    /// <summary>
    /// Shorter than the clients' rebalance timeout of five minutes, which would hide a stuck member by making it
    /// rejoin.
    /// </summary>
    private static readonly TimeSpan MaxRebalanceTime = TimeSpan.FromMinutes(4);

    private readonly NodeProcess _node = new();
    private readonly DirectoryInfo _state = Directory.CreateTempSubdirectory("milena-lossy-");
    private readonly List<Process> _members = [];
    private readonly ConcurrentDictionary<(int Member, string Line), bool> _printed = new();
    private int _faults;

    public static TheoryData<string, string, int> Cases()
    {
        (string Client, string Protocol)[] all =
        [
            .. from client in (string[])["confluent-dotnet", "java", "milena-client"]
               from protocol in (string[])["classic", "cooperative", "consumer"]
               select (client, protocol),
            ("java", "share"), ("milena-client", "share"), ("java-streams", "streams"),
        ];
        var cases = new TheoryData<string, string, int>();
        for (var index = 0; index < all.Length; index++)
        {
            if (TestProfile.IsNightly || all[index] == ("milena-client", "consumer"))
            {
                cases.Add(all[index].Client, all[index].Protocol, index + 1);
            }
        }

        return cases;
    }

    public void Dispose()
    {
        foreach (var member in _members)
        {
            member.Kill();
            member.WaitForExit();
            member.Dispose();
        }

        _node.Dispose();
        _state.Delete(recursive: true);
    }

    [SkippableTheory]
    [MemberData(nameof(Cases))]
    public async Task Members_join_and_leave_while_responses_are_late_or_lost(string client, string protocol, int seed)
    {
        var random = new Random(seed);
        var seen = new HashSet<string>();
        await using var proxy = new LossyProxy(_node.Port, (key, version, body) =>
        {
            // Always drop the first response of each API and the first delivery of each assignment. Drop or delay other
            // responses at random.
            var assignment = FormatAssignment(key, version, body);
            var isNew = seen.Add($"{key} {assignment}");
            var outcomes = TestProfile.IsNightly ? 12 : 40;
            var outcome = isNew ? 0 : random.Next(outcomes);
            return CountFault(outcome switch
            {
                0 => new Fault(
                    DelayMs: TestProfile.IsNightly && assignment is not null ? random.Next(7_000) : 0, IsDropped: true),
                1 => new Fault(DelayMs: random.Next(1_500)),
                _ => default,
            });
        });
        StartNode(proxy);
        await RebalanceAsync(proxy, client, protocol, leaves: TestProfile.IsNightly);
    }

    [SkippableFact]
    public async Task Librdkafka_rebalances_when_every_heartbeat_response_is_late()
    {
        await using var proxy = new LossyProxy(
            _node.Port,
            (key, _, _) => key == ApiKey.ConsumerGroupHeartbeat ? CountFault(new Fault(DelayMs: 1_300)) : default);
        StartNode(proxy);
        await RebalanceAsync(proxy, "confluent-dotnet", "consumer", leaves: false);
    }

    /// <returns>The partitions in a heartbeat response, as text; null if it has none.</returns>
    private static string? FormatAssignment(ApiKey key, short version, byte[] body)
    {
        if (key is not (ApiKey.ConsumerGroupHeartbeat or ApiKey.ShareGroupHeartbeat or ApiKey.StreamsGroupHeartbeat))
        {
            return null;
        }

        Assert.True(ApiCatalog.TryReadResponse((short)key, version, body, out var response));
        var partitions = response switch
        {
            ConsumerGroupHeartbeatResponse consumer =>
                consumer.Assignment?.TopicPartitions.SelectMany(topic => topic.Partitions),
            ShareGroupHeartbeatResponse share =>
                share.Assignment?.TopicPartitions.SelectMany(topic => topic.Partitions),
            _ => ((StreamsGroupHeartbeatResponse)response).ActiveTasks?.SelectMany(tasks => tasks.Partitions),
        };
        return partitions is null ? null : $"[{string.Join(',', partitions)}]";
    }

    private Fault CountFault(Fault fault)
    {
        if (fault != default)
        {
            Interlocked.Increment(ref _faults);
        }

        return fault;
    }

    private void StartNode(LossyProxy proxy)
    {
        string[] settings =
        [
            $"advertised.listeners=PLAINTEXT://{proxy.Address}",
            "offsets.topic.num.partitions=1",
            "transaction.state.log.num.partitions=1",
            "share.coordinator.state.topic.num.partitions=1",
            "group.initial.rebalance.delay.ms=0",
        ];
        _node.Start([.. settings.SelectMany(setting => (string[])["--set", setting])]);
        using var wire = new WireClient("127.0.0.1", _node.Port);
        wire.CreateTopic(Topic, Partitions);
        wire.CreateTopic("counts");
    }

    private async Task RebalanceAsync(LossyProxy proxy, string client, string protocol, bool leaves)
    {
        StartMember(proxy, client, protocol);
        await AwaitReadersAsync(protocol, 0);
        StartMember(proxy, client, protocol);
        await AwaitReadersAsync(protocol, 0, 1);
        if (leaves)
        {
            _members[0].StandardInput.Close();
            await AwaitReadersAsync(protocol, 1);
        }

        Assert.NotEqual(0, _faults);
    }

    private void StartMember(LossyProxy proxy, string client, string protocol)
    {
        var number = _members.Count;
        string[] arguments = protocol switch
        {
            "streams" => ["run", proxy.Address, Path.Combine(_state.FullName, $"{number}"), $"127.0.0.1:{number + 1}"],
            "share" => ["share-group", proxy.Address, Topic, Group],
            _ => ["group", proxy.Address, Topic, Group],
        };
        var member = ClientPrograms.StartInGroup(client, protocol, arguments);
        member.OutputDataReceived += (_, line) => _printed[(number, line.Data ?? "")] = true;
        member.BeginOutputReadLine();
        _members.Add(member);
    }

    /// <summary>
    /// Writes rounds of one record per partition until the group is balanced: each record of a round is read by exactly
    /// one member, and every member reads at least one.
    /// </summary>
    private async Task AwaitReadersAsync(string protocol, params int[] members)
    {
        using var wire = new WireClient("127.0.0.1", _node.Port);
        var rounds = new List<string[]>();
        using var roundInterval = new PeriodicTimer(TimeSpan.FromMilliseconds(300));
        for (var waited = Stopwatch.StartNew(); !rounds.Exists(IsBalanced) && waited.Elapsed < MaxRebalanceTime;)
        {
            rounds.Add(
                [.. Enumerable.Range(0, Partitions).Select(partition => $"{partition} {Produce(wire, partition)}")]);
            await roundInterval.WaitForNextTickAsync();
        }

        Assert.True(
            rounds.Exists(IsBalanced),
            $"The members {string.Join(", ", members)} of the {protocol} group do not share all partitions. The last round was read as: "
                + string.Join(", ", _printed.Keys.Where(printed => rounds[^1].Contains(printed.Line))));

        bool IsBalanced(string[] round)
        {
            var readers = round.Select(line => members.Where(member => _printed.ContainsKey((member, line))).ToList())
                .ToList();
            return readers.TrueForAll(ofRecord => ofRecord.Count == 1)
                && readers.DistinctBy(ofRecord => ofRecord[0]).Count() == members.Length;
        }
    }

    /// <returns>The record's offset.</returns>
    private static long Produce(WireClient wire, int partition)
    {
        using var batch = new RecordBatchBuilder();
        batch.Add(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), null, Encoding.ASCII.GetBytes("word"));
        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = (int)Wait.Timeout.TotalMilliseconds,
            TopicData =
            [
                new()
                {
                    Name = Topic,
                    PartitionData = [new() { Index = partition, Records = new Protocol.Records(batch.Build()) }],
                },
            ],
        };
        var response = ((ProduceResponse)wire.Ask(ApiKey.Produce, 12, request)!).Responses[0].PartitionResponses[0];
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        return response.BaseOffset;
    }
}
