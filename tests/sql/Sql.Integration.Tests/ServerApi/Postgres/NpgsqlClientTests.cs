using System.ComponentModel.DataAnnotations.Schema;
using Dapper;
using Microsoft.EntityFrameworkCore;
using Milena.Support;
using Npgsql;

namespace Milena.Sql.Integration.Tests.ServerApi.Postgres;

/// <summary>Tests with Npgsql, which uses the extended query protocol and binary values.</summary>
/// <remarks>
/// The expected SQLSTATE codes are 0A000 (not supported), 22012 (division by zero), 25006 (read-only transaction),
/// 25P02 (failed transaction), 54000 (limit exceeded), 54001 (statement too complex) and 57014 (query canceled).
/// </remarks>
[Trait("Set", "Full")]
[Collection(PostgresInTest.Collection)]
public sealed class NpgsqlClientTests(PostgresInTest server)
{
    [Fact]
    public async Task Dapper_reads_rows_by_parameters()
    {
        await using var connection = await server.Source.OpenConnectionAsync();
        var rows = await connection.QueryAsync<(int, decimal?, DateTime?)>(
            "SELECT id, amount, ordered_at FROM orders WHERE city = @city AND id = ANY(@ids) ORDER BY id",
            new { city = "Oslo", ids = (int[])[1, 2, 3] });
        Assert.Equal([(1, 10.50m, new DateTime(2026, 5, 1, 12, 30, 15, 250)), (3, null, null)], rows);
    }

    [Fact]
    public async Task Values_of_each_type_come_back_as_they_were_sent()
    {
        object[] values =
        [
            true, (short)-2, int.MinValue, long.MaxValue, 1.5f, double.Epsilon, 0m, -0.00001m, 10000m, 12345678.900m,
            decimal.MaxValue, "a'ö\\😀", "",
            new byte[] { 0, 255 }, Guid.NewGuid(), new DateOnly(1969, 12, 31), DateOnly.MaxValue,
            new TimeOnly(23, 59, 59, 999, 999),
            new DateTime(1999, 12, 31, 1, 2, 3, 4, 5), new DateTime(2026, 5, 1, 0, 0, 0, DateTimeKind.Utc),
            TimeSpan.FromMinutes(-1501),
            new int?[] { 1, null }, Array.Empty<string>(),
        ];
        await using var command = server.Source.CreateCommand(
            $"SELECT {string.Join(", ", values.Select((_, index) => $"${index + 1}"))}");
        command.Parameters.AddRange(values.Select(value => new NpgsqlParameter { Value = value }).ToArray());
        await using var reader = await command.ExecuteReaderAsync();
        Assert.True(await reader.ReadAsync());
        Assert.Equal(
            values,
            values.Select((value, at) => (value is int?[]) ? reader.GetFieldValue<int?[]>(at) : reader.GetValue(at)));
    }

    [Fact]
    public async Task Rows_are_written_at_the_commit_and_never_after_a_rollback_or_an_error()
    {
        await server.CreateStreamAsync("written", "id INT KEY, seen TIMESTAMP");
        await using var connection = await server.Source.OpenConnectionAsync();
        await connection.ExecuteAsync("BEGIN; INSERT INTO written VALUES (1); ROLLBACK");
        Assert.Equal(
            "22012",
            await GetErrorStateAsync(connection, "INSERT INTO written VALUES (2); INSERT INTO written VALUES (1 / 0)"));
        Assert.Equal(
            "22012", await GetErrorStateAsync(connection, "INSERT INTO written VALUES (2); SELECT id / 0 FROM orders"));
        Assert.Equal("25006", await GetErrorStateAsync(connection, "BEGIN READ ONLY; INSERT INTO written VALUES (3)"));
        Assert.Equal("25P02", await GetErrorStateAsync(connection, "SELECT 1"));
        await connection.ExecuteAsync("COMMIT");
        await using (var transaction = await connection.BeginTransactionAsync())
        {
            Assert.Equal(
                1,
                await connection.ExecuteAsync(
                    "INSERT INTO written (seen, id) VALUES ('2026-05-01 00:00:00.0016', @id)", new { id = 4 }));
            await transaction.SaveAsync("one");
            await connection.ExecuteAsync("INSERT INTO written VALUES (5)");
            await transaction.RollbackAsync("one");
            Assert.Equal(
                2, await connection.ExecuteAsync("INSERT INTO written SELECT id + 10 FROM orders WHERE city = 'Oslo'"));
            Assert.Empty(await server.Sql.QueryAsync("SELECT * FROM written;"));
            await transaction.CommitAsync();
        }

        Assert.Equal(
            ["""[4,"2026-05-01T00:00:00.002"]""", "[11,null]", "[13,null]"],
            await server.Sql.QueryAsync("SELECT * FROM written;"));
        var earlier = DateTimeOffset.UtcNow.AddHours(-1).ToUnixTimeMilliseconds();
        await connection.ExecuteAsync(
            "INSERT INTO written (id, rowtime) VALUES (6, @at)",
            new { at = DateTime.UnixEpoch.AddMilliseconds(earlier) });
        Assert.Equal([$"[{earlier}]"], await server.Sql.QueryAsync("SELECT ROWTIME FROM written WHERE id = 6;"));
        Assert.Equal(
            7,
            await connection.ExecuteScalarAsync<int>(
                "INSERT INTO written VALUES (7); SELECT id FROM written WHERE id = 7"));
    }

    [SkippableFact]
    public async Task Deeply_nested_subqueries_do_not_overflow_the_stack()
    {
        Skip.IfNot(TestProfile.IsNightly, "It takes seconds to plan.");
        var sum = string.Concat(Enumerable.Repeat("+1", 300));
        var chain = string.Concat(
            Enumerable.Range(0, 240).Select(index => $", q{index + 1} AS (SELECT (SELECT x FROM q{index}){sum} x)"));
        await using var connection = await server.Source.OpenConnectionAsync();
        var query =
            $"SELECT * FROM generate_series(1, 1) g, LATERAL (WITH q0 AS (SELECT g x){chain} SELECT x FROM q240) l";
        // Either outcome is valid: whether the subqueries fit on the stack depends on the build and the stack size.
        var error = await Record.ExceptionAsync(() => connection.ExecuteAsync(query));
        Assert.True(error is null or PostgresException { SqlState: "54001" }, error?.ToString());
    }

    [Fact]
    public async Task Arrays_in_the_dialect_of_ksqlDB_may_be_deeply_nested()
    {
        var deep = $"{string.Concat(Enumerable.Repeat("ARRAY[", 40))}id{new string(']', 40)}";
        Assert.Equal(
            ["[1]"], await server.Sql.QueryAsync($"SELECT ARRAY_LENGTH({deep}) FROM orders WHERE id = 1;").InTime());
    }

    [Theory]
    [InlineData("1", "ARRAY[ARRAY[ARRAY[ARRAY[ARRAY[ARRAY[ARRAY[ARRAY[x]]]]]]]] x", 51, "54001")]
    [InlineData("1", "ROW(x, x) x", 17, "54001")]
    [InlineData("repeat('x', 1000000)", "ARRAY[x, x] x", 8, "54000")]
    [InlineData("repeat('x', 1000000)", "*, *, *, *", 4, "54000")]
    [InlineData("1", "*, *, *, *, *, *, *, *, *, *, *, *, *, *, *, *, *", 3, "54000")]
    [InlineData("repeat('x', 9000000)", "encode(convert_to(x, 'UTF8'), 'hex') x", 1, "54000")]
    public async Task Values_that_grow_through_chained_CTEs_fail_at_a_limit(
        string first, string next, int queries, string state)
    {
        var chain = string.Concat(
            Enumerable.Range(0, queries).Select(index => $", q{index + 1} AS (SELECT {next} FROM q{index})"));
        await using var connection = await server.Source.OpenConnectionAsync();
        Assert.Equal(
            state,
            await GetErrorStateAsync(
                connection, $"WITH q0 AS (SELECT {first} x){chain} SELECT count(*) FROM q{queries}"));
    }

    [Fact]
    public async Task A_push_query_cursor_streams_rows_and_its_parameter_cannot_inject_SQL()
    {
        const string Name = "x' OR name <> 'y";
        await server.CreateStreamAsync("news", "id INT KEY, name STRING");
        await using var connection = await server.Source.OpenConnectionAsync();
        await connection.ExecuteAsync(
            "DECLARE fresh CURSOR WITH HOLD FOR SELECT id FROM news WHERE name = @Name EMIT CHANGES", new { Name });
        Assert.Empty(await connection.QueryAsync<int>("FETCH 5 FROM fresh WITH (timeout = '1ms')"));
        await connection.ExecuteAsync(
            "INSERT INTO news VALUES (1, 'tea'), (2, @Name), (3, @Name), (4, @Name)", new { Name });
        Assert.Equal([2, 3], await connection.QueryAsync<int>("FETCH 2 FROM fresh"));
        Assert.Equal([4], await connection.QueryAsync<int>("FETCH ALL FROM fresh"));
        await connection.ExecuteAsync("CLOSE fresh");
        Assert.Empty((await server.Sql.RunAsync("SHOW QUERIES;"))[0]!["queries"]!.AsArray());
    }

    [Fact]
    public async Task Cancelling_a_COPY_of_a_push_query_keeps_the_connection_usable()
    {
        await using var connection = await server.Source.OpenConnectionAsync();
        await connection.ExecuteAsync("SET auto.offset.reset = 'earliest'");
        await using (var lines = await connection.BeginTextExportAsync(
            "COPY (SELECT id, city FROM orders EMIT CHANGES) TO STDOUT (FORMAT csv)"))
        {
            Assert.Equal("1,Oslo", await lines.ReadLineAsync());
            await lines.CancelAsync();
        }

        Assert.Equal(3, await connection.ExecuteScalarAsync<long>("SELECT count(*) FROM orders"));
    }

    [Fact]
    public async Task A_statement_ends_at_its_timeout()
    {
        await using var connection = await server.Source.OpenConnectionAsync();
        await connection.ExecuteAsync("BEGIN; SET LOCAL statement_timeout = '50ms'");
        Assert.Equal("57014", await GetErrorStateAsync(connection, "SELECT * FROM orders EMIT CHANGES"));
    }

    [Fact]
    public async Task A_binary_copy_is_read_value_by_value()
    {
        await using var connection = await server.Source.OpenConnectionAsync();
        await using var rows =
            await connection.BeginBinaryExportAsync("COPY orders (city, amount) TO STDOUT (FORMAT BINARY)");
        var read = new List<(string, decimal?)>();
        while (await rows.StartRowAsync() > 0)
        {
            read.Add((await rows.ReadAsync<string>(), await rows.ReadAsync<decimal?>()));
        }

        Assert.Equal([("Oslo", 10.5m), ("Lima", 7m), ("Oslo", null)], read);
    }

    [Fact]
    public async Task A_prepared_statement_is_refused_once_its_columns_have_changed()
    {
        await server.CreateStreamAsync("growing", "id INT");
        await using var connection = await server.Source.OpenConnectionAsync();
        await using var command = new NpgsqlCommand("SELECT * FROM growing", connection);
        await command.PrepareAsync();
        Assert.Null(await command.ExecuteScalarAsync());
        await connection.ExecuteAsync("ALTER STREAM growing ADD COLUMN name STRING");
        Assert.Equal("0A000", (await Assert.ThrowsAsync<PostgresException>(command.ExecuteScalarAsync)).SqlState);

        // To keep prepared statements, Npgsql resets a pooled connection with separate statements, not DISCARD ALL.
        await connection.ExecuteAsync("SET TIME ZONE 'Asia/Tokyo'");
        await connection.CloseAsync();
        await connection.OpenAsync();
        Assert.Equal("UTC", await connection.ExecuteScalarAsync<string>("SHOW timezone"));
    }

    [SkippableFact]
    public async Task Entity_Framework_queries_and_adds_entities()
    {
        Skip.IfNot(TestProfile.IsNightly, "building the model takes seconds");
        await server.CreateStreamAsync("sales", "id INT KEY, city STRING, amount DECIMAL(9, 2), seen TIMESTAMP");
        await using var shop = new Shop(new DbContextOptionsBuilder().UseNpgsql(server.Source).Options);
        var day = new DateTime(2026, 5, 1, 0, 0, 0, DateTimeKind.Utc);
        shop.AddRange(
            new Sale(1, "Oslo", 2.5m, day),
            new Sale(2, "Lima", 1, day.AddDays(1)),
            new Sale(3, "Oslo", 4, day.AddDays(2)));
        Assert.Equal(3, await shop.SaveChangesAsync());

        var sales = shop.Set<Sale>().AsNoTracking();
        var cities = new List<string> { "Oslo", "Rome" };
        var sums = await sales.GroupBy(sale => sale.City)
            .Select(city => new { city.Key, Sum = city.Sum(sale => sale.Amount), Count = city.Count() })
            .OrderByDescending(city => city.Sum).ToListAsync();
        Assert.Equal([("Oslo", 6.5m, 2), ("Lima", 1m, 1)], sums.Select(city => (city.Key, city.Sum, city.Count)));
        Assert.Equal([2], await sales.OrderBy(sale => sale.Id).Skip(1).Take(1).Select(sale => sale.Id).ToListAsync());
        Assert.Equal(
            3,
            (await sales.SingleAsync(sale => cities.Contains(sale.City) && sale.At > day && sale.At.Year == 2026)).Id);
        Assert.True(await sales.AnyAsync(sale => EF.Functions.ILike(sale.City, "li%")));
    }

    private static async Task<string> GetErrorStateAsync(NpgsqlConnection connection, string sql) =>
        (await Assert.ThrowsAsync<PostgresException>(() => connection.ExecuteAsync(sql))).SqlState;

    [Table("sales")]
    private sealed record Sale(
        [property: Column("id"), DatabaseGenerated(DatabaseGeneratedOption.None)] int Id,
        [property: Column("city")] string City,
        [property: Column("amount")] decimal Amount,
        [property: Column("seen")] DateTime At);

    private sealed class Shop(DbContextOptions options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) => modelBuilder.Entity<Sale>();
    }
}
