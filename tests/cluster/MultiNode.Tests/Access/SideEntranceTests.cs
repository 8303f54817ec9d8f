using System.Buffers.Binary;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Milena.Client;
using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.MultiNode.Tests.Access;

/// <summary>
/// Tries every port, Kafka API, internal topic and HTTP route of a secured node, without a login and as a user without
/// rights. The node itself supplies the lists, so that a new entry is closed, or gets a reason here.
/// </summary>
[Trait("Set", "Full")]
public sealed partial class SideEntranceTests(SecuredNodes nodes) : IClassFixture<SecuredNodes>
{
    private const int PostgresVersion3 = 3 << 16;
    private const int PostgresTlsRequest = 80877103;

    [Fact]
    public async Task The_PostgreSQL_port_asks_for_a_password()
    {
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, nodes.AddressOf("postgres").Port, Wait.Token());
        await using Stream stream = nodes.ServicesHaveTls ? new SslStream(socket.GetStream()) : socket.GetStream();
        if (stream is SslStream tls)
        {
            await socket.GetStream().WriteAsync(CreatePostgresPacket(PostgresTlsRequest, []), Wait.Token());
            await socket.GetStream().ReadExactlyAsync(new byte[1], Wait.Token());
            await tls.AuthenticateAsClientAsync(nodes.CreateTlsOptions(), Wait.Token());
        }

        await stream.WriteAsync(CreatePostgresPacket(PostgresVersion3, "user\0admin\0\0"u8), Wait.Token());

        // An authentication message has a type, a length, and the method. Method 0 lets the client in.
        var response = new byte[9];
        await stream.ReadExactlyAsync(response, Wait.Token());
        Assert.Equal((byte)'R', response[0]);
        Assert.NotEqual(0, BinaryPrimitives.ReadInt32BigEndian(response.AsSpan(5)));
    }

    [Fact]
    public Task Every_Kafka_API_closes_the_connection_of_a_client_without_a_login() =>
        AssertKafkaApisNeedLoginAsync(() => nodes.ConnectAsync(user: null));

    [Fact]
    public async Task Every_Kafka_API_rejects_a_user_without_rights()
    {
        var topicId = (await nodes.Client.Admin.DescribeTopicAsync(SecuredNodes.Secret)).Id;
        using var client = await nodes.ConnectAsync(SecuredNodes.Nobody);

        foreach (var (key, version, request) in AuthorizationTests.Requests)
        {
            SetTopicId(request, topicId);
            Assert.True(AuthorizationTests.IsRejection(client.Ask(key, version, request)!), $"{key} is served.");
        }
    }

    [Fact]
    public async Task Every_internal_topic_rejects_a_user_without_rights_and_one_with_a_wildcard()
    {
        using var nobody = await nodes.ConnectAsync(SecuredNodes.Nobody);
        using var wildcard = await nodes.ConnectAsync(SecuredNodes.Wildcard);
        string[] expected = ["_schemas", "connect-configs", "_confluent-ksql-default__command_topic", "audit"];

        // This denial creates the audit topic. Each service creates its topics a moment after it has started.
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, Fetch(nobody, SecuredNodes.Secret));
        await Wait.UntilAsync(
            () => Task.FromResult(ListTopics(wildcard)),
            topics => !expected.Except(topics).Any(),
            topics => string.Join(", ", topics));

        Assert.Equal(ErrorCode.None, Fetch(wildcard, SecuredNodes.Secret));
        foreach (var topic in ListTopics(wildcard).Where(topic => topic != SecuredNodes.Secret))
        {
            Assert.Equal((topic, ErrorCode.TopicAuthorizationFailed), (topic, Fetch(nobody, topic)));
            Assert.Equal((topic, ErrorCode.TopicAuthorizationFailed), (topic, Produce(nobody, topic)));
            if (TopicNames.IsInternal(topic))
            {
                // As in Kafka, an ACL lets a client read a coordinator's topic, but none lets it write.
                Assert.Equal((topic, ErrorCode.InvalidTopicException), (topic, Produce(wildcard, topic)));
                continue;
            }

            Assert.Equal((topic, ErrorCode.TopicAuthorizationFailed), (topic, Fetch(wildcard, topic)));
            Assert.Equal((topic, ErrorCode.TopicAuthorizationFailed), (topic, Produce(wildcard, topic)));
        }
    }

    [SkippableTheory]
    [InlineData(SecuredSetup.ServerProperties)]
    [InlineData(SecuredSetup.ImageVariables)]
    [InlineData(SecuredSetup.HelmChart)]
    [InlineData(SecuredSetup.WithoutBroker)]
    public async Task Every_other_setup_closes_the_same_entrances(SecuredSetup setup)
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts two more nodes with all services.");
        Skip.IfNot(OperatingSystem.IsLinux(), "The image and the chart are for Linux.");
        Skip.If(
            setup == SecuredSetup.HelmChart && ExternalProgram.Run("sh", "-c", "command -v helm").ExitCode != 0,
            "helm is not on the path. conda-forge has kubernetes-helm.");
        using var others = new SecuredNodes { Setup = setup };
        try
        {
            await others.InitializeAsync();
            var tests = new SideEntranceTests(others);
            await tests.The_processes_listen_only_on_ports_that_these_tests_try();
            await tests.The_Akka_and_quorum_ports_serve_only_a_node();
            await tests.The_PostgreSQL_port_asks_for_a_password();
            await tests.Every_Kafka_API_closes_the_connection_of_a_client_without_a_login();
            await tests.Every_Kafka_API_rejects_a_user_without_rights();
            await tests.Every_internal_topic_rejects_a_user_without_rights_and_one_with_a_wildcard();
            await tests.Every_route_needs_a_login(isProcess: true);
            await tests.Every_route_rejects_a_user_without_rights(isProcess: true);
            await tests.The_metrics_port_shows_only_the_status_codes_of_probes_without_a_login_and_the_right();
            await tests.The_metrics_port_changes_nothing_without_a_login_and_the_right();
        }
        finally
        {
            await others.DisposeAsync();
        }
    }

    /// <param name="connect">Opens a connection without a login.</param>
    private static async Task AssertKafkaApisNeedLoginAsync(Func<Task<WireClient>> connect)
    {
        (ApiKey Key, short Version, IRequestMessage Request)[] requests =
        [
            .. AuthorizationTests.Requests,
            (ApiKey.GetTelemetrySubscriptions, 0, new GetTelemetrySubscriptionsRequest()),
            (ApiKey.PushTelemetry, 0, new PushTelemetryRequest()),
        ];
        ApiKey[] neededToLogIn = [ApiKey.ApiVersions, ApiKey.SaslHandshake, ApiKey.SaslAuthenticate];
        using var first = await connect();
        var served = (ApiVersionsResponse)first.Ask(ApiKey.ApiVersions, 0, new ApiVersionsRequest())!;
        var tried = requests.Select(request => request.Key).Concat(neededToLogIn);
        Assert.Empty(served.ApiKeys.Select(api => (ApiKey)api.ApiKey).Except(tried));

        foreach (var (key, version, request) in requests)
        {
            using var client = await connect();
            Assert.True(client.Ask(key, version, request) is null, $"{key} responds without a login.");
        }
    }

    private static byte[] CreatePostgresPacket(int code, ReadOnlySpan<byte> content)
    {
        byte[] packet = [.. new byte[8], .. content];
        BinaryPrimitives.WriteInt32BigEndian(packet, packet.Length);
        BinaryPrimitives.WriteInt32BigEndian(packet.AsSpan(4), code);
        return packet;
    }

    private static void SetTopicId(IRequestMessage request, Guid id)
    {
        switch (request)
        {
            case AppendToKeysRequest append:
                append.Appends[0].TopicId = id;
                break;
            case ReadKeyRequest read:
                read.TopicId = id;
                break;
            case RestoreRecordsRequest restore:
                restore.TopicId = id;
                break;
        }
    }

    private static List<string> ListTopics(WireClient client)
    {
        var response = (MetadataResponse)client.Ask(ApiKey.Metadata, 12, new MetadataRequest { Topics = null })!;
        return response.Topics.ConvertAll(topic => topic.Name!);
    }

    private static ErrorCode Fetch(WireClient client, string topic)
    {
        var request = new FetchRequest { MaxBytes = 1, Topics = [new() { Topic = topic, Partitions = [new()] }] };
        return ((FetchResponse)client.Ask(ApiKey.Fetch, 12, request)!).Responses[0].Partitions[0].ErrorCode;
    }

    private static ErrorCode Produce(WireClient client, string topic)
    {
        var request = new ProduceRequest
        {
            Acks = 1,
            TopicData = [new() { Name = topic, PartitionData = [new() { Records = new Records(Batches.Plain()) }] }],
        };
        return ((ProduceResponse)client.Ask(ApiKey.Produce, 12, request)!).Responses[0].PartitionResponses[0].ErrorCode;
    }
}
