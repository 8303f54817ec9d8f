using System.Globalization;
using Milena.Connect.Api;
using Milena.Connectors.Jdbc;
using Milena.Connectors.Tests.Jdbc;

namespace Milena.Connectors.Tests.Outages;

[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class DatabaseOutageTests(DatabaseServers servers)
{
    private const string Table = "CREATE TABLE orders (id INT, number INT CHECK (number = 1))";

    public static IEnumerable<object[]> Cases =>
        from kind in "postgresql bare mariadb mysql sqlite".Split(' ')
        from test in OutageScenario.Cases
        select new object[] { kind, test.Outage, test.Seed };

    [SkippableTheory]
    [MemberData(nameof(Cases))]
    public async Task No_valid_record_is_lost_or_duplicated(string kind, Outage outage, int seed)
    {
        var database = servers.Create(kind);
        (string, string) exactlyOnce = ("milena.exactly.once", $"{seed % 2 == 0}");
        if (kind == "sqlite")
        {
            await OutageScenario.RunAsync(new Sqlite(database, exactlyOnce), outage, seed);
            return;
        }

        using var link = new FaultyLink(AddressOf(database).Port);
        await OutageScenario.RunAsync(
            database.IsMySql ? new MySql(database, link, exactlyOnce) : new PostgreSql(database, link, exactlyOnce),
            outage,
            seed);
    }

    /// <remarks>In a non-transactional table, a rollback doesn't remove the rows inserted before the bad one.</remarks>
    [SkippableTheory]
    [InlineData("mariadb", "MyISAM")]
    [InlineData("mariadb", "Aria")]
    [InlineData("mysql", "MyISAM")]
    public async Task A_table_without_transactions_gets_each_row_once(string kind, string engine)
    {
        var database = servers.Create(kind);
        using var link = new FaultyLink(AddressOf(database).Port);
        var target = new MySql(database, link, ("batch.size", "7"));
        database.Run($"ALTER TABLE orders ENGINE = {engine}");

        await OutageScenario.RunAsync(target, Outage.ReadOnly, seed: 1);
    }

    [SkippableTheory]
    [InlineData("postgresql", "CREATE TABLE sales (id INT UNIQUE DEFERRABLE INITIALLY DEFERRED)")]
    [InlineData("sqlite", "CREATE TABLE sales (id INT UNIQUE ON CONFLICT ROLLBACK)")]
    public async Task An_error_that_ends_the_whole_transaction_rejects_only_its_record(string kind, string table)
    {
        var database = servers.Create(kind);
        database.Run(table);
        await using var sink = await TestSink.StartAsync(database);

        await sink.PutAsync(CreateSales(0, 1, 2, 1, 4, 5));

        Assert.Equal([3], sink.Rejected.Select(rejected => rejected.Offset));
        Assert.Equal(["0", "1", "2", "4", "5"], database.Query("SELECT id FROM sales ORDER BY id"));
    }

    [SkippableFact]
    public async Task Without_error_tolerance_the_first_bad_record_is_reported_and_nothing_is_written()
    {
        var database = servers.Create("sqlite");
        database.Run("CREATE TABLE sales (id INT UNIQUE)");
        await using var sink = await TestSink.StartAsync(database);
        sink.EndsOnErrors = true;

        await Assert.ThrowsAsync<ConnectException>(() => sink.PutAsync(CreateSales(0, 1, 2, 3, 4, 0, 6, 6)));

        Assert.Equal([5], sink.Rejected.Select(rejected => rejected.Offset));
        Assert.Empty(database.Query("SELECT id FROM sales"));
    }

    [SkippableTheory]
    [InlineData("postgresql", "CREATE TABLE other (id INT)")]
    [InlineData("postgresql", "CREATE TABLE sales (id INT) PARTITION BY RANGE (id)")]
    [InlineData(
        "postgresql",
        "CREATE TABLE sales (id INT, n INT GENERATED ALWAYS AS IDENTITY (MAXVALUE 2)); SELECT setval('sales_n_seq', 2)")]
    [InlineData("mariadb", "CREATE TABLE sales (id INT, n TINYINT AUTO_INCREMENT PRIMARY KEY) AUTO_INCREMENT = 128")]
    [InlineData("duckdb", "CREATE VIEW sales AS SELECT 1 AS id")]
    public async Task An_unwritable_table_fails_the_task_without_rejecting_records(string kind, string table)
    {
        var database = servers.Create(kind);
        database.Run(table);
        await using var sink = await TestSink.StartAsync(database);

        await Assert.ThrowsAsync<ConnectException>(() => sink.PutAsync(CreateSales(0, 1)));

        Assert.Empty(sink.Rejected);
    }

    private static SinkRecord[] CreateSales(params long[] ids) =>
    [
        .. ids.Select((id, offset) =>
            new SinkRecord(
                new RecordOrigin("sales", 0, offset),
                null,
                null,
                null,
                new Dictionary<object, object?> { ["id"] = id })),
    ];

    private static Uri AddressOf(TestDatabase database) => new(database.Url["jdbc:".Length..]);

    private abstract class Target(TestDatabase database, string url, (string, string) setting) : SinkTarget
    {
        public override SinkConnector Connector => new JdbcSinkConnector { Databases = TestDatabase.Installed };

        public override IEnumerable<(string Name, string Value)> Settings => [("connection.url", url), setting];

        protected TestDatabase Database => database;

        protected string Url => url;

        public override Task<IEnumerable<int>> ReadIdsAsync(int last) =>
            Task.FromResult(
                database.Query("SELECT id FROM orders").Select(id => int.Parse(id, CultureInfo.InvariantCulture)));

        protected static string GetProxiedUrl(FaultyLink link, TestDatabase database) =>
            database.Url.Replace($":{AddressOf(database).Port}/", $":{link.Port}/", StringComparison.Ordinal);

        protected ActiveOutage BeginSqlOutage(string begin, string end, (string, string)[]? settings = null)
        {
            database.Run(begin);
            return ActiveOutage.Until(() => database.Run(end), settings);
        }
    }

    private sealed class PostgreSql : Target
    {
        private readonly FaultyLink _link;

        public PostgreSql(TestDatabase database, FaultyLink link, (string, string) setting)
            : base(database, GetProxiedUrl(link, database), setting)
        {
            _link = link;
            database.Run(Table);
        }

        public override Task<ActiveOutage> BeginAsync(Outage outage)
        {
            var alter = $"ALTER DATABASE {AddressOf(Database).Segments[^1]}";
            return Task.FromResult(outage switch
            {
                Outage.ReadOnly => BeginSqlOutage(
                    $"{alter} SET default_transaction_read_only = on",
                    $"BEGIN READ WRITE; {alter} RESET ALL; COMMIT",
                    []),
                Outage.Full => BeginTriggerOutage("RAISE disk_full"),
                Outage.Slow => BeginTriggerOutage("PERFORM pg_cancel_backend(pg_backend_pid()); PERFORM pg_sleep(600)"),
                Outage.Gone => _link.Begin(outage),
                _ => BeginTriggerOutage("RAISE insufficient_privilege"),
            });
        }

        private ActiveOutage BeginTriggerOutage(string body) => BeginSqlOutage(
            $"CREATE FUNCTION outage() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {body}; END $$; "
            + "CREATE TRIGGER outage BEFORE INSERT ON orders FOR EACH ROW EXECUTE FUNCTION outage()",
            "DROP TRIGGER outage ON orders");
    }

    private sealed class MySql : Target
    {
        private const string Trigger =
            "CREATE TRIGGER outage BEFORE INSERT ON orders FOR EACH ROW SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO =";

        private readonly FaultyLink _link;

        // Connect as another user, because root can write even to a read-only server.
        public MySql(TestDatabase database, FaultyLink link, (string, string) setting)
            : base(
                database,
                GetProxiedUrl(link, database).Replace("user=root", "user=sink", StringComparison.Ordinal),
                setting)
        {
            _link = link;
            database.Run(Table, "CREATE USER IF NOT EXISTS sink@'127.0.0.1'", "GRANT ALL ON * TO sink@'127.0.0.1'");
        }

        public override Task<ActiveOutage> BeginAsync(Outage outage) => Task.FromResult(outage switch
        {
            Outage.ReadOnly => BeginSqlOutage("SET GLOBAL read_only = 1", "SET GLOBAL read_only = 0"),
            Outage.Full => BeginSqlOutage($"{Trigger} 1114", "DROP TRIGGER outage"),
            Outage.Slow => BeginSqlOutage($"{Trigger} 1205", "DROP TRIGGER outage"),
            Outage.Gone => _link.Begin(outage),
            _ => BeginSqlOutage("RENAME TABLE orders TO hidden", "RENAME TABLE hidden TO orders"),
        });
    }

    private sealed class Sqlite : Target
    {
        public Sqlite(TestDatabase database, (string, string) setting)
            : base(database, database.Url, setting) =>
            database.Run(
                "CREATE TABLE orders (row INTEGER PRIMARY KEY AUTOINCREMENT, id INT, number INT CHECK (number = 1))");

        private string Path => Url["jdbc:sqlite:".Length..];

        public override Task<ActiveOutage> BeginAsync(Outage outage) => Task.FromResult(outage switch
        {
            Outage.ReadOnly => new ActiveOutage(() => Task.CompletedTask, [("connection.url", $"{Url}?mode=ro")]),

            // SQLite reports a full disk when a table runs out of row IDs.
            Outage.Full =>
                BeginSqlOutage(
                    $"UPDATE sqlite_sequence SET seq = {long.MaxValue}", "UPDATE sqlite_sequence SET seq = 0"),
            Outage.Slow => LockDatabase(),
            Outage.Gone =>
                new ActiveOutage(() => Task.CompletedTask, [("connection.url", $"{Url}.unmounted/orders.db")]),
            _ => BeginSqlOutage(
                "CREATE TRIGGER outage BEFORE INSERT ON orders BEGIN SELECT RAISE(ABORT, 'closed'); END",
                "DROP TRIGGER outage"),
        });

        private ActiveOutage LockDatabase()
        {
            var other = new Microsoft.Data.Sqlite.SqliteConnection($"Data Source={Path};Pooling=false");
            other.Open();
            other.BeginTransaction();
            return ActiveOutage.Until(
                other.Dispose,
                [("connection.url", $"Data Source={Path};Default Timeout=1"), ("dialect.name", "Sqlite")]);
        }
    }
}
