using Milena.Model;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Testing;

/// <summary>
/// The transport of one run of an application instance. It can be disconnected, and reports fetches and commits.
/// </summary>
/// <param name="link">While it is cut, no request leaves and no response arrives.</param>
/// <param name="atCommit">
/// Called before a commit is sent, and again after the broker has accepted it. The callback may cut the link.
/// </param>
internal sealed class InstanceTransport(ITransport transport, NodeLink link, Action<Fault> atCommit, Action gotRecords)
    : ITransport
{
    public bool RespondsInOrder => transport.RespondsInOrder;

    public async Task<IBrokerConnection> ConnectAsync(
        string host, int port, string? clientId, TimeSpan timeout, CancellationToken cancellation)
    {
        ThrowIfCut();
        return new Connection(
            this, await transport.ConnectAsync(host, port, clientId, timeout, cancellation).ConfigureAwait(false));
    }

    public ValueTask DisposeAsync() => transport.DisposeAsync();

    private void ThrowIfCut()
    {
        if (link.IsCut)
        {
            throw new IOException("The fault test has cut this instance off from the brokers.");
        }
    }

    private void OnSendingRequest(IRequestMessage request)
    {
        ThrowIfCut();
        if (request is OffsetCommitRequest or EndTxnRequest { Committed: true })
        {
            atCommit(Fault.KilledBeforeCommit);
            ThrowIfCut();
        }
    }

    private void OnResponseReceived(IRequestMessage request, IResponseMessage response)
    {
        ThrowIfCut();
        if (IsAcceptedCommit(request, response))
        {
            atCommit(Fault.KilledAfterCommit);
            ThrowIfCut();
        }
        else if (HasRecords(response))
        {
            gotRecords();
        }
    }

    private static bool IsAcceptedCommit(IRequestMessage request, IResponseMessage response) => response switch
    {
        OffsetCommitResponse commit =>
            commit.Topics.SelectMany(topic => topic.Partitions).Any(partition => partition.ErrorCode == ErrorCode.None),
        EndTxnResponse { ErrorCode: ErrorCode.None } => request is EndTxnRequest { Committed: true },
        _ => false,
    };

    private static bool HasRecords(IResponseMessage response) => response switch
    {
        FetchResponse fetch =>
            fetch.Responses.SelectMany(topic => topic.Partitions).Any(partition => !partition.Records.IsEmpty),
        ShareFetchResponse fetch =>
            fetch.Responses.SelectMany(topic => topic.Partitions).Any(partition => !partition.Records.IsEmpty),
        _ => false,
    };

    private sealed class Connection(InstanceTransport owner, IBrokerConnection connection) : IBrokerConnection
    {
        public bool IsClosed => connection.IsClosed;

        public short VersionOf(ApiKey key) => connection.VersionOf(key);

        public async Task<Answer<T>> AskAsync<T>(
            ApiKey key, IRequestMessage request, TimeSpan timeout, CancellationToken cancellation)
            where T : IResponseMessage
        {
            owner.OnSendingRequest(request);
            var response = await connection.AskAsync<T>(key, request, timeout, cancellation).ConfigureAwait(false);
            try
            {
                owner.OnResponseReceived(request, response.Message);
                return response;
            }
            catch (IOException)
            {
                response.Dispose();
                throw;
            }
        }

        public async Task TellAsync(ApiKey key, IRequestMessage request, CancellationToken cancellation)
        {
            owner.OnSendingRequest(request);
            await connection.TellAsync(key, request, cancellation).ConfigureAwait(false);
        }

        public ValueTask DisposeAsync() => connection.DisposeAsync();
    }
}
