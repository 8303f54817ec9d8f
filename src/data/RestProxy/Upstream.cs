using Microsoft.AspNetCore.Http;
using Milena.RestProxy.Records;
using Milena.Schemas;
using Milena.Security;

namespace Milena.RestProxy;

/// <summary>
/// The cluster and the schema registry behind a proxy. Requests wait until both are open, and use them with the rights
/// of the authenticated client.
/// </summary>
internal sealed class Upstream(RestOptions options) : IAsyncDisposable
{
    private const int ServiceUnavailable = 503;

    private readonly TaskCompletionSource<(Way Own, PerRequester<Way>? Users)> _opened =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    public RestOptions Options { get; } = options;

    /// <summary>Inline handlers await this before sending, so that concurrent requests share record batches.</summary>
    public SendRounds NextRound { get; } = new();

    /// <param name="connect">
    /// Creates the client and registry view for an authenticated user; null if users do not log in.
    /// </param>
    public void Open(
        MilenaClient client,
        ISchemaRegistry schemas,
        Func<Requester, (MilenaClient Client, ISchemaRegistry Schemas)>? connect)
    {
        var proxyClients = new Way(client, schemas, ownsClient: false);
        var clientsByUser = connect is null ? null : new PerRequester<Way>(ConnectAsUser, Options.Time);
        _opened.SetResult((proxyClients, clientsByUser));

        Way ConnectAsUser(Requester user)
        {
            var (userClient, userSchemas) = connect(user);
            return new Way(userClient, userSchemas, ownsClient: true);
        }
    }

    public async ValueTask<MilenaClient> GetClientAsync(HttpContext context) =>
        (await GetCallerClientsAsync(context)).Client;

    public async ValueTask<ISchemaRegistry> GetSchemasAsync(HttpContext context) =>
        (await GetCallerClientsAsync(context)).Schemas;

    /// <summary>The codecs that convert JSON to keys and values, and back.</summary>
    public async ValueTask<RecordCodecs> GetCodecsAsync(HttpContext context) =>
        (await GetCallerClientsAsync(context)).Codecs;

    /// <summary>A producer that waits a few milliseconds for more records, for long streams.</summary>
    public async ValueTask<Producer> GetLingeringProducerAsync(HttpContext context) =>
        (await GetCallerClientsAsync(context)).LingeringProducer;

    /// <summary>
    /// A producer without linger: the records of a request are batched anyway, and its client is waiting.
    /// </summary>
    public async ValueTask<Producer> GetProducerAsync(HttpContext context) =>
        (await GetCallerClientsAsync(context)).Producer;

    /// <summary>
    /// The synchronous form of <see cref="GetProducerAsync"/> and <see cref="GetCodecsAsync"/>. The proxy must already
    /// be open, which is certain once it has served a request.
    /// </summary>
    public (Producer Producer, RecordCodecs Codecs) GetProducerAndCodecs(HttpContext context)
    {
        var clients = GetCallerClients(context);
        return (clients.Producer, clients.Codecs);
    }

    /// <summary>Gets a client for work that outlives the request.</summary>
    /// <returns>The client, and a handle to dispose when it is no longer needed, or null if there is none.</returns>
    public async ValueTask<(MilenaClient Client, IDisposable? Share)> RentClientAsync(HttpContext context)
    {
        var (proxyClients, clientsByUser) = await WaitUntilOpenAsync(context.RequestAborted);
        if (clientsByUser is null || context.Caller() is not { } caller)
        {
            return (proxyClients.Client, null);
        }

        var share = clientsByUser.Rent(caller.Requester);
        return (share.Value.Client, share);
    }

    /// <summary>
    /// Disposes what this proxy has created. The client passed to <see cref="Open"/> belongs to the caller.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (!_opened.Task.IsCompletedSuccessfully)
        {
            return;
        }

        var (proxyClients, clientsByUser) = await _opened.Task;
        if (clientsByUser is not null)
        {
            await clientsByUser.DisposeAsync();
        }

        await proxyClients.DisposeAsync();
    }

    private async ValueTask<Way> GetCallerClientsAsync(HttpContext context)
    {
        await WaitUntilOpenAsync(context.RequestAborted);
        return GetCallerClients(context);
    }

    private Way GetCallerClients(HttpContext context)
    {
        if (!_opened.Task.IsCompletedSuccessfully)
        {
            throw new InvalidOperationException("The proxy is not open.");
        }

        var (proxyClients, clientsByUser) = _opened.Task.Result;
        if (clientsByUser is null || context.Caller() is not { } caller)
        {
            return proxyClients;
        }

        if (context.Features.Get<PerRequester<Way>.Share>() is not { } share)
        {
            share = clientsByUser.Rent(caller.Requester);
            context.Features.Set(share);
            context.Response.RegisterForDispose(share);
        }

        return share.Value;
    }

    private async ValueTask<(Way Own, PerRequester<Way>? Users)> WaitUntilOpenAsync(CancellationToken cancellation)
    {
        try
        {
            return await _opened.Task.WaitAsync(Options.StartTimeout, cancellation);
        }
        catch (TimeoutException e)
        {
            throw new RejectedException(ServiceUnavailable, "The node has not started yet.", e);
        }
    }

    /// <summary>The clients that act with one identity: the proxy's own, or a user's.</summary>
    private sealed class Way(MilenaClient client, ISchemaRegistry schemas, bool ownsClient) : IAsyncDisposable
    {
        private readonly Lazy<Producer> _producer = CreateSharedProducer(
            client, new ProducerOptions { Linger = TimeSpan.Zero });
        private readonly Lazy<Producer> _lingeringProducer = CreateSharedProducer(client, new ProducerOptions());

        public MilenaClient Client => client;

        public ISchemaRegistry Schemas => schemas;

        public RecordCodecs Codecs { get; } = new(schemas);

        public Producer Producer => _producer.Value;

        public Producer LingeringProducer => _lingeringProducer.Value;

        public async ValueTask DisposeAsync()
        {
            foreach (var producer in new[] { _producer, _lingeringProducer }.Where(producer => producer.IsValueCreated))
            {
                await producer.Value.DisposeAsync();
            }

            Codecs.Dispose();
            if (ownsClient)
            {
                await client.DisposeAsync();
            }
        }

        /// <summary>
        /// Creates a producer that fails at once for an unknown partition. Requests share the producer, so one record
        /// with a wrong partition must not block the others.
        /// </summary>
        private static Lazy<Producer> CreateSharedProducer(MilenaClient client, ProducerOptions options) =>
            new(() => client.CreateProducer(options with { UnknownPartitionTimeout = TimeSpan.Zero }));
    }
}
