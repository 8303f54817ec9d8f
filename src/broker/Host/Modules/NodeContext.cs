using System.Net;
using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Host.Child;
using Milena.Host.Configuration;
using Milena.Host.Services;
using Milena.Metadata.Controller;
using Milena.Model;
using Milena.Platform;
using Milena.Security;

namespace Milena.Host.Modules;

/// <summary>Gives modules access to their node, and holds the components ("parts") that modules register.</summary>
/// <remarks>
/// Parts are found by their types. The host looks for <see cref="INodeService"/>, <see cref="IServiceEndpoint"/>,
/// <see cref="IHealthCheck"/>, <see cref="INodeReports"/> and <see cref="Metrics.IMetricsSource"/>, and for the
/// broker's <c>IRecordSchemas</c>, <c>IMirrorSupervisors</c> and <c>ISourceOffsets</c>. Services start after the host's
/// own, in the order in which they were added. Parts are added only before the start, so any thread may look for them
/// afterwards.
/// </remarks>
public sealed class NodeContext
{
    private readonly List<object> _parts = [];
    private readonly Dictionary<string, HttpPort> _ports;

    internal NodeContext(
        NodeConfiguration configuration, IClusterAccess cluster, NodeHttp http, ILoggerFactory logs, TimeProvider time)
    {
        Configuration = configuration;
        Cluster = cluster;
        Http = http;
        Logs = logs;
        Log = logs.CreateLogger(NodeLog.Category);
        Time = time;
        _ports = configuration.Modules.SelectMany(module => module.Ports)
            .ToDictionary(port => port.Key, port => new HttpPort(port, configuration.AddressOf(port), Log));
        if (configuration.Part == NodePart.Parent)
        {
            Child = Add(new ChildServices(time));
        }
    }

    public NodeConfiguration Configuration { get; }

    public IClusterAccess Cluster { get; }

    /// <summary>Null on a node without the broker role, and in a child process.</summary>
    public LocalBroker? Broker => Cluster as LocalBroker;

    /// <summary>Null on a node without the broker role.</summary>
    public IOwnBroker? OwnBroker => Cluster as IOwnBroker;

    /// <summary>Null unless this process has a child that runs the node's services.</summary>
    public ChildServices? Child { get; }

    /// <summary>The cluster's <see cref="MirrorIdentities.SlotOf">slot</see>; null if it has none.</summary>
    public int? IdentitySlot => Cluster switch
    {
        IOwnBroker broker => MirrorIdentities.SlotOf(broker.Metadata.Current),
        Remote.RemoteCluster remote => remote.IdentitySlot,
        _ => null,
    };

    public NodeHttp Http { get; }

    public ILoggerFactory Logs { get; }

    /// <summary>The node's own logger.</summary>
    public ILogger Log { get; }

    public TimeProvider Time { get; }

    internal IReadOnlyList<HttpPort> Ports => [.. _ports.Values];

    /// <summary>Registers a part, and returns it.</summary>
    public T Add<T>(T part)
        where T : class
    {
        _parts.Add(part);
        return part;
    }

    public IEnumerable<T> All<T>() => _parts.OfType<T>();

    /// <returns>Null if no module has added such a part.</returns>
    public T? Find<T>()
        where T : class => All<T>().FirstOrDefault();

    /// <exception cref="InvalidOperationException">No module has added such a part so far.</exception>
    public T Get<T>()
        where T : class =>
        Find<T>()
        ?? throw new InvalidOperationException(
            $"The node has no {typeof(T).Name}: its module is missing, or comes too late in the list.");

    /// <returns>The text of a <see cref="ServiceNote"/> in this process or its child; null if there is none.</returns>
    public string? ReadNote(string name) =>
        All<ServiceNote>().FirstOrDefault(note => note.Name == name)?.Read()
        ?? Child?.Status?.Notes.GetValueOrDefault(name);

    /// <summary>Lists the warnings of the services in this process and in its child.</summary>
    public IReadOnlyList<ServiceWarning> ListServiceWarnings() =>
    [
        .. All<OnDemandService>().SelectMany(service => service.ListServerWarnings()),
        .. Child?.Status?.Warnings ?? [],
        .. _ports.Values.Select(port => port.Notice).OfType<ServiceWarning>(),
    ];

    internal HttpPort PortOf(ServicePort port) => _ports[port.Key];

    /// <param name="port">A <see cref="ServicePort.Key"/>.</param>
    /// <returns>Null if the node has no such module.</returns>
    public IServiceEndpoint? EndpointOf(string port) =>
        All<IServiceEndpoint>().FirstOrDefault(endpoint => endpoint.Port.Key == port);

    /// <summary>A client with the rights of a service of this node.</summary>
    /// <param name="service">The service's principal name, which is also used as the client id.</param>
    public MilenaClient CreateClient(string service, bool allowTopicCreation = false) =>
        CreateClient(RequesterOf(service), service, allowTopicCreation);

    /// <summary>A client with the rights of a user that has logged in over HTTP.</summary>
    public MilenaClient CreateClient(Requester requester, string clientId, bool allowTopicCreation)
    {
        var (transport, address) = Cluster.Reach(requester);
        return MilenaClient.Connect(
            transport, address, ClientOptionsOf(clientId) with { AllowTopicCreation = allowTopicCreation });
    }

    /// <summary>The options of a service's client, whose buffers count in the services' memory budget.</summary>
    public ClientOptions ClientOptionsOf(string clientId) =>
        new() { ClientId = clientId, Logs = Logs, Memory = ServiceMemory.OfProcess };

    /// <summary>
    /// Returns the identity of a service. Users cannot log in with this identity. A service that forwards requests of
    /// unauthenticated clients has only the permissions that the ACLs grant.
    /// </summary>
    public static Requester RequesterOf(string service) =>
        new(Principal.Service(service), IPAddress.Loopback.ToString());
}
