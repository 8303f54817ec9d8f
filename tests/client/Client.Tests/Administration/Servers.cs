using Milena.Compatibility.Tests.Differential;
using Milena.Support;

namespace Milena.Client.Tests.Administration;

/// <summary>
/// One broker with two log directories. The tests of this folder run against Milena and, where its jars are there, against Apache Kafka.
/// </summary>
public interface IServer
{
    /// <summary>Null where there is none.</summary>
    string? Address { get; }

    /// <summary>The paths of its log directories.</summary>
    IReadOnlyList<string> Directories { get; }
}

public sealed class MilenaServer : IServer, IDisposable
{
    public const string Collection = "Administration of Milena";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-administration-");
    private readonly NodeProcess _node;

    public MilenaServer()
    {
        Directories = [Path.Combine(_folder.FullName, "a"), Path.Combine(_folder.FullName, "b")];
        _node = new NodeProcess(string.Join(',', Directories))
            .Start("--set", "group.initial.rebalance.delay.ms=0", "--set", "offsets.topic.num.partitions=4");
    }

    public string? Address => _node.Address;

    public IReadOnlyList<string> Directories { get; }

    public void Dispose()
    {
        _node.Dispose();
        _folder.Delete(recursive: true);
    }
}

public sealed class KafkaServer : IServer, IDisposable
{
    public const string Collection = "Administration of Apache Kafka";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("kafka-administration-");
    private readonly KafkaProcess? _kafka;

    public KafkaServer()
    {
        Directories = [Path.Combine(_folder.FullName, "a"), Path.Combine(_folder.FullName, "b")];
        _kafka = KafkaProcess.Libraries is null ? null : new KafkaProcess(
            "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=4", "transaction.state.log.replication.factor=1",
            "transaction.state.log.min.isr=1",
            "transaction.state.log.num.partitions=2", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:ANONYMOUS",
            $"log.dirs={string.Join(',', Directories)}");
    }

    public string? Address => _kafka is null ? null : $"127.0.0.1:{_kafka.Port}";

    public IReadOnlyList<string> Directories { get; }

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

/// <summary>A client for each test.</summary>
public abstract class AdministrationTest(IServer server) : IAsyncLifetime
{
    private MilenaClient? _client;

    protected IServer Server { get; } = server;

    protected MilenaClient Client => _client!;

    protected AdminClient Admin => Client.Admin;

    protected CancellationToken Deadline { get; } = Wait.Token();

    public Task InitializeAsync()
    {
        Skip.If(Server.Address is null, "KAFKA_LIBS names no folder of Kafka's jars");
        _client = MilenaClient.Connect(Server.Address!);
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
