using Milena.Compatibility.Tests.Differential;
using Milena.Support;
using Milena.Support.Nodes;

namespace Milena.Client.Tests.Administration;

/// <summary>
/// One broker with two log directories. The tests in this folder run against Milena, and also against Apache Kafka if
/// the Kafka jars are available.
/// </summary>
public interface IAdminServer : IServer
{
    /// <summary>The paths of its log directories.</summary>
    IReadOnlyList<string> Directories { get; }
}

public sealed class MilenaServer : IAdminServer, IAsyncLifetime
{
    public const string Collection = "Administration of Milena";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-administration-");
    private InProcessCluster _cluster = null!;

    public int Port => _cluster[1].Bound[0].Port;

    public IReadOnlyList<string> Directories =>
        [Path.Combine(_folder.FullName, "a"), Path.Combine(_folder.FullName, "b")];

    public Task WhenAsync(Func<Task<bool>> condition, string? expected) =>
        Wait.WhenAsync(_cluster.NextChange, condition, expected: expected);

    public async Task InitializeAsync() => _cluster = await InProcessCluster.StartedAsync(
        nodes: 1, "--data", string.Join(',', Directories), "--set", "group.initial.rebalance.delay.ms=0", "--set",
        "offsets.topic.num.partitions=4");

    public async Task DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _folder.Delete(recursive: true);
    }
}

public sealed class KafkaServer : IAdminServer, IDisposable
{
    public const string Collection = "Administration of Apache Kafka";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("kafka-administration-");
    private readonly KafkaProcess? _kafka;

    public KafkaServer()
    {
        Directories = [Path.Combine(_folder.FullName, "a"), Path.Combine(_folder.FullName, "b")];
        _kafka = KafkaProcess.Libraries is null ? null : new KafkaProcess(
            "group.initial.rebalance.delay.ms=0",
            "offsets.topic.num.partitions=4",
            "transaction.state.log.replication.factor=1",
            "transaction.state.log.min.isr=1",
            "transaction.state.log.num.partitions=2",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:ANONYMOUS",
            $"log.dirs={string.Join(',', Directories)}");
    }

    public int Port => _kafka?.Port ?? 0;

    public IReadOnlyList<string> Directories { get; }

    public Task WhenAsync(Func<Task<bool>> condition, string? expected) =>
        Wait.UntilAsync(condition, expected: expected);

    public void Dispose()
    {
        _kafka?.Dispose();
        _folder.Delete(recursive: true);
    }
}

[CollectionDefinition(MilenaServer.Collection)]
public sealed class MilenaServers : ICollectionFixture<MilenaServer>;

[CollectionDefinition(KafkaServer.Collection)]
public sealed class KafkaServers : ICollectionFixture<KafkaServer>;

/// <summary>Base class that connects a new client for each test.</summary>
public abstract class AdministrationTest(IAdminServer server) : IAsyncLifetime
{
    private MilenaClient? _client;

    protected IAdminServer Server { get; } = server;

    protected string Address => $"127.0.0.1:{Server.Port}";

    protected MilenaClient Client => _client!;

    protected AdminClient Admin => Client.Admin;

    protected CancellationToken Deadline { get; } = Wait.Token();

    public Task InitializeAsync()
    {
        Skip.If(Server.Port == 0, "KAFKA_LIBS names no folder of Kafka's jars");
        _client = MilenaClient.Connect(Address);
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        if (_client is not null)
        {
            await _client.DisposeAsync();
        }
    }
}
