using Microsoft.Extensions.Logging;
using Milena.Broker;
using Milena.Broker.Handlers;
using Milena.Broker.Metering;
using Milena.Broker.Producing;
using Milena.Coordinators.Runtime;
using Milena.Host.Configuration;
using Milena.Host.Telemetry;
using Milena.Network;
using Milena.Replication;
using Milena.Security;
using Milena.Security.Auditing;
using Milena.Security.Authentication;
using Milena.Security.Rules;

namespace Milena.Host.Services;

/// <summary>
/// Binds the ports for Kafka clients. Their numbers are part of the broker's registration; clients are accepted later,
/// by <see cref="KafkaListenersService"/>.
/// </summary>
internal sealed class KafkaPortsService(
    NodeConfiguration configuration,
    BrokerContext broker,
    MetadataService metadata,
    CoordinatorDirectory coordinators,
    IRecordSchemas schemas,
    IAuthorizer authorizer,
    IPasswords? directory,
    AuditTrail? audit,
    BrokerRequests requests,
    TimeProvider time,
    ILogger logger) : INodeService
{
    public const string ServiceName = "kafka-ports";

    private volatile ClientListeners? _listeners;

    public string Name => ServiceName;

    /// <summary>
    /// The request handlers need the metadata quorum. A taken port fails the start before other nodes learn of this
    /// node.
    /// </summary>
    public IReadOnlyList<string> After => [MetadataService.ServiceName];

    /// <summary>Null until the node has its handlers.</summary>
    public RequestTimes? Times { get; private set; }

    /// <summary>Null until the ports are bound.</summary>
    public ClientListeners? Listeners => _listeners;

    public async Task StartAsync(CancellationToken stopping)
    {
        var handlers = BrokerHandlers.All(
            broker, coordinators, metadata.Quorum, configuration, authorizer, requests, schemas, audit);
        Times = handlers.Times;
        var logins = CreateLoginMechanisms();
        IRequestDispatcher dispatcher = configuration.Telemetry.Traces ? new TracedRequests(handlers) : handlers;
        _listeners = await ClientListeners.BindAsync(
            configuration, dispatcher, broker.Configs, broker.Metadata, broker.Quotas, logins, audit, time,
            broker.Logs);
        if (configuration.Join.Count > 0)
        {
            await AdvertisedAddress.CheckAsync(
                _listeners.Bound, ReplicationSettings.From(broker.Configs).ListenerName, logger, time);
        }
    }

    /// <summary>Closes the clients' connections. Clients in the node's own process can still send requests.</summary>
    public async Task CloseClientConnectionsAsync()
    {
        if (_listeners is { } listeners)
        {
            await listeners.CloseSocketsAsync();
        }
    }

    /// <summary>Does nothing, because <see cref="MilenaNode.KillAsync"/> closes the listeners itself.</summary>
    public Task KillAsync() => Task.CompletedTask;

    public async Task StopAsync()
    {
        if (_listeners is { } listeners)
        {
            await listeners.DisposeAsync();
        }

        await requests.DisposeAsync();
    }

    private LoginMechanisms CreateLoginMechanisms()
    {
        var brokerUser = BrokerSecurity.Of(configuration)?.User;
        var superUsers = AccessPolicy.SuperUsersIn(configuration.Kafka.GetString(AccessPolicy.SuperUsersSetting));
        return new LoginMechanisms(broker.Metadata, authorizer, time, logger, IsBrokerUser)
        {
            Brokers = BrokerSecurity.FindPlainLogin(configuration),
            Directory = directory,
            Settings = configuration.Kafka,
            Delegated = TokenHandlers.TokensOf(broker),
            InterBrokerListener = BrokerSecurity.FindInterBrokerListener(configuration)?.Name,
        };

        // Super users count as brokers: each broker may have its own user, which the others know only from super.users.
        bool IsBrokerUser(string user) => user == brokerUser || superUsers.Contains($"User:{user}");
    }
}
