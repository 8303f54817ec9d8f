using Milena.Connect.Api;
using Milena.Connectors.Tests.Jdbc;
using Milena.Connectors.Tests.MySql;

namespace Milena.Connectors.Tests.Postgres;

/// <summary>The server does not send a TOAST value that an update leaves unchanged.</summary>
[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class LargeValueTests(DatabaseServers servers)
{
    private const string LargeNumber = "repeat('7', 6000)::numeric";

    private static readonly string[] Elements =
    [
        "true", "1::int2", "1", "1::int8", "1::float4", "1::float8", "1.5", "1::money", "point(1, 2)", "B'101'::varbit",
        "date '2020-01-01'", "time '10:00'", "timetz '10:00+00'", "timestamp '2020-01-01'", "timestamptz '2020-01-01'",
        "interval '1 day'", "'a'::text", "'a'::bytea", "'1'::jsonb", "md5('a')::uuid", "inet '127.0.0.1'",
    ];

    /// <summary>The placeholder "?" as a string, as bytes, and as a character code in an array of numbers.</summary>
    private static readonly string[] Placeholders = ["?", "3F", "63"];

    [SkippableTheory]
    [InlineData("precise", "adaptive")]
    [InlineData("string", "connect")]
    [InlineData("double", "isostring")]
    public async Task An_unchanged_value_of_any_type_arrives_whole_or_as_the_placeholder(string decimals, string times)
    {
        await using var database = new CapturedDatabase(
            servers,
            ("decimal.handling.mode", decimals),
            ("time.precision.mode", times),
            ("unavailable.value.placeholder", "?"));
        string[] values =
        [
            LargeNumber, "repeat('1', 30000)::varbit", "repeat('a', 3000)", "repeat('a', 3000)::bytea",
            .. Elements.Select(element => $"array_fill({element}, ARRAY[2500])"),
        ];
        CreateTable(database, values);
        await database.StartAsync();
        var original = await ReadRowAsync(database);

        database.Run("UPDATE t SET n = 1");

        var updated = await ReadRowAsync(database);
        Assert.Equal("", string.Join(", ", values.Where((_, index) => IsWrong($"c{index}"))));
        await database.DropSlotAsync();

        bool IsWrong(string field)
        {
            var text = CapturedServer.ShowValue(updated[field]);
            return text != CapturedServer.ShowValue(original[field]) && !Placeholders.Contains(text);
        }
    }

    [SkippableFact]
    public async Task A_value_that_cannot_be_read_is_reported()
    {
        await using var database = new CapturedDatabase(servers, ("database.user", "large_reader"));
        CreateTable(database, LargeNumber);
        database.Run(
            "CREATE ROLE large_reader LOGIN REPLICATION; GRANT SELECT ON t TO large_reader",
            "CREATE PUBLICATION dbz_publication FOR TABLE t");
        await database.StartAsync();
        await database.ReadAsync(1);

        database.Run("REVOKE SELECT ON t FROM large_reader", "UPDATE t SET n = 1");
        await database.ReadAsync(1);
        Assert.Contains("permission denied", database.Failures["large values"]);

        database.Run("GRANT SELECT ON t TO large_reader", "UPDATE t SET n = 2");
        Assert.NotNull((await ReadRowAsync(database))["c0"]);

        database.Run("BEGIN", "UPDATE t SET n = 3", "DELETE FROM t", "COMMIT");
        await database.ReadAsync(3);
        Assert.Contains("deleted", database.Notes["large values"]);
        await database.DropSlotAsync();
    }

    private static void CreateTable(CapturedDatabase database, params string[] values)
    {
        var row = $"SELECT 1 AS id, 0 AS n, {string.Join(", ", values.Select((value, i) => $"{value} AS c{i}"))}";
        var storage = string.Join(", ", values.Select((_, i) => $"ALTER c{i} SET STORAGE EXTERNAL"));
        database.Run(
            $"CREATE TABLE t AS {row} WITH NO DATA",
            $"ALTER TABLE t ADD PRIMARY KEY (id), {storage}",
            $"INSERT INTO t {row}");
    }

    private static async Task<Struct> ReadRowAsync(CapturedDatabase database) =>
        (Struct)((Struct)Assert.Single(await database.ReadAsync(1)).Value!)["after"]!;
}
