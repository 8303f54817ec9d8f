using System.Globalization;
using Milena.Connect.Api;
using Milena.Support;

namespace Milena.Connectors.Tests.Jdbc;

[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public class RecreatedTableTests(DatabaseServers servers)
{
    public static TheoryData<string> Kinds() => ["mariadb", "mysql", "postgresql", "sqlite"];

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task A_recreated_table_whose_ids_restart_is_read_from_the_beginning(string kind)
    {
        var database = Create(kind);
        await using var source = await new TestSource(database.Url, ("mode", "incrementing")).StartAsync();
        await source.ReadAsync(2);

        await DropAsync(database, source);
        database.Run(CreateTableSql(database));
        await source.ReadNothingUntilAsync(() => source.Reported.IsEmpty);
        database.Run("INSERT INTO sales (amount) VALUES (10), (20), (30)");

        Assert.Equal([10, 20, 30], Amounts(await source.ReadAsync(3)));
        Assert.Contains("is read from its beginning", Assert.Single(source.Reported).Value, StringComparison.Ordinal);
    }

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task A_table_recreated_with_the_same_rows_is_resumed_at_the_stored_offset(string kind)
    {
        var database = Create(kind);
        await using var source = await new TestSource(database.Url, ("mode", "incrementing")).StartAsync();
        await source.ReadAsync(2);

        await DropAsync(database, source);
        database.Run(CreateTableSql(database), "INSERT INTO sales (amount) VALUES (1), (2), (3)");

        Assert.Equal([3], Amounts(await source.ReadAsync(1)));
        Assert.Empty(source.Reported);
    }

    [SkippableTheory]
    [InlineData("mariadb", 3)]
    [InlineData("mysql", 3)]
    [InlineData("postgresql", 3)]
    [InlineData("sqlite", 3)]
    [InlineData("sqlite", 1)]
    public async Task A_table_replaced_between_task_runs_is_read_from_the_beginning(string kind, int rows)
    {
        var database = Create(kind);
        await using var source = await new TestSource(database.Url, ("mode", "incrementing")).StartAsync();
        await source.ReadAsync(2);
        if (database.IsMySql)
        {
            // MySQL records a table's creation time in whole seconds. Wait, so that the new table gets a different
            // time.
            const string IsOlder =
                "SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = DATABASE() AND CREATE_TIME < NOW() - INTERVAL 1 SECOND";
            await source.ReadNothingUntilAsync(() => database.Query(IsOlder) is ["1"]);
        }

        int[] amounts = [.. Enumerable.Range(10, rows)];
        database.Run(
            "DROP TABLE sales",
            CreateTableSql(database),
            $"INSERT INTO sales (amount) VALUES ({string.Join("), (", amounts)})");
        await source.RestartAsync();

        Assert.Equal(amounts, Amounts(await source.ReadAsync(rows)));
    }

    [SkippableFact]
    public async Task A_table_replaced_while_the_task_waits_for_its_lock_is_read_from_the_beginning()
    {
        const string Locks =
            "FROM pg_locks WHERE database = (SELECT oid FROM pg_database WHERE datname = current_database())";
        var database = Create("postgresql");
        await using var source = await new TestSource(database.Url, ("mode", "incrementing")).StartAsync();
        await source.ReadAsync(2);

        // The DO loop keeps the transaction open until the task is blocked on the table's lock.
        var loading = Task.Run(() => database.Run(
            "BEGIN",
            "DROP TABLE sales",
            CreateTableSql(database),
            "INSERT INTO sales (amount) VALUES (10), (20), (30)",
            $"DO $$ BEGIN WHILE NOT EXISTS (SELECT {Locks} AND NOT granted) LOOP PERFORM pg_sleep(0.01); END LOOP; END $$",
            "COMMIT"));
        var isLocked = $"SELECT 1 {Locks} AND relation = 'sales'::regclass AND mode = 'AccessExclusiveLock'";
        Wait.Until(() => database.Query(isLocked).Count > 0, () => "the load has locked the table");

        Assert.Equal([10, 20, 30], Amounts(await source.ReadAsync(3)));
        await loading;
    }

    [SkippableTheory]
    [InlineData("BIGSERIAL", "")]
    [InlineData("BIGSERIAL", "PARTITION BY RANGE (id); CREATE TABLE part PARTITION OF sales DEFAULT")]
    [InlineData(
        "BIGINT GENERATED ALWAYS AS IDENTITY", "PARTITION BY RANGE (id); CREATE TABLE part PARTITION OF sales DEFAULT")]
    public async Task A_table_truncated_with_RESTART_IDENTITY_is_read_from_the_beginning(
        string counter, string partitions)
    {
        var database = servers.Create("postgresql");
        database.Run(
            $"CREATE TABLE sales (id {counter} PRIMARY KEY, amount INT) {partitions}",
            "INSERT INTO sales (amount) VALUES (1), (2)");
        await using var source =
            await new TestSource(database.Url, ("mode", "incrementing"), ("table.whitelist", "sales")).StartAsync();
        await source.ReadAsync(2);

        database.Run("TRUNCATE sales RESTART IDENTITY", "INSERT INTO sales (amount) VALUES (10), (20), (30)");

        Assert.Equal([10, 20, 30], Amounts(await source.ReadAsync(1)));
    }

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task Updates_and_new_columns_are_not_mistaken_for_a_recreated_table(string kind)
    {
        var database = Create(kind);
        await using var source = await new TestSource(database.Url, ("mode", "incrementing")).StartAsync();
        await source.ReadAsync(2);

        database.Run("UPDATE sales SET amount = 7", "INSERT INTO sales (amount) VALUES (3)");
        Assert.Equal([3], Amounts(await source.ReadAsync(1)));

        database.Run("ALTER TABLE sales ADD COLUMN note INT", "INSERT INTO sales (amount) VALUES (4)");
        Assert.Equal([4], Amounts(await source.ReadAsync(1)));
    }

    [SkippableTheory]
    [InlineData("postgresql", "UPDATE sales SET amount = 9 WHERE id = 2", "VACUUM FULL sales")]
    [InlineData("postgresql", "DELETE FROM sales WHERE id = 2", "VACUUM FULL sales")]
    [InlineData("sqlite", "UPDATE sales SET amount = 9 WHERE id = 2", "CREATE INDEX amounts ON sales (amount)")]
    public async Task Table_maintenance_after_a_change_to_the_last_row_does_not_repeat_rows(
        string kind, string change, string upkeep)
    {
        var database = Create(kind);
        await using var source = await new TestSource(database.Url, ("mode", "incrementing")).StartAsync();
        await source.ReadAsync(2);

        database.Run(change);
        // Poll several times, because a single poll may only wait for the poll interval without querying the table.
        for (var poll = 0; poll < 5; poll++)
        {
            Assert.Empty(await source.PollAsync());
        }

        database.Run(upkeep, "INSERT INTO sales (amount) VALUES (3)");

        Assert.Equal([3], Amounts(await source.ReadAsync(1)));
    }

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task A_query_waits_for_its_table(string kind)
    {
        var database = Create(kind);
        await using var source = await new TestSource(
            database.Url, ("query", "SELECT * FROM sales"), ("incrementing.column.name", "id"))
            .StartAsync();
        await source.ReadAsync(2);

        await DropAsync(database, source);
        database.Run(CreateTableSql(database), "INSERT INTO sales (amount) VALUES (10), (20), (30)");

        Assert.Equal([10, 20, 30], Amounts(await source.ReadAsync(3)));
    }

    [Fact]
    public async Task A_counter_that_restarts_in_the_same_table_is_reported()
    {
        var database = Create("sqlite");
        await using var source = await new TestSource(database.Url, ("mode", "incrementing")).StartAsync();
        await source.ReadAsync(2);

        database.Run("DELETE FROM sales", "INSERT INTO sales (amount) VALUES (10)");
        await source.ReadNothingUntilAsync(() => source.Reported.ContainsKey("counter of sales"));
        database.Run("INSERT INTO sales (amount) VALUES (20), (30)");
        await source.ReadAsync(1);

        Assert.StartsWith("Rows of sales are missed", source.Reported["rows of sales"], StringComparison.Ordinal);
    }

    private static string CreateTableSql(TestDatabase database) =>
        $"CREATE TABLE sales (id {database.AutoIncrementKey}, amount INT)";

    private static IEnumerable<int> Amounts(IEnumerable<SourceRecord> records) =>
        records.Select(record => Convert.ToInt32(((Struct)record.Value!)["amount"], CultureInfo.InvariantCulture));

    private static Task DropAsync(TestDatabase database, TestSource source)
    {
        database.Run("DROP TABLE sales");
        return source.ReadNothingUntilAsync(
            () => source.Reported.Values.Any(reported => reported.StartsWith("Waits for", StringComparison.Ordinal)));
    }

    private TestDatabase Create(string kind)
    {
        var database = servers.Create(kind);
        database.Run(CreateTableSql(database), "INSERT INTO sales (amount) VALUES (1), (2)");
        return database;
    }
}
