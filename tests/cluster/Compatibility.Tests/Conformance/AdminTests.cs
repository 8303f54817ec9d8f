using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Compatibility.Tests.Conformance;

[Trait("Set", "Full")]
public sealed class AdminTests(SharedNode started) : IClassFixture<SharedNode>
{
    private readonly NodeProcess _node = started.Node;

    [SkippableFact]
    public void Confluents_python_client_creates_grows_configures_and_deletes_a_topic()
    {
        var output = Clients.Python(
            """
            import sys
            from confluent_kafka import Producer, Consumer, TopicPartition
            from confluent_kafka.admin import AdminClient, NewTopic, NewPartitions, ConfigResource
            admin = AdminClient({'bootstrap.servers': sys.argv[1]})
            wait = lambda futures: [future.result(120) for future in futures.values()]
            wait(admin.create_topics([NewTopic('made', 2, 1, config={'retention.ms': '1000000'})]))
            wait(admin.create_partitions([NewPartitions('made', 5)]))
            print(len(admin.list_topics('made', timeout=120).topics['made'].partitions))
            config = wait(admin.describe_configs([ConfigResource('topic', 'made')]))[0]
            print(config['retention.ms'].value, config['retention.ms'].source, config['segment.bytes'].value, config['segment.bytes'].is_default)
            try: wait(admin.create_topics([NewTopic('made', 1, 1)]))
            except Exception as e: print(e.args[0].name())
            try: wait(admin.create_topics([NewTopic('bad/name', 1, 1)]))
            except Exception as e: print(e.args[0].name())
            try: wait(admin.create_topics([NewTopic('wide', 1, 3)]))
            except Exception as e: print(e.args[0].name())
            try: wait(admin.create_topics([NewTopic('odd', 1, 1, config={'no.such': '1'})]))
            except Exception as e: print(e.args[0].name())
            wait(admin.delete_topics(['made']))
            print('made' in admin.list_topics(timeout=120).topics)
            """,
            _node.Address);
        Assert.Equal(
            "5\n1000000 1 1073741824 True\nTOPIC_ALREADY_EXISTS\nTOPIC_EXCEPTION\nINVALID_REPLICATION_FACTOR\nINVALID_CONFIG\nFalse\n",
            output);
    }

    [Fact]
    public void Confluents_dotnet_client_lists_all_topics()
    {
        using (var client = new WireClient("127.0.0.1", _node.Port))
        {
            client.CreateTopic("listed", partitions: 3);
        }

        Assert.Contains("listed\t3", ClientPrograms.Run("confluent-dotnet", "list", _node.Address));
    }

    [SkippableFact]
    public void Random_bytes_close_only_the_connection_that_sent_them()
    {
        var random = new Random(7);
        for (var round = 0; round < 50; round++)
        {
            using var hostile = new System.Net.Sockets.TcpClient("127.0.0.1", _node.Port);
            var bytes = new byte[random.Next(4, 400)];
            random.NextBytes(bytes);
            // The first four bytes are the frame length. Alternate between a huge length and a plausible one.
            bytes[0] = (byte)(round % 2 == 0 ? 0x7F : 0);
            bytes[1] = 0;
            var stream = hostile.GetStream();
            stream.ReadTimeout = 120_000;
            stream.Write(bytes);
            ShutDownSending(hostile);
            Assert.True(IsClosed(stream), $"round {round}: the connection is still open");
        }

        Clients.Kcat("still here\n"u8.ToArray(), "-b", _node.Address, "-t", "after", "-P");
        Assert.Equal("still here\n", Clients.Kcat(null, "-b", _node.Address, "-t", "after", "-C", "-e", "-q"));
    }

    [Fact]
    public void A_port_or_directory_in_use_and_an_unknown_setting_are_reported_in_one_line()
    {
        AssertStartupFailsWithOneLine(
            "Cannot listen on", "--data", Path.Combine(_node.Data, "other"), "--listen", _node.Address,
            "--cluster-listen", "127.0.0.1:0");
        AssertStartupFailsWithOneLine(
            "in use by another process", "--data", _node.Data, "--listen", "127.0.0.1:0", "--cluster-listen",
            "127.0.0.1:0");
        AssertStartupFailsWithOneLine("The nearest known one is 'log.retention.ms'", "--set", "log.retentoin.ms=5");
        AssertStartupFailsWithOneLine("Unknown option '--what'", "--what");
    }

    [Fact]
    public void A_start_on_a_directory_in_use_leaves_the_ballast_of_the_running_node()
    {
        // This node has no disk reserve, so it neither creates nor replaces the file.
        var ballast = Path.Combine(_node.Data, "ballast");
        File.WriteAllBytes(ballast, new byte[1024]);

        AssertStartupFailsWithOneLine(
            "in use by another process", "--data", _node.Data, "--listen", "127.0.0.1:0", "--cluster-listen",
            "127.0.0.1:0");

        Assert.True(File.Exists(ballast));
    }

    [Fact]
    public void A_node_writes_nothing_to_its_working_directory()
    {
        var folder = Directory.CreateTempSubdirectory("milena-started-in-");
        try
        {
            using var node = new NodeProcess { WorkingDirectory = folder.FullName }.Start();
            using (var client = new WireClient("127.0.0.1", node.Port))
            {
                client.CreateTopic("made", partitions: 2);
            }

            node.Stop();
            Assert.Empty(folder.EnumerateFileSystemInfos());
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    public void DescribeConfigs_returns_all_configs_for_an_empty_key_list_and_no_documentation_by_default()
    {
        using var client = new WireClient("127.0.0.1", _node.Port);
        DescribeConfigsResponse.DescribeConfigsResult Describe(params string[]? names) =>
            ((DescribeConfigsResponse)client.Ask(ApiKey.DescribeConfigs, 4, new DescribeConfigsRequest
            {
                // Resource type 4 is a broker.
                Resources = [new() { ResourceType = 4, ResourceName = "1", ConfigurationKeys = names?.ToList() }],
            })!).Results[0];
        var all = Describe(null).Configs;
        Assert.Equal(all.Select(result => result.Name), Describe([]).Configs.Select(config => config.Name));
        Assert.All(all, result => Assert.Null(result.Documentation));
        Assert.Equal("num.partitions", Assert.Single(Describe("num.partitions").Configs).Name);
    }

    [Fact]
    public void ElectLeaders_and_UnregisterBroker_reach_the_controller()
    {
        using var client = new WireClient("127.0.0.1", _node.Port);
        client.CreateTopic("led", partitions: 1);
        var elected = client.Ask(
            ApiKey.ElectLeaders,
            2,
            new ElectLeadersRequest { TopicPartitions = [new() { Topic = "led", Partitions = [0, 1] }] });
        var results =
            Assert.Single(Assert.IsType<ElectLeadersResponse>(elected).ReplicaElectionResults).PartitionResult;
        Assert.Equal(
            [ErrorCode.ElectionNotNeeded, ErrorCode.UnknownTopicOrPartition],
            results.Select(result => result.ErrorCode));
        var unregistered = client.Ask(ApiKey.UnregisterBroker, 0, new UnregisterBrokerRequest { BrokerId = 7 });
        Assert.Equal(ErrorCode.BrokerIdNotRegistered, Assert.IsType<UnregisterBrokerResponse>(unregistered).ErrorCode);
    }

    [Fact]
    public void A_name_of_the_maximum_string_length_is_rejected_without_closing_the_connection()
    {
        using var client = new WireClient("127.0.0.1", _node.Port);
        var name = new string('x', short.MaxValue);
        var created = client.Ask(ApiKey.CreateTopics, 7, new CreateTopicsRequest
        {
            TimeoutMs = 60_000,
            Topics = [new() { Name = name, NumPartitions = 1, ReplicationFactor = 1 }],
        });
        Assert.Equal(
            ErrorCode.InvalidTopicException,
            Assert.Single(Assert.IsType<CreateTopicsResponse>(created).Topics).ErrorCode);
        var altered = client.Ask(ApiKey.IncrementalAlterConfigs, 1, new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new() { ResourceType = 2, ResourceName = name, Configs = [new() { Name = name, Value = name }] },
            ],
        });
        Assert.NotEqual(
            ErrorCode.None, Assert.Single(Assert.IsType<IncrementalAlterConfigsResponse>(altered).Responses).ErrorCode);
    }

    /// <summary>Shuts down the sending side, unless the node has already closed the connection.</summary>
    private static void ShutDownSending(System.Net.Sockets.TcpClient client)
    {
        try
        {
            client.Client.Shutdown(System.Net.Sockets.SocketShutdown.Send);
        }
        catch (System.Net.Sockets.SocketException e)
        {
            Assert.Equal(System.Net.Sockets.SocketError.NotConnected, e.SocketErrorCode);
        }
    }

    /// <summary>
    /// True after a graceful close, and also after a reset, which occurs if the node left bytes unread.
    /// </summary>
    private static bool IsClosed(System.Net.Sockets.NetworkStream stream)
    {
        try
        {
            return stream.Read(new byte[100]) == 0;
        }
        catch (IOException e)
            when (e.InnerException is System.Net.Sockets.SocketException { SocketErrorCode: not System.Net.Sockets.SocketError.TimedOut })
        {
            return true;
        }
    }

    private static void AssertStartupFailsWithOneLine(string expected, params string[] arguments)
    {
        var (exitCode, error) = NodeProcess.RunToFailure(arguments);
        Assert.Equal(2, exitCode);
        Assert.Contains(expected, error);
        Assert.True(error.Count(letter => letter == '\n') == 1, error);
    }
}
