using Milena.Connectors.Tests.Jdbc;

namespace Milena.Connectors.Tests.MySql;

[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class SequenceTests(DatabaseServers servers)
{
    [SkippableTheory]
    [InlineData("FULL")]
    [InlineData("MINIMAL")]
    public async Task Sequences_have_no_records_but_a_table_with_their_columns_has(string metadata)
    {
        await using var db = new CapturedServer(servers.Create("mariadb"), metadata);
        db.Run("CREATE SEQUENCE s NOCACHE", "CREATE TABLE similar AS SELECT * FROM s LIMIT 0");
        await db.StartWithTableAsync();
        db.Run("INSERT INTO t VALUES (nextval(s), 'a')");
        await db.ExpectAsync("c 1|a");
        await db.DisposeAsync();

        db.Run("ALTER SEQUENCE s RESTART 100", "INSERT INTO t VALUES (nextval(s), 'b')");
        db.Run("RENAME TABLE s TO renamed", "DO nextval(renamed)");
        db.Run("CREATE SEQUENCE brief", "DO nextval(brief)", "DROP SEQUENCE brief");
        db.Run("INSERT INTO similar VALUES (1, 2, 3, 4, 5, 6, 7, 8)");
        await db.StartAsync();

        await db.ExpectAsync("c 100|b", "c 1|2|3|4|5|6|7|8");
    }
}
