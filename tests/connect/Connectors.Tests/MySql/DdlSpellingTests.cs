using Milena.Connect.Api;
using Milena.Connectors.Tests.Jdbc;
using Milena.Support;

namespace Milena.Connectors.Tests.MySql;

/// <summary>The log names no columns here, so the connector depends on recognizing DDL.</summary>
[Collection(DatabaseServers.Name)]
[Trait("Set", "Full")]
public sealed class DdlSpellingTests(DatabaseServers servers)
{
    private static readonly string[] Separators =
        [" ", " ", "\n", "\t", "/**/", " /* it's FOR x */ ", " -- `\n", " # \"\n", " /*!99999 x */ ", " /*! */ "];

    private static readonly string[] MariaDbPrefixes =
    [
        "SET STATEMENT lock_wait_timeout = 900 FOR ",
        "SET STATEMENT max_sort_length = LENGTH(SUBSTRING('ab' FROM 1 FOR 1)) * 1024 FOR ",
    ];

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    public async Task A_row_has_the_columns_of_its_time_however_DDL_is_spelled(string kind)
    {
        await using var db = new CapturedServer(servers.Create(kind), "MINIMAL");
        await db.StartWithTableAsync();
        var column = "a";
        for (var seed = 1; seed <= (TestProfile.IsNightly ? 400 : 40); seed++)
        {
            var statements = SpellRename(db, new Random(seed), column, $"c{seed}");
            column = $"c{seed}";

            db.Run([.. statements, $"INSERT INTO t (id) VALUES ({seed})"]);

            var change = (Struct)Assert.Single(await db.ReadAsync(1)).Value!;
            var field = ((Struct)change["after"]!).Schema.Fields[1].Name;
            Assert.True(field == column, $"Seed {seed}: the field is {field} after {string.Join("; ", statements)}");
        }
    }

    [SkippableTheory]
    [InlineData("mariadb")]
    [InlineData("mysql")]
    public async Task Statements_that_change_no_table_do_not_stop_a_connector_that_is_behind(string kind)
    {
        await using var db = new CapturedServer(servers.Create(kind), "MINIMAL");
        await db.StartWithTableAsync();
        await db.DisposeAsync();
        var user = $"{db.Name}_user";
        var statements = $"""
            CREATE USER {user}; GRANT SELECT ON t TO {user}; REVOKE SELECT ON t FROM {user}
            ALTER USER {user} ACCOUNT LOCK; SET DEFAULT ROLE NONE {(db.IsMariaDb ? "FOR" : "TO")} {user}
            RENAME USER {user} TO {user}2; DROP USER {user}2; CREATE ROLE {user}; DROP ROLE {user}
            CREATE OR REPLACE VIEW v AS SELECT 1; ALTER VIEW v AS SELECT 2; DROP VIEW v
            CREATE PROCEDURE p() DELETE FROM t; ALTER PROCEDURE p COMMENT 'x'; DROP PROCEDURE p
            CREATE FUNCTION f() RETURNS INT DETERMINISTIC RETURN 1; DROP FUNCTION f
            CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW SET NEW.a = 1; DROP TRIGGER g
            CREATE EVENT e ON SCHEDULE EVERY 1 DAY DISABLE DO DO 1; ALTER EVENT e RENAME TO e2; DROP EVENT e2
            CREATE DATABASE {user}; ALTER SCHEMA {user} CHARACTER SET latin1; DROP DATABASE {user}
            CREATE INDEX i ON t (a); CREATE FULLTEXT INDEX words ON t (a); ALTER TABLE t ENABLE KEYS
            ANALYZE TABLE t; OPTIMIZE TABLE t; REPAIR TABLE t; FLUSH PRIVILEGES; FLUSH TABLES
            SET binlog_format = STATEMENT; CREATE TEMPORARY TABLE x (n INT); DROP TEMPORARY TABLE x
            """;
        db.Run(["INSERT INTO t VALUES (1, 'a')", .. statements.Split(';', '\n')]);

        await db.StartAsync();

        await db.ExpectAsync("c 1|a");
    }

    [SkippableFact]
    public async Task A_table_is_read_again_after_a_swap_that_is_not_understood()
    {
        await using var db = new CapturedServer(servers.Create("mariadb"), "MINIMAL", ("table.include.list", @".*\.t"));
        await db.StartWithTableAsync();

        db.Run("CREATE TABLE n LIKE t", "INSERT INTO n VALUES (1, 'new')");
        db.Run("SET sql_mode = MSSQL", "RENAME TABLE [t] TO [o], [n] TO [t]");

        await db.ExpectAsync("r 1|new");
    }

    /// <summary>Renames a column and keeps its type, so that the rows in the log look the same as before.</summary>
    private static string[] SpellRename(CapturedServer db, Random random, string from, string to)
    {
        var mode = Pick("", "ANSI_QUOTES", "NO_BACKSLASH_ESCAPES", OnMariaDb("MSSQL"), OnMariaDb("ORACLE"));
        var qualifier = Pick("", $"{Quote(db.Name)}.", $"{Quote(db.Name)} . ", OnMariaDb("."));
        var change = Pick(
            $"RENAME COLUMN {Quote(from)} TO {Quote(to)}",
            $"CHANGE {Quote(from)} {Quote(to)} VARCHAR(500) COMMENT '/*''`'");
        var modifier = OnMariaDb(Pick("", "ONLINE", "IGNORE"));
        var condition = OnMariaDb(Pick("", "IF EXISTS"));
        var table = Pick("TABLE", "table", "/*!50100TABLE*/");
        var words = $"{Pick("ALTER", "alter")} {modifier} {table} {condition} {qualifier}{Quote("t")} {change}";
        var prefix = OnMariaDb(string.Concat(random.GetItems(MariaDbPrefixes, random.Next(3))));
        var statement = string.Concat(words.Split(' ').Select(word => Pick(Separators) + word));
        return [$"SET sql_mode = '{mode}'", prefix + statement];

        string Pick(params string[] choices) => choices[random.Next(choices.Length)];

        string OnMariaDb(string text) => db.IsMariaDb ? text : "";

        string Quote(string name) => mode switch
        {
            "MSSQL" => Pick(name, $"[{name}]"),
            "ANSI_QUOTES" or "ORACLE" => Pick(name, $"\"{name}\""),
            _ => Pick(name, $"`{name}`"),
        };
    }
}
