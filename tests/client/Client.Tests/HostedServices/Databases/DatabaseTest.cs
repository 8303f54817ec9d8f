using System.Data.Common;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Milena.Client.EntityFrameworkCore;
using Milena.Client.Hosting;
using Milena.Support;

namespace Milena.Client.Tests.HostedServices.Databases;

public sealed class Sale
{
    public int Id { get; set; }

    public string Item { get; set; } = "";
}

public sealed class SalesDb(DbContextOptions<SalesDb> options) : DbContext(options)
{
    public DbSet<Sale> Sales => Set<Sale>();

    protected override void OnModelCreating(ModelBuilder modelBuilder) =>
        modelBuilder.AddMilenaOutbox().AddMilenaInbox();
}

/// <summary>Makes empty databases.</summary>
public sealed class DatabaseFixture : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("milena-outbox-").FullName;
    private readonly Lazy<PostgreSqlServer> _postgreSql = new(() => new PostgreSqlServer());

    public Action<DbContextOptionsBuilder> Sqlite(string name) =>
        options => options.UseSqlite($"Data Source={_folder}/{name}.db;Pooling=false");

    public Action<DbContextOptionsBuilder> PostgreSql(string name) => options =>
    {
        Skip.If(
            !PostgreSqlServer.IsInstalled && Environment.GetEnvironmentVariable("CI") is null,
            "the package postgresql is missing");
        options.UseNpgsql(
            $"Host=127.0.0.1;Port={_postgreSql.Value.Port};Username=postgres;Database={name}",
            server => server.EnableRetryOnFailure());
    };

    public void Dispose()
    {
        if (_postgreSql.IsValueCreated)
        {
            _postgreSql.Value.Dispose();
        }

        Directory.Delete(_folder, recursive: true);
    }
}

/// <summary>Base class for tests whose application instances share a per-test database and topic.</summary>
public abstract class DatabaseTest(NodeFixture node) : HostTest(node), IClassFixture<DatabaseFixture>
{
    /// <summary>
    /// The lease of the outbox relay. The relay abandons a send after a third of the lease and would then send a
    /// duplicate, so the lease is far longer than any stall of the test machine.
    /// </summary>
    protected static readonly TimeSpan Lease = TimeSpan.FromHours(1);

    private readonly TestSignal _written = new();

    /// <summary>The name of the test's database, topic and consumer group.</summary>
    protected string Name { get; } = $"sales{Guid.NewGuid():N}";

    protected abstract void Connect(DbContextOptionsBuilder options);

    /// <summary>Opens a context outside any instance, so its commits do not wake an outbox relay.</summary>
    protected SalesDb Open()
    {
        var options = new DbContextOptionsBuilder<SalesDb>();
        Connect(options);
        var database = new SalesDb(options.Options);
        database.Database.EnsureCreated();
        return database;
    }

    /// <param name="more">Registers additional services.</param>
    /// <param name="before">Called with the SQL text before the instance executes a command.</param>
    protected async Task<IHost> StartInstanceAsync(
        Action<IServiceCollection>? more = null,
        Func<string, Task>? before = null,
        TimeProvider? time = null,
        bool hasRelay = true)
    {
        await Open().DisposeAsync();
        return await StartAsync(services =>
        {
            services.AddLogging(logs => logs.SetMinimumLevel(LogLevel.Warning))
                .AddSingleton(time ?? TimeProvider.System);
            services.AddMilenaClient(Address, options => options with { Time = TimeProvider.System });
            services.AddDbContext<SalesDb>(options => Connect(options.AddInterceptors(new Commands(before, _written))));
            if (hasRelay)
            {
                services.AddMilenaOutbox<SalesDb>(options =>
                {
                    options.PollInterval = TimeSpan.FromMilliseconds(50);
                    options.Lease = Lease;
                });
            }

            more?.Invoke(services);
        });
    }

    protected async Task StoreInOutboxAsync(params (string? Key, string Value)[] records)
    {
        await using var database = Open();
        foreach (var (key, value) in records)
        {
            await database.AddToOutboxAsync(Name, key, value);
        }

        await database.SaveChangesAsync();
    }

    /// <summary>
    /// Checks a condition after each UPDATE or DELETE of an instance, and after each change of a group or its offsets.
    /// </summary>
    protected async Task WhenAsync(Func<SalesDb, Task<bool>> condition, string what)
    {
        await using var database = Open();
        await Wait.WhenAsync(
            () => Task.WhenAny(_written.Next(), Node.Broker.NextChangeAsync()),
            () => condition(database),
            expected: what);
    }

    protected Task WaitForOutboxCountAsync(int count) =>
        WhenAsync(
            async database => await database.Set<OutboxRecord>().CountAsync() == count, $"the outbox has {count} rows");

    /// <summary>Reads all records of the test's topic.</summary>
    protected async Task<List<ConsumedRecord<string, string>>> ReadAsync()
    {
        await using var consumer = Observer.CreateConsumer<string, string>([Name], group: null);
        var partitions = Enumerable.Range(0, await Observer.Producer.CountPartitionsAsync(Name, Deadline));
        var count = (await consumer.EndOffsetsAsync(
            [.. partitions.Select(index => new Model.TopicPartition(Name, index))], Deadline)).Values.Sum();
        List<ConsumedRecord<string, string>> records = [];
        while (records.Count < count)
        {
            records.Add(await consumer.NextAsync(Deadline));
        }

        return records;
    }

    protected async Task<IEnumerable<string?>> ReadValuesAsync() => (await ReadAsync()).Select(record => record.Value);

    private sealed class Commands(Func<string, Task>? before, TestSignal written) : DbCommandInterceptor
    {
        public override ValueTask<int> NonQueryExecutedAsync(
            DbCommand command, CommandExecutedEventData eventData, int result, CancellationToken cancellationToken)
        {
            written.Notify();
            return ValueTask.FromResult(result);
        }

        public override async ValueTask<InterceptionResult<int>> NonQueryExecutingAsync(
            DbCommand command,
            CommandEventData eventData,
            InterceptionResult<int> result,
            CancellationToken cancellationToken)
        {
            await (before?.Invoke(command.CommandText) ?? Task.CompletedTask);
            return result;
        }

        public override async ValueTask<InterceptionResult<DbDataReader>> ReaderExecutingAsync(
            DbCommand command,
            CommandEventData eventData,
            InterceptionResult<DbDataReader> result,
            CancellationToken cancellationToken)
        {
            await (before?.Invoke(command.CommandText) ?? Task.CompletedTask);
            return result;
        }
    }
}
