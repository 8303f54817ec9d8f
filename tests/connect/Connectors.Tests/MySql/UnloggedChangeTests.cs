using Milena.Connectors.Tests.Jdbc;

namespace Milena.Connectors.Tests.MySql;

/// <summary>Changes without row events in the binlog must fail the task or be reported in its status.</summary>
[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class UnloggedChangeTests(DatabaseServers servers)
{
    private const string Trigger =
        "CREATE TRIGGER copy AFTER INSERT ON other FOR EACH ROW INSERT INTO t VALUES (NEW.id, 'copy')";
    private const string Procedure = "CREATE PROCEDURE p() INSERT INTO t VALUES (7, 'p')";
    private const string Function = "CREATE FUNCTION f() RETURNS INT DETERMINISTIC BEGIN CALL p(); RETURN 1; END";

    public static TheoryData<string, string[], string, string> Statements
    {
        get
        {
            var cases = new TheoryData<string, string[], string, string>();
            foreach (var kind in new[] { "mariadb", "mysql" })
            {
                cases.Add(kind, [Trigger], "INSERT INTO other VALUES (1)", "through a trigger of");
                cases.Add(
                    kind,
                    ["CREATE VIEW v AS SELECT * FROM t", "CREATE VIEW w AS SELECT * FROM v"],
                    "DELETE FROM w",
                    "through the view");
                cases.Add(kind, [Procedure], "CALL p()", ".t in place of its rows");
                cases.Add(kind, [Procedure, Function], "DO f()", "through the routine");
                cases.Add(kind, [Procedure, Function], "INSERT INTO other VALUES (f())", "through the routine");
                cases.Add(kind, [], "CREATE TABLE t2 AS SELECT 1 AS id", ".t2 in place of its rows");
            }

            cases.Add("mariadb", [], "ANALYZE UPDATE t SET a = 'b'", ".t in place of its rows");
            return cases;
        }
    }

    [SkippableTheory]
    [MemberData(nameof(Statements))]
    public async Task A_logged_statement_that_reaches_a_captured_table_stops_the_task(
        string kind, string[] programs, string statement, string named)
    {
        await using var db = new CapturedServer(servers.Create(kind), "FULL", ("table.exclude.list", @".*\.other"));
        await db.StartWithTableAsync();

        db.Run(["CREATE TABLE other (id INT)", .. programs, "SET binlog_format = STATEMENT", statement]);

        Assert.Contains(named, await db.ExpectFailureAsync());
    }

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    public async Task A_user_who_may_not_see_triggers_is_warned_of_logged_statements(string kind)
    {
        await using var db = new CapturedServer(servers.Create(kind), "FULL", ("table.exclude.list", @".*\.other"));
        db.Run(
            $"CREATE USER {db.Name}@localhost",
            $"GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {db.Name}@localhost");
        db.Set(("database.user", db.Name));
        await db.StartWithTableAsync();

        db.Run("CREATE TABLE other (id INT)", Trigger, "SET binlog_format = STATEMENT", "INSERT INTO other VALUES (1)");
        db.Run("INSERT INTO t VALUES (2, 'b')");

        await db.ExpectAsync("c 2|b");
        Assert.Contains("through a trigger that the user may not see", db.Notes["statements"]);
    }

    [SkippableTheory]
    [InlineData("TRUNCATE p", "alert")]
    [InlineData("DROP TABLE p", "alert")]
    [InlineData("RENAME TABLE p TO q", "alert")]
    [InlineData("CREATE OR REPLACE TABLE p (id INT)", "notice")]
    [InlineData("ALTER TABLE p DROP PARTITION low", "alert")]
    [InlineData("ALTER TABLE p TRUNCATE PARTITION low", "alert")]
    [InlineData("ALTER TABLE p CONVERT PARTITION low TO TABLE q", "alert")]
    [InlineData("ALTER TABLE p ADD PRIMARY KEY (id)", "notice")]
    [InlineData("ALTER IGNORE TABLE p ADD UNIQUE (id)", "notice")]
    [InlineData("ALTER TABLE p ADD n INT", "nothing")]
    public async Task DDL_that_changes_rows_without_emitting_records_is_reported_in_the_status(
        string statement, string report)
    {
        await using var db = new CapturedServer(servers.Create("mariadb"));
        db.Run(
            "CREATE TABLE p (id INT) PARTITION BY RANGE (id) (PARTITION low VALUES LESS THAN (9), PARTITION high VALUES LESS THAN MAXVALUE)");
        await db.StartWithTableAsync();

        db.Run(statement, "INSERT INTO t VALUES (1, 'a')");

        await db.ExpectAsync("c 1|a");
        Assert.Equal(report == "alert", NamesTable(db.Failures.GetValueOrDefault("removed rows")));
        Assert.Equal(report == "notice", NamesTable(db.Notes.GetValueOrDefault("definitions")));

        bool NamesTable(string? note) => note?.Contains($"{db.Name}.p", StringComparison.Ordinal) == true;
    }

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    public async Task A_cascading_delete_is_emitted_or_reported_in_the_status(string kind)
    {
        await using var db = new CapturedServer(
            servers.Create(kind), "FULL", ("table.include.list", @".*\.t"), ("tombstones.on.delete", "false"));
        db.Run(
            "CREATE TABLE parent (id INT PRIMARY KEY)",
            "CREATE TABLE t (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES parent (id) ON DELETE CASCADE)",
            "INSERT INTO parent VALUES (1)", "INSERT INTO t VALUES (1)");
        await db.StartAsync();
        await db.ExpectAsync("r 1");

        db.Run("DELETE FROM parent");

        if (db.Notes["cascades"] is { } note)
        {
            Assert.EndsWith($"Tables: {db.Name}.t.", note);
        }
        else
        {
            await db.ExpectAsync("d 1");
        }
    }
}
