using Milena.Model;
using Milena.Protocol;
using Milena.Support;

namespace Milena.Client.Tests.Administration;

public sealed class AdminRetryTests
{
    private const string Hint = "earlier try";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task TopicAlreadyExists_mentions_the_earlier_attempt_only_after_a_lost_response(bool isLost)
    {
        var cluster = new ScriptedCluster
        {
            Script = (_, _) =>
            {
                if (isLost)
                {
                    isLost = false;
                    throw new IOException("The connection is lost.");
                }

                return new CreateTopicsResponse
                {
                    Topics =
                    [
                        new()
                        {
                            Name = "orders",
                            ErrorCode = ErrorCode.TopicAlreadyExists,
                            ErrorMessage = "It is there.",
                        },
                    ]
                };
            },
        };
        var wasLost = isLost;
        var error = await Assert.ThrowsAsync<ClientException>(() => cluster.Connect().CreateTopicAsync("orders"));
        Assert.Equal(
            (ErrorCode.TopicAlreadyExists, wasLost),
            (error.Code, error.Message.Contains(Hint, StringComparison.Ordinal)));
        Assert.StartsWith("Cannot create the topic 'orders': It is there.", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Requests_for_any_broker_avoid_a_broker_that_failed_to_respond()
    {
        var cluster = new ScriptedCluster
        {
            Script = (broker, _) =>
            {
                if (broker == 1)
                {
                    throw new IOException("The connection is lost.");
                }

                return new DescribeClusterResponse();
            },
        };
        var admin = cluster.Connect();
        for (var call = 0; call < 40; call++)
        {
            await admin.DescribeClusterAsync();
        }

        Assert.InRange(cluster.Requests.Count(entry => entry.Broker == 1), 0, 1);
    }

    [Fact]
    public async Task The_cluster_is_described_while_a_call_waits_for_the_controller()
    {
        var cluster = new ScriptedCluster
        {
            ShouldHang = request => request is CreateTopicsRequest,
            Script = (_, _) => new DescribeClusterResponse(),
        };
        var admin = cluster.Connect();
        await admin.DescribeClusterAsync();
        using var giveUp = new CancellationTokenSource(Wait.Timeout);
        var creating = admin.CreateTopicAsync("orders", cancellation: giveUp.Token);
        for (var call = 0; call < 40; call++)
        {
            await admin.DescribeClusterAsync(cancellation: giveUp.Token);
        }

        await giveUp.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => creating);
    }

    [Fact]
    public async Task A_call_is_retried_at_the_new_controller()
    {
        ScriptedCluster cluster = null!;
        cluster = new ScriptedCluster
        {
            Script = (broker, _) =>
            {
                cluster.Controller = 2;
                return new CreateTopicsResponse
                {
                    Topics =
                    [
                        new() { Name = "orders", ErrorCode = broker == 2 ? ErrorCode.None : ErrorCode.NotController },
                    ]
                };
            },
        };
        await cluster.Connect().CreateTopicAsync("orders");
        Assert.Equal([1, 2], cluster.Requests.Select(entry => entry.Broker));
    }

    [Fact]
    public async Task A_group_call_is_retried_at_the_new_coordinator()
    {
        var coordinator = 1;
        var cluster = new ScriptedCluster
        {
            Script = (broker, request) => request switch
            {
                FindCoordinatorRequest =>
                    new FindCoordinatorResponse { Coordinators = [new() { Key = "readers", NodeId = coordinator }] },
                _ => new DeleteGroupsResponse
                {
                    Results =
                    [
                        new()
                        {
                            GroupId = "readers",
                            ErrorCode = broker == 2 ? ErrorCode.None : MoveCoordinator(ref coordinator),
                        },
                    ]
                },
            },
        };
        await cluster.Connect().DeleteGroupAsync("readers");
        Assert.Equal(
            [1, 2],
            cluster.Requests.Where(entry => entry.Request is DeleteGroupsRequest).Select(entry => entry.Broker));

        static ErrorCode MoveCoordinator(ref int coordinator)
        {
            coordinator = 2;
            return ErrorCode.NotCoordinator;
        }
    }

    [Fact]
    public async Task Only_partitions_with_a_retriable_error_are_retried_at_their_current_leader()
    {
        var isFirst = true;
        var cluster = new ScriptedCluster
        {
            Script = (_, request) =>
            {
                if (request is MetadataRequest)
                {
                    MetadataResponse.MetadataResponsePartition[] leaders =
                    [
                        new() { PartitionIndex = 0, LeaderId = 1 },
                        new() { PartitionIndex = 1, LeaderId = isFirst ? 1 : 2 }
                    ];
                    return new MetadataResponse { Topics = [new() { Name = "orders", Partitions = [.. leaders] }] };
                }

                var partitions = ((DeleteRecordsRequest)request).Topics.Single().Partitions;
                var result = partitions.ConvertAll(partition => new DeleteRecordsResponse.DeleteRecordsPartitionResult
                {
                    PartitionIndex = partition.PartitionIndex,
                    LowWatermark = partition.Offset,
                    ErrorCode = isFirst && partition.PartitionIndex == 1
                        ? ErrorCode.NotLeaderOrFollower
                        : ErrorCode.None,
                });
                isFirst = false;
                return new DeleteRecordsResponse { Topics = [new() { Name = "orders", Partitions = result }] };
            },
        };
        var deleted = await cluster.Connect()
            .DeleteRecordsAsync(
                new Dictionary<TopicPartition, long?> { [new("orders", 0)] = 5, [new("orders", 1)] = 6 });
        Assert.Equal((5, 6), (deleted[new("orders", 0)], deleted[new("orders", 1)]));
        Assert.Equal(
            ["1: 0 1", "2: 1"],
            cluster.Requests.Where(entry => entry.Request is DeleteRecordsRequest)
                .Select(
                    entry => $"{entry.Broker}: {string.Join(' ', ((DeleteRecordsRequest)entry.Request).Topics[0].Partitions.Select(partition => partition.PartitionIndex))}"));
    }

    [Fact]
    public async Task A_call_that_times_out_reports_the_last_error()
    {
        var cluster = new ScriptedCluster
        {
            // The second response exceeds the call timeout of 30 seconds.
            ResponseTime = TimeSpan.FromSeconds(20),
            Script = (_, _) => new FindCoordinatorResponse
            {
                Coordinators =
                [
                    new()
                    {
                        Key = "readers",
                        ErrorCode = ErrorCode.CoordinatorNotAvailable,
                        ErrorMessage = "It starts.",
                    },
                ]
            },
        };
        var error = await Assert.ThrowsAsync<ClientException>(() => cluster.Connect().DeleteGroupAsync("readers"));
        Assert.Equal(
            (ErrorCode.CoordinatorNotAvailable, true, "Cannot delete the group 'readers': It starts."),
            (error.Code, error.IsRetriable, error.Message));
        Assert.Equal(2, cluster.Requests.Count);
    }

    [Fact]
    public async Task UnknownTopic_is_retried_only_for_a_topic_that_this_client_has_just_created()
    {
        var describeCount = 0;
        var cluster = new ScriptedCluster
        {
            Script = (_, request) => request switch
            {
                CreateTopicsRequest => new CreateTopicsResponse { Topics = [new() { Name = "new" }] },
                DescribeTopicPartitionsRequest describe => DescribeTopic(describe.Topics[0].Name),
                _ => throw new InvalidDataException(),
            },
        };

        DescribeTopicPartitionsResponse DescribeTopic(string name)
        {
            describeCount++;
            var error = describeCount == 2 ? ErrorCode.None : ErrorCode.UnknownTopicOrPartition;
            return new() { Topics = [new() { Name = name, ErrorCode = error }] };
        }

        var admin = cluster.Connect();
        await admin.CreateTopicAsync("new");
        Assert.Equal("new", (await admin.DescribeTopicAsync("new")).Name);
        Assert.Equal(
            ErrorCode.UnknownTopicOrPartition,
            (await Assert.ThrowsAsync<ClientException>(() => admin.DescribeTopicAsync("older"))).Code);
        Assert.Equal(3, describeCount);
    }

    [Fact]
    public async Task Paginated_topic_descriptions_are_merged()
    {
        var cluster = new ScriptedCluster
        {
            Script = (_, request) => ((DescribeTopicPartitionsRequest)request).Cursor is null
                ? new DescribeTopicPartitionsResponse
                {
                    Topics = [new() { Name = "a", Partitions = [new()] }, new() { Name = "b", Partitions = [new()] }],
                    NextCursor = new() { TopicName = "b", PartitionIndex = 1 },
                }
                : new DescribeTopicPartitionsResponse
                {
                    Topics = [new() { Name = "b", Partitions = [new() { PartitionIndex = 1 }] }],
                },
        };
        var described = await cluster.Connect().DescribeTopicsAsync(["b", "a"]);
        Assert.Equal((1, 2), (described["a"].Partitions.Count, described["b"].Partitions.Count));
    }

    [Fact]
    public async Task A_topic_missing_from_the_response_is_reported_as_failed()
    {
        var cluster = new ScriptedCluster
        {
            Script = (_, _) => new DeleteTopicsResponse { Responses = [new() { Name = "a" }] },
        };
        var deleted = await cluster.Connect().DeleteTopicsAsync(["a", "b"]);
        Assert.Equal(["a"], deleted.Succeeded);
        Assert.Equal(ErrorCode.UnknownServerError, deleted.Errors["b"].Code);
    }

    [Fact]
    public async Task A_cancelled_call_stops_retrying()
    {
        using var cancelling = new CancellationTokenSource();
        var cluster = new ScriptedCluster
        {
            Script = (_, _) =>
            {
                cancelling.Cancel();
                return new CreateTopicsResponse
                {
                    Topics = [new() { Name = "orders", ErrorCode = ErrorCode.NotController }],
                };
            },
        };
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => cluster.Connect().CreateTopicAsync("orders", cancellation: cancelling.Token));
        Assert.Single(cluster.Requests);
    }
}
