using System.Net;
using Milena.Client;
using Milena.Host.Modules;
using Milena.Model;
using Milena.Support;

namespace Milena.Operations.Tests.Mirrors.Failover.Sites;

/// <summary>A cluster of one broker, Kafka or Milena, with the services that a run needs.</summary>
internal abstract class Site : IAsyncDisposable
{
    public static readonly ClientOptions Options = new()
    {
        AllowTopicCreation = false,
        CallTimeout = Wait.Timeout,
        RequestTimeout = Wait.Timeout,
        RetryBackoff = TimeSpan.FromMilliseconds(20),
    };

    private static readonly string[] ServiceSettings =
    [
        "connect.offset.flush.interval.ms=200",
        "connect.offset.storage.partitions=1",
        "connect.status.storage.partitions=1",
        "ksql.streams.commit.interval.ms=100",
        $"ksql.server.command.response.timeout.ms={Wait.Timeout.TotalMilliseconds}",
    ];

    private readonly MilenaClient _client;
    private readonly Dictionary<ServicePort, int> _servicePorts;

    protected Site(int port, IEnumerable<ServicePort> services)
    {
        Port = port;
        _servicePorts = services.ToDictionary(service => service, _ => FreePorts.One());
        _client = Connect();
    }

    public int Port { get; }

    public string Address => $"{IPAddress.Loopback}:{Port}";

    /// <summary>What the clients of the services send, as <c>USER:PASSWORD</c>; null for no login.</summary>
    public string? ServiceLogin { get; init; }

    public AdminClient Admin => _client.Admin;

    public IEnumerable<ServicePort> Services => _servicePorts.Keys;

    public abstract string SqlServiceId { get; }

    /// <summary>The pattern of the groups that a mirror copies from here.</summary>
    public abstract string Groups { get; }

    public abstract Task StartAsync();

    public abstract Task KillAsync();

    /// <summary>The address of a service, with <see cref="ServiceLogin"/>.</summary>
    public Uri UrlOf(ServicePort service)
    {
        var login = ServiceLogin is null ? "" : $"{ServiceLogin}@";
        return new Uri($"http://{login}127.0.0.1:{_servicePorts[service]}");
    }

    /// <summary>A new client, which knows nothing of the cluster yet.</summary>
    public MilenaClient Connect() => MilenaClient.Connect(Address, Options);

    /// <param name="isStable">Whether to return last stable offsets instead of high watermarks.</param>
    public async Task<Dictionary<TopicPartition, long>> GetEndOffsetsAsync(string topic, bool isStable = false) =>
        (await Admin.ListOffsetsAsync(topic, OffsetSpec.Latest, isStable))
            .ToDictionary(end => new TopicPartition(topic, end.Key), end => end.Value.Offset!.Value);

    /// <summary>Waits for the topic's transaction markers, which are written after the commit has returned.</summary>
    public Task WhenTransactionsHaveEndedAsync(string topic) => Wait.UntilAsync(
        async () => (await GetEndOffsetsAsync(topic, isStable: true)).Values.Sum()
            == (await GetEndOffsetsAsync(topic)).Values.Sum(),
        () => topic);

    public virtual ValueTask DisposeAsync() => _client.DisposeAsync();

    /// <summary>The arguments of a node that runs the services, and has these further settings.</summary>
    protected IEnumerable<string> ArgumentsWith(IEnumerable<string> settings) =>
    [
        .. _servicePorts.SelectMany(service => new[] { service.Key.Option, $"127.0.0.1:{service.Value}" }),
        .. ServiceSettings.Concat(settings).SelectMany(setting => new[] { "--set", setting }),
    ];
}
