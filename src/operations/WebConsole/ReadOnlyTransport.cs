using Milena.Client;
using Milena.Model;
using Milena.Protocol;
using Milena.WebConsole.Texts;
using Milena.Wire;

namespace Milena.WebConsole;

/// <summary>
/// The transport of a read-only console. It sends only requests that are known to change nothing, whatever a page
/// offers.
/// </summary>
public sealed class ReadOnlyTransport(ITransport inner) : ITransport
{
    public bool RespondsInOrder => inner.RespondsInOrder;

    async Task<IBrokerConnection> ITransport.ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation) =>
        new Connection(await inner.ConnectAsync(host, port, clientId, timeout, cancellation));

    public ValueTask DisposeAsync() => inner.DisposeAsync();

    private static bool IsReadOnlyApi(ApiKey key) => key is
        ApiKey.ApiVersions or ApiKey.Metadata or ApiKey.Fetch or ApiKey.ListOffsets or ApiKey.OffsetForLeaderEpoch
            or ApiKey.FindCoordinator
        or ApiKey.OffsetFetch or ApiKey.ListGroups or ApiKey.DescribeGroups or ApiKey.ConsumerGroupDescribe
        or ApiKey.ShareGroupDescribe
        or ApiKey.StreamsGroupDescribe or ApiKey.DescribeShareGroupOffsets or ApiKey.DescribeCluster
        or ApiKey.DescribeTopicPartitions
        or ApiKey.DescribeConfigs or ApiKey.ListConfigResources or ApiKey.DescribeLogDirs or ApiKey.DescribeQuorum
        or ApiKey.DescribeAcls
        or ApiKey.DescribeClientQuotas or ApiKey.DescribeUserScramCredentials or ApiKey.DescribeProducers
        or ApiKey.DescribeTransactions
        or ApiKey.ListTransactions or ApiKey.ListPartitionReassignments or ApiKey.GetTelemetrySubscriptions
        or ApiKey.PushTelemetry
        or ApiKey.DescribeMirrors or ApiKey.DescribeLogHistories or ApiKey.DescribeLosses or ApiKey.DescribeReport
        or ApiKey.ReadKey;

    private static ClientException CreateRejection() => new(ErrorCode.PolicyViolation, CommonTexts.ReadOnlyText);

    private sealed class Connection(IBrokerConnection inner) : IBrokerConnection
    {
        public bool IsClosed => inner.IsClosed;

        public short VersionOf(ApiKey key) => inner.VersionOf(key);

        public Task<Answer<T>> AskAsync<T>(
            ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
            where T : IResponseMessage
        {
            if (!IsReadOnlyApi(key))
            {
                return Task.FromException<Answer<T>>(CreateRejection());
            }

            return inner.AskAsync<T>(key, request, timeout, cancellation);
        }

        public Task TellAsync(ApiKey key, IRequestMessage request, CancellationToken cancellation) =>
            Task.FromException(CreateRejection());

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
