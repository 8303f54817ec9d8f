using Milena.Connect.Api;
using Milena.Connectors.MySql;
using Milena.Connectors.Tests.Changes;
using Milena.Connectors.Tests.Jdbc;

namespace Milena.Connectors.Tests.MySql;

/// <summary>
/// Tests incremental snapshots. <see cref="MySqlReplayTests"/> covers them with random keys and changes.
/// </summary>
[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class AddedTableTests(DatabaseServers servers)
{
    private const string Tables = "table.include.list";

    public static TheoryData<string> Kinds => ["mariadb", "mysql"];

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task Snapshot_chunks_interleave_with_changes_and_resume_after_a_restart(string kind)
    {
        await using var db = await StartAsync(kind, ("incremental.snapshot.chunk.size", "2"), ("max.batch.size", "1"));
        await IncludeLateTableAsync(db);
        var first = Assert.Single(await db.ExpectAsync("r 1"));
        Assert.Equal("incremental", ((Struct)((Struct)first.Value!)["source"]!)["snapshot"]);
        await db.DisposeAsync();
        // MySQL logs this statement although the table exists.
        db.Run("CREATE TABLE IF NOT EXISTS late (id INT)", "DELETE FROM late WHERE id = 3");

        await db.StartAsync();
        await db.ExpectAsync("d 3", "tombstone 3", "r 2");
        db.Run("INSERT INTO t VALUES (1, 'a')");

        var rest = (await db.ReadAsync(3)).ConvertAll(CapturedServer.Show);
        Assert.Equal(["c 1|a", "r 4", "r 5"], rest.Order());
    }

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task Streaming_continues_while_the_added_table_is_locked(string kind)
    {
        await using var db = await StartAsync(kind);
        await using var locker = await db.OpenAsync();
        await locker.QueryAsync($"LOCK TABLES {db.Name}.late WRITE", default);
        await IncludeLateTableAsync(db);
        await db.ReadNothingUntilAsync(
            () => db.Notes.GetValueOrDefault("incremental snapshot")?.Contains("not read yet") == true);

        db.Run("INSERT INTO t VALUES (1, 'a')");
        await db.ExpectAsync("c 1|a");

        await locker.QueryAsync("UNLOCK TABLES", default);
        await db.ExpectAsync("r 1", "r 2", "r 3", "r 4", "r 5");
    }

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task A_table_renamed_into_the_include_list_is_snapshotted_but_a_newly_created_one_is_not(
        string kind)
    {
        await using var db = await StartAsync(kind, (Tables, @".*\.(t|new.*)"));
        db.Run("CREATE TABLE IF NOT EXISTS new1 (n INT)", "INSERT INTO new1 VALUES (9)");
        await db.ExpectAsync("c 9");
        await db.RestartAsync();

        db.Run("RENAME TABLE late TO new2");

        await db.ExpectAsync("r 1", "r 2", "r 3", "r 4", "r 5");
    }

    [SkippableFact]
    public async Task A_temporarily_excluded_table_is_snapshotted_again()
    {
        await using var db = await StartAsync("mariadb", ("max.batch.size", "1"));
        db.Run("UPDATE t SET a = 'missed'", "CREATE TABLE other (id INT)", "INSERT INTO other VALUES (1)");
        db.Set((Tables, @".*\.other"));
        await db.RestartAsync();
        await db.ExpectAsync("c 1");

        db.Set((Tables, @".*\.(t|other)"));
        await db.RestartAsync();

        await db.ExpectAsync("r 0|missed");
    }

    /// <summary>
    /// The keys contain characters that collations pad, ignore or expand, and bytes that aren't valid characters.
    /// </summary>
    [SkippableTheory]
    [InlineData("mariadb", "CHAR(4) COLLATE utf8mb4_unicode_nopad_ci")]
    [InlineData("mariadb", "CHAR(4) COLLATE latin1_nopad_bin")]
    [InlineData("mariadb", "VARCHAR(4) COLLATE utf8mb4_unicode_nopad_ci")]
    [InlineData("mariadb", "VARCHAR(4) CHARSET ascii", "81,F0")]
    [InlineData("mariadb", "VARCHAR(4) COLLATE utf8mb3_bin", "EDA080,EDB080")]
    [InlineData("mysql", "CHAR(4) COLLATE utf8mb4_0900_ai_ci")]
    public async Task Each_row_is_read_whatever_its_key(string kind, string type, string bytes = "C39F,C3A4")
    {
        await using var db = await StartAsync(kind, ("incremental.snapshot.chunk.size", "3"));
        var random = new Random(1);
        string[] letters = ["61", "61", "73", "09", "20", "00", .. bytes.Split(',')];
        var rows = Enumerable.Range(0, 30)
            .Select(id => $"({id}, x'{string.Concat(random.GetItems(letters, random.Next(4)))}')");
        db.Run(
            "DROP TABLE late", $"CREATE TABLE other (id INT, k {type} NOT NULL, PRIMARY KEY (k, id))",
            $"INSERT IGNORE INTO other VALUES {string.Join(", ", rows)}", "RENAME TABLE other TO late");

        await IncludeLateTableAsync(db);

        var driver = new KillDriver(db, random, isExactlyOnce: true);
        var expected = Enumerable.Range(0, 30)
            .Select(id => new Dictionary<string, string> { ["id"] = $"{id}" })
            .ToList();
        await driver.PollUntilEqualAsync(() => driver.Topics.FindDifferences($"shop.{db.Name}.late", expected, "id"));
    }

    [SkippableFact]
    public void A_zero_timestamp_has_the_same_text_in_a_change_and_in_a_chunk()
    {
        var database = servers.Create("mariadb");
        database.Run("CREATE TABLE t (k TIMESTAMP(3) PRIMARY KEY)", "INSERT INTO t VALUES (0)");

        Assert.Equal(
            database.Query("SELECT CAST(k AS CHAR) FROM t"),
            [StoredValues.ReadTimestamp(new ByteReader(new byte[6]), digits: 3)]);
    }

    private static Task IncludeLateTableAsync(CapturedServer db)
    {
        db.Set((Tables, @".*\.(t|late)"));
        return db.RestartAsync();
    }

    private async Task<CapturedServer> StartAsync(string kind, params (string, string)[] settings)
    {
        var db = new CapturedServer(servers.Create(kind), "FULL", [(Tables, @".*\.t"), .. settings]);
        db.Run("CREATE TABLE late (id INT PRIMARY KEY)", "INSERT INTO late VALUES (1), (2), (3), (4), (5)");
        await db.StartWithTableAsync();
        return db;
    }
}
