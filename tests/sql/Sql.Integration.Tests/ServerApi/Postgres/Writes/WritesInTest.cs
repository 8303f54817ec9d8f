using System.Text;
using Milena.Client;
using Milena.Protocol;
using Milena.Sql.Integration.Tests.ServerApi.Catalogs;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi.Postgres.Writes;

/// <summary>Two SQL servers with the same statements. To the second, the broker looks like Kafka.</summary>
public sealed class WritesInTest : IAsyncLifetime
{
    public const string Collection = "Writes through PostgreSQL's protocol";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("milena-sql-writes-");

    public BrokerFixture Broker { get; } = new()
    {
        MoreArguments =
        [
            "--set", "log.cleaner.backoff.ms=20", "--set", "allow.everyone.if.no.acl.found=true",
            "--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        ],
    };

    public MilenaClient Client => Broker.Client;

    public int FirstPort { get; private set; }

    public int SecondPort { get; private set; }

    /// <summary>Runs before the second server gets a response.</summary>
    public Func<IRequestMessage, Task>? BeforeResponse { get; set; }

    internal SqlInTest First { get; private set; } = null!;

    internal SqlInTest Second { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        await Broker.InitializeAsync();
        var options = SqlInTest.Defaults with { StateDirectory = _folder.FullName };
        First = await SqlInTest.StartAsync(Broker, "writes", options);
        await First.NodeAsync();
        var transport = new WatchedTransport
        {
            HiddenApis = [ApiKey.ReadReplica],
            Responded = (_, request) => BeforeResponse?.Invoke(request) ?? Task.CompletedTask,
        };
        Second = await SqlInTest.StartAsync(Broker, "writes", transport: transport);
        FirstPort = First.ListenForPostgres();
        SecondPort = Second.ListenForPostgres();
    }

    /// <summary>Creates a stream or table over the topic of its name, on both servers.</summary>
    public async Task CreateAsync(
        string name, string columns, string kind = "TABLE", string properties = "VALUE_FORMAT='JSON', PARTITIONS=3")
    {
        var created =
            await First.RunAsync($"CREATE {kind} {name} ({columns}) WITH (KAFKA_TOPIC='{name}', {properties});");
        var second = await Second.NodeAsync();
        Assert.True(await second.HasAppliedAsync((long)created[0]!["commandSequenceNumber"]!, Wait.Token()));
    }

    /// <summary>Writes as a plain producer does.</summary>
    public Task SendAsync(string topic, string key, string? value, int? partition = null) =>
        Client.SendAsync(topic, key, value, partition: partition).AsTask();

    /// <summary>Reads all records of a topic, in any order of the partitions.</summary>
    public async Task<List<ConsumedRecord<byte[], byte[]>>> ReadAsync(string topic)
    {
        var logs = (await First.NodeAsync()).Transactions.Logs;
        var token = Wait.Token();
        var spans = await logs.FetchSpansBelowAsync(await logs.FetchEndsAsync(topic, isStable: true, token), token);
        return await logs.ReadRecordsAsync(spans, readCommitted: true, token).ToListAsync(token);
    }

    /// <summary>Rolls the segments of a topic with a short <c>segment.ms</c>, until no record is obsolete.</summary>
    public Task WhenPurgedAsync(string topic, int partitions, Func<string, string?, bool> isObsolete) =>
        Wait.UntilAsync(async () =>
        {
            await Task.WhenAll(Enumerable.Range(0, partitions).Select(index => SendAsync(topic, "~", null, index)));
            return !(await ReadAsync(topic)).Exists(record => isObsolete(
                Encoding.UTF8.GetString(record.Key!),
                record.Value is null ? null : Encoding.UTF8.GetString(record.Value)));
        });

    public async Task DisposeAsync()
    {
        await Second.DisposeAsync();
        await First.DisposeAsync();
        await Broker.DisposeAsync();
        _folder.Delete(recursive: true);
    }
}

[CollectionDefinition(WritesInTest.Collection)]
public sealed class WritingClients : ICollectionFixture<WritesInTest>, ICollectionFixture<RealPostgres>;
