// Bank accounts as sharded persistent actors, their balances as an SQL view, and a reminder that arrives later.
// Start a node with `milena start --sql-listen 127.0.0.1:8088`, and then `dotnet run -- 127.0.0.1:9092 http://127.0.0.1:8088`.
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Remote.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Milena.Akka.Persistence;
using Milena.Client;
using Milena.Client.Akka;
using Milena.Client.Sql;

await using var client = MilenaClient.Connect(args[0]);
using var sql = new SqlClient(args[1]);

var builder = Host.CreateEmptyApplicationBuilder(settings: null);
builder.Services.AddAkka("bank", akka => akka
    .ConfigureLoggers(loggers => loggers.LogLevel = Akka.Event.LogLevel.ErrorLevel)
    .WithMilenaClient(client)
    .WithMilenaPersistence("accounts", options => options.AddJson<Booked>())
    .WithRemoting("127.0.0.1", port: 0)
    .WithClustering()
    .WithShardRegion<Account>(
        "accounts",
        id => Props.Create(() => new Account(id)),
        HashCodeMessageExtractor.Create(maxNumberOfShards: 100, message => (message as Book)?.Account),
        new ShardOptions { StateStoreMode = StateStoreMode.DData }));
using var host = builder.Build();
await host.StartAsync();
var cluster = Cluster.Get(host.Services.GetRequiredService<ActorSystem>());
await cluster.JoinAsync(cluster.SelfAddress);

var accounts = host.Services.GetRequiredService<IRequiredActor<Account>>().ActorRef;
foreach (var booking in new Book[] { new("alice", 100), new("bob", 20), new("alice", -30), new("bob", -50) })
{
    await accounts.Ask<Booked>(booking, TimeSpan.FromMinutes(1));
}

// The events are an ordinary topic, so SQL reads them as they are.
await sql.ExecuteAsync("CREATE STREAM IF NOT EXISTS bookings (account STRING KEY, amount BIGINT) WITH (KAFKA_TOPIC='accounts', VALUE_FORMAT='JSON')");
await sql.ExecuteAsync(
    "CREATE MATERIALIZED VIEW IF NOT EXISTS balances AS SELECT account, sum(amount)::bigint AS balance FROM bookings GROUP BY account");
await sql.ExecuteAsync("REFRESH MATERIALIZED VIEW balances");
await foreach (var row in sql.QueryAsync("SELECT account, balance FROM balances"))
{
    Console.WriteLine($"{row.Get<string>("account")} has {row.Get<long>("balance")}");
}

// So does a consumer. It schedules a reminder for an overdrawn account, and cancels it when money comes in.
var schedules = new Dictionary<string, string> { ["cleanup.policy"] = "compact", ["milena.schedule.target"] = "reminders" };
await client.Admin.EnsureTopicsAsync([new NewTopic("reminders")]);
await client.Admin.EnsureTopicsAsync([new NewTopic("reminders-later") { Configs = schedules }]);
using var stopping = new CancellationTokenSource();
var scheduling = ScheduleRemindersAsync(stopping.Token);
var reminder = client.ConsumeAsync<string, string>("reminders", group: "mailer", new ConsumerOptions { ReadCommitted = true })
    .FirstAsync(stopping.Token).AsTask();
await await Task.WhenAny(scheduling, reminder);
Console.WriteLine((await reminder).Value);

await stopping.CancelAsync();
await scheduling.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
await host.StopAsync();

async Task ScheduleRemindersAsync(CancellationToken cancellation)
{
    await foreach (var record in client.ConsumeAsync<string, Booked>("accounts", "overdrafts", Serdes.Json<Booked>(), cancellation: cancellation))
    {
        var text = $"Reminder: {record.Key} owes {-record.Value!.Balance}";
        await (record.Value.Balance < 0
            ? client.ScheduleAsync("reminders-later", record.Key, text, deliverAt: record.Timestamp.AddSeconds(5), cancellation: cancellation)
            : client.CancelScheduleAsync("reminders-later", record.Key, cancellation));
    }
}

internal sealed record Book(string Account, long Amount);

internal sealed record Booked(long Amount, long Balance);

internal sealed class Account : ReceivePersistentActor
{
    private long _balance;

    public Account(string id)
    {
        PersistenceId = id;
        Recover<Booked>(booked => _balance = booked.Balance);
        Command<Book>(book => Persist(new Booked(book.Amount, _balance + book.Amount), booked =>
        {
            _balance = booked.Balance;
            Sender.Tell(booked);
        }));
    }

    public override string PersistenceId { get; }
}
