using System.Collections.Concurrent;
using Milena.Coordinators.Runtime;
using Milena.Coordinators.Transactions;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Protocol;
using Milena.Replication;
using Milena.Support;

namespace Milena.Broker.Tests.Replication;

/// <summary>A partition that never gets a transaction's marker blocks its read_committed consumers for ever.</summary>
public sealed class MarkerRetryTests
{
    [Theory]
    [InlineData(ErrorCode.NotLeaderOrFollower, 2)]
    [InlineData(ErrorCode.NotEnoughReplicas, 2)]
    [InlineData(ErrorCode.RequestTimedOut, 2)]
    [InlineData(ErrorCode.InvalidProducerEpoch, 1)]
    public async Task A_rejected_marker_is_sent_again_unless_the_producer_has_a_later_epoch(
        ErrorCode error, int attempts)
    {
        await using var cluster = TestCluster.Start();
        var node = cluster.Nodes[1];
        cluster.Controller.CreateTopic("remote", 2, [2]);
        await cluster.WhenAsync(
            "broker 1 knows the topic", () => node.Metadata.Current.FindTopic("remote") is not null);
        await using var leader = new RejectingLeader(error);
        await using var requests = new BrokerRequests(node.Host, leader);
        var writer = new MarkerWriter(node.Host, new CoordinatorDirectory());
        var delivery =
            new MarkerDelivery(node.Id, node.Metadata, writer, requests, TimeProvider.System, node.NodeOutput);

        var markers = new WriteMarkers(
            "payer", ProducerId: 7, Epoch: 0, Commit: true, Version: 0, [new("remote", 0), new("remote", 1)]);
        await delivery.RunAsync(markers, leaderEpoch: 0, Wait.Token()).InTime();

        Assert.Equal(attempts, leader.AttemptsByPartition[0]);
        Assert.Equal(1, leader.AttemptsByPartition[1]);
    }

    /// <summary>Rejects the first marker for partition 0, and accepts all others.</summary>
    private sealed class RejectingLeader(ErrorCode error) : ILeaderConnector, ILeaderConnection
    {
        public ConcurrentDictionary<int, int> AttemptsByPartition { get; } = new();

        public Task<ILeaderConnection> ConnectAsync(
            int leader, BrokerEndPoint endPoint, TimeSpan timeout, CancellationToken cancellation) =>
            Task.FromResult<ILeaderConnection>(this);

        public short VersionOf(ApiKey key) => ApiCatalog.Find((short)key)!.MaxVersion;

        public Task<TResponse> RequestAsync<TResponse>(
            ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
            where TResponse : IResponseMessage
        {
            var marker = ((WriteTxnMarkersRequest)request).Markers.Single();
            var topic = marker.Topics.Single();
            var results = topic.PartitionIndexes.ConvertAll(WriteMarker);
            IResponseMessage response = new WriteTxnMarkersResponse
            {
                Markers =
                [
                    new()
                    {
                        ProducerId = marker.ProducerId,
                        Topics = [new() { Name = topic.Name, Partitions = results }],
                    },
                ],
            };
            return Task.FromResult((TResponse)response);
        }

        public void WakeUp() => throw new NotSupportedException("Only a fetch can be woken.");

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;

        private WriteTxnMarkersResponse.WritableTxnMarkerPartitionResult WriteMarker(int partition)
        {
            var attempt = AttemptsByPartition.AddOrUpdate(partition, 1, (_, earlier) => earlier + 1);
            var isRejected = partition == 0 && attempt == 1;
            return new() { PartitionIndex = partition, ErrorCode = isRejected ? error : ErrorCode.None };
        }
    }
}
