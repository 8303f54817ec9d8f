using Milena.Connectors.MySql;
using Milena.Connectors.Tests.Jdbc;

namespace Milena.Connectors.Tests.MySql;

[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class XaTransactionTests(DatabaseServers servers)
{
    public static TheoryData<string> Kinds => ["mariadb", "mysql"];

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task Rows_are_emitted_on_commit_and_discarded_on_rollback(string kind)
    {
        await using var db = new CapturedServer(servers.Create(kind));
        await db.StartWithTableAsync();
        await using var committed = await PrepareAsync(db, "a", "(1, 'a'), (2, 'b')");
        await using var rolledBack = await PrepareAsync(db, "b", "(3, 'c')");
        db.Run("XA START 'c'", "INSERT INTO t VALUES (4, 'd')", "XA END 'c'", "XA COMMIT 'c' ONE PHASE");
        await rolledBack.QueryAsync("XA ROLLBACK 'b'", default);
        await committed.QueryAsync("XA COMMIT 'a'", default);
        db.Run("INSERT INTO t VALUES (5, 'e')");

        var records = await db.ExpectAsync("c 4|d", "c 1|a", "c 2|b", "c 5|e");

        await db.RestartAsync(records[1].SourceOffset);
        await db.ExpectAsync("c 2|b", "c 5|e");
    }

    [SkippableTheory]
    [InlineData("mariadb", "no_data")]
    [InlineData("mysql", "no_data")]
    [InlineData("mysql", "initial")]
    public async Task A_transaction_prepared_before_the_first_start_is_captured(string kind, string snapshot)
    {
        await using var db = new CapturedServer(servers.Create(kind), "MINIMAL", ("snapshot.mode", snapshot));
        db.Run(
            "CREATE TABLE t (id INT PRIMARY KEY, a TEXT)",
            "XA START 'a'",
            "INSERT INTO t VALUES (0, 'old')",
            "XA END 'a'",
            "XA PREPARE 'a'",
            "XA ROLLBACK 'a'");
        await using var first = await PrepareAsync(db, "a", "(1, 'a')");
        await using var second = await PrepareAsync(db, "b", "(2, 'b')");
        db.Run("FLUSH BINARY LOGS");
        await db.StartAsync();
        await db.WaitForOffsetAsync(offset => !offset.ContainsKey("snapshot"));

        await first.QueryAsync("XA COMMIT 'a'", default);
        await second.QueryAsync("XA COMMIT 'b'", default);

        await db.ExpectAsync("c 1|a", "c 2|b");
    }

    [SkippableTheory]
    [MemberData(nameof(Kinds))]
    public async Task A_transaction_too_large_to_buffer_is_read_again(string kind)
    {
        await using var db = new CapturedServer(servers.Create(kind), "FULL", ("column.exclude.list", @".*\.a"));
        db.Run("CREATE TABLE t (id INT PRIMARY KEY, a LONGTEXT)", "INSERT INTO t VALUES (0, '')");
        await db.StartAsync();
        await db.ExpectAsync("r 0");
        await using var writer = await PrepareAsync(db, "a", "(1, REPEAT('x', 5000000)), (2, REPEAT('x', 5000000))");

        await writer.QueryAsync("XA COMMIT 'a'", default);

        await db.ExpectAsync("c 1", "c 2");
    }

    private static async Task<Session> PrepareAsync(CapturedServer db, string xid, string rows)
    {
        var session = await db.OpenAsync();
        foreach (var statement in new[]
        {
            $"XA START '{xid}'",
            $"INSERT INTO {db.Name}.t VALUES {rows}",
            $"XA END '{xid}'",
            $"XA PREPARE '{xid}'",
        })
        {
            await session.QueryAsync(statement, default);
        }

        return session;
    }
}
