using System.Collections.Concurrent;
using System.Diagnostics;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Compatibility.Tests.Conformance;

[Trait("Set", "Full")]
public sealed class GroupTests(SharedNode started) : IClassFixture<SharedNode>
{
    private const int Partitions = 6;

    /// <summary>
    /// Outside nightly runs, only Java, one librdkafka client and Milena's client, because each case is expensive.
    /// </summary>
    public static TheoryData<string> Clients =>
        [
            .. ClientPrograms.All.Where(
                client => TestProfile.IsNightly || client is "java" or "confluent-dotnet" or "milena-client"),
        ];

    [SkippableTheory]
    [MemberData(nameof(Clients))]
    public async Task Three_members_share_a_topic_and_resume_from_what_they_committed_after_a_kill(string client)
    {
        var node = started.Node;
        var topic = $"of-{client}";
        var group = $"{client}-shared";
        CreateTopic(node, topic);
        var flow = new Flow(node, topic);
        using (var first = await flow.JoinAsync(client, group))
        {
            using var second = await flow.JoinAsync(client, group);
            using var third = await flow.JoinAsync(client, group);
            await third.LeaveAsync();
            await flow.WriteAsync(300);
            await second.LeaveAsync();
            await first.LeaveAsync();
        }

        // After a restart, the same group must get only new records, and a new group must get all records.
        node.Kill();
        SharedNode.Start(node);
        var resumedFlow = new Flow(node, topic);
        using var resumed = new Member(client, group, resumedFlow);
        var otherGroupFlow = new Flow(node, topic);
        using var independent = new Member(client, $"{client}-other", otherGroupFlow);
        await resumedFlow.WriteAsync(30);
        await resumed.LeaveAsync();
        // The earlier members committed everything before leaving, so no old record is redelivered.
        Assert.Equal(30, resumedFlow.Count);
        await otherGroupFlow.WaitForAsync(flow.Written + resumedFlow.Written);
        await independent.LeaveAsync();
    }

    [SkippableFact]
    public Task Members_of_different_libraries_share_a_topic_and_take_over_from_each_other() =>
        TakeOverAsync(
            "of-all",
            ("milena-client", "classic"),
            ("confluent-dotnet", "classic"),
            ("kafkajs", "classic"),
            ("milena-client", "classic"));

    /// <summary>
    /// The classic member joins last and leaves last, so it ends up as the group's only member.
    /// </summary>
    [SkippableFact]
    public async Task Members_of_both_protocols_share_a_topic_and_take_over_from_each_other()
    {
        Skip.IfNot(TestProfile.IsNightly, "it starts four clients; PROFILE=nightly has it");
        await TakeOverAsync(
            "of-both",
            ("confluent-dotnet", "consumer"),
            ("java", "consumer"),
            ("milena-client", "consumer"),
            ("confluent-dotnet", "classic"));
    }

    [SkippableFact]
    public void The_Python_admin_client_lists_describes_and_deletes_a_group()
    {
        using var node = SharedNode.Start(new NodeProcess());
        Conformance.Clients.Kcat("a\nb\n"u8.ToArray(), "-b", node.Address, "-t", "listed", "-P");
        Conformance.Clients.Kcat(
            null, "-b", node.Address, "-G", "readers", "-q", "-c", "2", "-X", "auto.offset.reset=earliest", "listed");
        const string script = """
            import sys, time
            from kafka.admin import KafkaAdminClient
            admin = KafkaAdminClient(bootstrap_servers=sys.argv[1], api_version_auto_timeout_ms=170000)
            print(admin.list_consumer_groups())
            # kcat does not always wait until the group knows that it has left.
            while (described := admin.describe_consumer_groups(["readers"])[0]).state != "Empty": time.sleep(0.1)
            print(described.state, described.protocol_type)
            print({str(partition): meta.offset for partition, meta in admin.list_consumer_group_offsets("readers").items()})
            print(admin.delete_consumer_groups(["readers"])[0][1].__name__)
            print(admin.list_consumer_groups())
            """;
        var lines = Conformance.Clients.Python(script, node.Address).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal("[('readers', 'consumer')]", lines[0]);
        Assert.Equal("Empty consumer", lines[1]);
        Assert.Equal("{\"TopicPartition(topic='listed', partition=0)\": 2}", lines[2]);
        Assert.Equal("NoError", lines[3]);
        Assert.Equal("[]", lines[4]);
    }

    /// <summary>Members join one after the other, and leave in the same order.</summary>
    private async Task TakeOverAsync(string topic, params (string Client, string Protocol)[] clients)
    {
        CreateTopic(started.Node, topic);
        var flow = new Flow(started.Node, topic);
        var members = new List<Member>();
        try
        {
            foreach (var (client, protocol) in clients)
            {
                members.Add(await flow.JoinAsync(client, topic, protocol));
            }

            foreach (var member in members)
            {
                await member.LeaveAsync();
                if (member != members[^1])
                {
                    await flow.WriteAsync(300);
                }
            }
        }
        finally
        {
            members.ForEach(member => member.Dispose());
        }
    }

    private static void CreateTopic(NodeProcess node, string topic)
    {
        using var client = new WireClient("127.0.0.1", node.Port);
        client.CreateTopic(topic, Partitions);
    }

    /// <summary>
    /// Writes records to a topic, and tracks which ones a group's members have consumed. Redeliveries count once.
    /// </summary>
    private sealed class Flow(NodeProcess node, string topic)
    {
        private readonly HashSet<string> _consumedPositions = [];
        private readonly TestSignal _changes = new();
        private readonly List<Member> _members = [];

        public int Count
        {
            get
            {
                lock (_consumedPositions)
                {
                    return _consumedPositions.Count;
                }
            }
        }

        public NodeProcess Node => node;

        public string Topic => topic;

        public int Written { get; private set; }

        /// <summary>
        /// Starts a member, and writes records until it receives one. The group must consume them all.
        /// </summary>
        public async Task<Member> JoinAsync(string client, string group, string protocol = "classic")
        {
            var member = new Member(client, group, this, protocol);
            try
            {
                await Wait.UntilAsync(
                    async () =>
                    {
                        await WriteAsync(Partitions);
                        return member.HasReceivedRecords;
                    },
                    () => $"{client} gets no records\n{member}");

                return member;
            }
            catch
            {
                member.Dispose();
                throw;
            }
        }

        /// <summary>
        /// Spreads the records evenly over the partitions, and waits until the group has consumed all records so far.
        /// </summary>
        public async Task WriteAsync(int records)
        {
            // Retention would delete records with an old timestamp.
            var batch = Batches.Plain(
                records / Partitions, timestampMs: DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
            var batches = Enumerable.Range(0, Partitions)
                .Select(
                    partition => new ProduceRequest.PartitionProduceData { Index = partition, Records = new(batch) });
            using var client = new WireClient("127.0.0.1", node.Port);
            client.AwaitLeaders(topic, Partitions);
            var response = (ProduceResponse)client.Ask(ApiKey.Produce, 12, new ProduceRequest
            {
                Acks = -1,
                TimeoutMs = (int)Wait.Timeout.TotalMilliseconds,
                TopicData = [new() { Name = topic, PartitionData = [.. batches] }],
            })!;
            Assert.All(
                response.Responses[0].PartitionResponses,
                partition => Assert.Equal(ErrorCode.None, partition.ErrorCode));
            Written += records;
            await WaitForAsync(Written);
        }

        public void Add(string place)
        {
            lock (_consumedPositions)
            {
                _consumedPositions.Add(place);
            }

            _changes.Notify();
        }

        public void Watch(Member member) => _members.Add(member);

        public void NotifyExit() => _changes.Notify();

        /// <summary>Fails at once if a member exits before it is asked to leave.</summary>
        public async Task WaitForAsync(int count)
        {
            await _changes.WhenAsync(() => Count >= count || HasCrashedMember(), Describe);
            Assert.False(HasCrashedMember(), Describe());

            bool HasCrashedMember() => _members.Exists(member => member.HasCrashed);

            string Describe() => $"{Count} of {count} records are seen\n{string.Join('\n', _members)}";
        }
    }

    /// <summary>A client program in a group.</summary>
    private sealed class Member : IDisposable
    {
        private const int MaxOutputLines = 40;

        private readonly string _client;
        private readonly Process _process;
        private readonly Task _reading;
        private readonly ConcurrentQueue<string> _output = new();
        private volatile string _status = "is running";
        private volatile bool _hasReceivedRecords;
        private volatile bool _isLeaving;
        private volatile bool _hasCrashed;

        public Member(string client, string group, Flow seen, string protocol = "classic")
        {
            var start = ClientPrograms.StartInfoInGroup(
                client, protocol, "group", seen.Node.Address, seen.Topic, group);
            start.RedirectStandardError = true;
            _client = client;
            _process = Process.Start(start)!;
            seen.Watch(this);
            _reading = ReadAsync(seen);
        }

        public bool HasReceivedRecords => _hasReceivedRecords;

        public bool HasCrashed => _hasCrashed;

        public async Task LeaveAsync()
        {
            _isLeaving = true;
            _process.StandardInput.Close();
            await Wait.WhenAsync(() => _reading, () => _reading.IsCompleted, ToString);
            await _reading;
            Assert.True(_process.ExitCode == 0, ToString());
        }

        public override string ToString() => $"{_client} {_status}; its last output:\n  {string.Join("\n  ", _output)}";

        public void Dispose()
        {
            _isLeaving = true;
            if (!_process.HasExited)
            {
                _process.Kill();
            }

            _process.Dispose();
        }

        private async Task ReadAsync(Flow flow)
        {
            var errors = ReadErrorsAsync();
            while (await _process.StandardOutput.ReadLineAsync() is { } line)
            {
                RecordOutputLine(line);
                _hasReceivedRecords = true;
                flow.Add(line);
            }

            await errors;
            await _process.WaitForExitAsync();
            _status = $"has exited with code {_process.ExitCode}";
            _hasCrashed = !_isLeaving;
            flow.NotifyExit();
        }

        private async Task ReadErrorsAsync()
        {
            while (await _process.StandardError.ReadLineAsync() is { } line)
            {
                RecordOutputLine(line);
            }
        }

        private void RecordOutputLine(string line)
        {
            _output.Enqueue(line);
            if (_output.Count > MaxOutputLines)
            {
                _output.TryDequeue(out _);
            }
        }
    }
}
