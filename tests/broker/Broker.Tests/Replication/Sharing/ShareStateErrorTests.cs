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

/// <summary>When a share consumer gets no records from a leader, and with which error.</summary>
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
        await using var requests = new BrokerRequests(leader.Host, new FixedCoordinator(ofCoordinator));

        var response = await CreateDispatcher(leader, requests)
            .DispatchAsync(TestNode.CreateRequestContext(ApiKey.ShareFetch), CreateFetch(leader)).AsTask().InTime();

        Assert.Equal(ofConsumer, ((ShareFetchResponse)response!).Responses[0].Partitions[0].ErrorCode);
    }

    /// <remarks>Its successor may have delivered the records that it still counts as available.</remarks>
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task A_leader_that_was_cut_off_or_paused_delivers_no_records(bool wasPaused, bool hasLease)
    {
        var clock = TestClock.Create();
        var sessionMs = hasLease ? "9000" : "1500";
        await using var cluster = TestCluster.Start(
            clockOfFirst: clock, keepsEligibleLeaders: true, settings: ("broker.session.timeout.ms", sessionMs));
        cluster.Controller.CreateTopic(TopicNames.ShareGroupState, 1, [2]);
        await cluster.AppendAsync(Orders, Batches.Plain());
        await cluster.AppendAsync(Orders, Batches.Plain());
        var leader = cluster.Nodes[1];
        await using var requests = new BrokerRequests(leader.Host, new FixedCoordinator(ErrorCode.None));
        var dispatcher = CreateDispatcher(leader, requests);
        var context = TestNode.CreateRequestContext(ApiKey.ShareFetch);
        var fetch = CreateFetch(leader);
        Assert.Equal([0], await AcquireAsync());
        fetch.MaxWaitMs = 0;

        var contact = leader.Host.Contact;
        contact.Observe(hasLeaderContact: true, ageMs: 0);
        if (wasPaused)
        {
            clock.Advance(leader.Host.Settings.Timeouts.Session);
        }
        else
        {
            leader.LoseQuorumContact(clock);
        }

        Assert.Empty(await AcquireAsync());

        contact.Observe(hasLeaderContact: true, ageMs: 0, committedEnd: 0);
        if (!hasLease)
        {
            // The first report after a gap may show the old state.
            Assert.Empty(await AcquireAsync());
            clock.Advance(contact.Window);
            contact.Observe(hasLeaderContact: true, ageMs: 0, committedEnd: 0);
        }

        Assert.NotEmpty(await AcquireAsync());

        async Task<List<long>> AcquireAsync()
        {
            var response = (ShareFetchResponse)(await dispatcher.DispatchAsync(context, fetch).AsTask().InTime())!;
            fetch.ShareSessionEpoch++;
            var partitions = response.Responses.SelectMany(topic => topic.Partitions).ToList();
            Assert.All(partitions, partition => Assert.Equal(ErrorCode.None, partition.ErrorCode));
            return [.. partitions.SelectMany(partition => partition.AcquiredRecords, (_, range) => range.FirstOffset)];
        }
    }

    [Fact]
    public async Task A_fetch_of_no_records_opens_a_session_without_waiting()
    {
        await using var cluster = TestCluster.Start(keepsEligibleLeaders: true);
        cluster.Controller.CreateTopic(TopicNames.ShareGroupState, 1, [2]);
        await cluster.AppendAsync(Orders, Batches.Plain());
        var leader = cluster.Nodes[1];
        await using var requests = new BrokerRequests(leader.Host, new FixedCoordinator(ErrorCode.None));
        var dispatcher = CreateDispatcher(leader, requests);
        var context = TestNode.CreateRequestContext(ApiKey.ShareFetch);
        var fetch = CreateFetch(leader);
        fetch.MaxRecords = 0;
        fetch.MaxWaitMs = int.MaxValue;
        Assert.Empty(await AcquireAsync());

        fetch.MaxRecords = 1;
        fetch.ShareSessionEpoch = 1;
        fetch.Topics = [];
        Assert.Equal(0, Assert.Single(await AcquireAsync()));

        async Task<List<long>> AcquireAsync()
        {
            var response = (ShareFetchResponse)(await dispatcher.DispatchAsync(context, fetch).AsTask().InTime())!;
            Assert.Equal(ErrorCode.None, response.ErrorCode);
            var partitions = response.Responses.SelectMany(topic => topic.Partitions);
            return [.. partitions.SelectMany(partition => partition.AcquiredRecords, (_, range) => range.FirstOffset)];
        }
    }

    private static ShareFetchRequest CreateFetch(TestNode leader) => new()
    {
        GroupId = "workers",
        MemberId = "member",
        MaxWaitMs = (int)Wait.Timeout.TotalMilliseconds,
        MaxRecords = 1,
        BatchSize = 1,
        Topics = [new() { TopicId = leader.Find(Orders)!.Id.TopicId, Partitions = [new() { PartitionIndex = 0 }] }],
    };

    private static RequestDispatcher CreateDispatcher(TestNode node, BrokerRequests requests)
    {
        var states = new ShareStates(
            node.Id, node.Metadata, new CoordinatorDirectory(), requests, () => Task.FromResult(ErrorCode.None));
        var partitions = new SharedPartitions(node.Context, states, new DeadLetters(node.Context, requests));
        var handler = new ShareFetchHandler(
            node.Context, new ShareRequests(node.Context, partitions), new ShareSessions(partitions, maxSessions: 1));
        return new RequestDispatcher([handler], AllowAllAuthorizer.Instance);
    }

    private sealed class FixedCoordinator(ErrorCode error) : ILeaderConnector, ILeaderConnection
    {
        public Task<ILeaderConnection> ConnectAsync(
            int leader, BrokerEndPoint endPoint, TimeSpan timeout, CancellationToken cancellation) =>
            Task.FromResult<ILeaderConnection>(this);

        public short VersionOf(ApiKey key) => ApiCatalog.Find((short)key)!.MaxVersion;

        public Task<TResponse> RequestAsync<TResponse>(
            ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
            where TResponse : IResponseMessage
        {
            IResponseMessage response = key == ApiKey.WriteShareGroupState
                ? new WriteShareGroupStateResponse { Results = [new() { Partitions = [new()] }] }
                : new ReadShareGroupStateResponse { Results = [new() { Partitions = [new() { ErrorCode = error }] }] };
            return Task.FromResult((TResponse)response);
        }

        public void WakeUp() => throw new NotSupportedException();

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
