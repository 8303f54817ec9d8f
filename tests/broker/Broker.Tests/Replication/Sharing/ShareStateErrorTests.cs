using Milena.Broker.Sharing;
using Milena.Coordinators.Runtime;
using Milena.Coordinators.Share;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Network;
using Milena.Protocol;
using Milena.Replication;
using Milena.Security;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>What a share consumer gets when the share coordinator refuses to give the leader its state.</summary>
public sealed class ShareStateErrorTests
{
    private static readonly TopicPartition Orders = new(TestCluster.Topic, 0);

    [Theory]
    [InlineData(ErrorCode.FencedLeaderEpoch, ErrorCode.FencedLeaderEpoch)]
    [InlineData(ErrorCode.InvalidRequest, ErrorCode.UnknownServerError)]
    public async Task Only_a_missing_state_is_a_server_error(ErrorCode ofCoordinator, ErrorCode ofConsumer)
    {
        // This option enables the latest level of every feature, and so share groups.
        await using var cluster = TestCluster.Start(keepsEligibleLeaders: true);
        cluster.Controller.CreateTopic(TopicNames.ShareGroupState, 1, [2]);
        await cluster.WaitUntilInSyncAsync(Orders);
        var leader = cluster.Nodes[1];
        await using var requests = new BrokerRequests(leader.Host, new RefusingCoordinator(ofCoordinator));
        var fetch = new ShareFetchRequest
        {
            GroupId = "workers",
            MemberId = "member",
            MaxWaitMs = (int)Wait.Timeout.TotalMilliseconds,
            MaxRecords = 1,
            BatchSize = 1,
            Topics = [new() { TopicId = leader.Find(Orders)!.Id.TopicId, Partitions = [new() { PartitionIndex = 0 }] }],
        };

        var response = await CreateDispatcher(leader, requests)
            .DispatchAsync(TestNode.CreateRequestContext(ApiKey.ShareFetch), fetch).AsTask().InTime();

        Assert.Equal(ofConsumer, ((ShareFetchResponse)response!).Responses[0].Partitions[0].ErrorCode);
    }

    private static RequestDispatcher CreateDispatcher(TestNode node, BrokerRequests requests)
    {
        var states = new ShareStates(
            node.Id, node.Metadata, new CoordinatorDirectory(), requests, () => Task.FromResult(ErrorCode.None));
        var partitions = new SharedPartitions(node.Context, states, new DeadLetters(node.Context, requests));
        var handler = new ShareFetchHandler(
            node.Context, new ShareRequests(node.Context, partitions), new ShareSessions(partitions, maxSessions: 1));
        return new RequestDispatcher([handler], AllowAllAuthorizer.Instance);
    }

    private sealed class RefusingCoordinator(ErrorCode error) : ILeaderConnector, ILeaderConnection
    {
        public Task<ILeaderConnection> ConnectAsync(
            int leader, BrokerEndPoint endPoint, TimeSpan timeout, CancellationToken cancellation) =>
            Task.FromResult<ILeaderConnection>(this);

        public short VersionOf(ApiKey key) => ApiCatalog.Find((short)key)!.MaxVersion;

        public Task<TResponse> RequestAsync<TResponse>(
            ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
            where TResponse : IResponseMessage
        {
            IResponseMessage response =
                new ReadShareGroupStateResponse { Results = [new() { Partitions = [new() { ErrorCode = error }] }] };
            return Task.FromResult((TResponse)response);
        }

        public void WakeUp() => throw new NotSupportedException();

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
