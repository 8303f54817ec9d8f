using System.Text.RegularExpressions;
using Milena.Sql.Integration.Tests.ServerApi.Catalogs;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ServerApi.Postgres.Writes;

/// <summary>Runs random writes and transactions here and in PostgreSQL, and compares the outcomes.</summary>
[Trait("Set", "Full")]
[Collection(WritesInTest.Collection)]
public sealed class WriteOracleTests(WritesInTest servers, RealPostgres postgres)
{
    private static readonly int Steps = TestProfile.IsNightly ? 400 : 150;

    /// <summary>A, B and L stand for the tables and the stream, # for a small number, and $1 for a parameter.</summary>
    private static readonly string[] Statements =
    [
        "INSERT INTO A VALUES (#, #, 's#'), (#, DEFAULT, NULL) ON CONFLICT DO NOTHING RETURNING *",
        "INSERT INTO A AS t (n, id) VALUES (#, $1), (#, #) ON CONFLICT (id) DO UPDATE SET n = t.n + excluded.n",
        "INSERT INTO A SELECT g, g % #, 'g' FROM generate_series(#, #) g ON CONFLICT ON CONSTRAINT A_pkey "
            + "DO UPDATE SET (n, s) = (excluded.n, left(A.s, 3) || '+') WHERE A.n < # RETURNING id, s, n * 2 AS twice",
        "INSERT INTO B SELECT 'k' || id % 3, id, n, NULL FROM A WHERE id > # ON CONFLICT (j, k) "
            + "DO UPDATE SET v = (SELECT count(*) FROM A WHERE n < excluded.v)",
        "INSERT INTO B VALUES ('k0', #, (SELECT max(n) FROM A), #.125) ON CONFLICT (k, j) DO UPDATE SET d = excluded.d",
        "WITH few AS (SELECT id, n FROM A WHERE n > #) INSERT INTO L (SELECT * FROM few) RETURNING id",
        "INSERT INTO L VALUES (#, #), (#, 6 / (# % 7))",
        "INSERT INTO L DEFAULT VALUES",
        "UPDATE A SET n = (coalesce(n, 0) + $1) % 50 WHERE id = # RETURNING n",
        "UPDATE A t SET s = DEFAULT, n = id WHERE t.n > # OR id IN (#, #) RETURNING t.*",
        "UPDATE A SET n = 24 / (n - #) WHERE id < #",
        "UPDATE A SET id = id + 20 WHERE id < # RETURNING id, (SELECT count(*) FROM B WHERE j < A.id)",
        "UPDATE A SET id = id - 20, s = 'back' WHERE id BETWEEN 20 AND 20 + #",
        "UPDATE A SET n = o.v % 50 FROM (SELECT j, max(v) AS v FROM B GROUP BY j) o WHERE o.j = A.id RETURNING *",
        "UPDATE A SET s = 'logged' FROM L x JOIN L y ON x.n = y.n WHERE x.id = A.id AND x.n < # RETURNING A.id",
        "UPDATE B SET v = (SELECT sum(n) FROM A WHERE A.id <= B.j), d = d * 1.1 WHERE k = 'k1' OR j = $1",
        "DELETE FROM A WHERE id = $1 RETURNING *",
        "DELETE FROM A WHERE n > (SELECT avg(n) + # FROM A)",
        "DELETE FROM B USING A WHERE A.id = B.j AND A.n = # RETURNING B.k, j, A.s",
        "WITH old AS (SELECT min(j) AS j FROM B) DELETE FROM B WHERE j IN (SELECT j FROM old) AND v > #",
        "SELECT * FROM A",
        "SELECT * FROM A WHERE id IN (#, $1)",
        "SELECT k, count(*), sum(v), sum(d), sum(n) FROM B LEFT JOIN A ON id = j GROUP BY k",
        "SELECT count(*), sum(n) FROM L WHERE id > #",
    ];

    /// <summary>In PostgreSQL's tables, keys are unique, and L is a table without a key.</summary>
    private static readonly string[] MoreStatements =
    [
        "INSERT INTO A (id) VALUES (#), (# + 20) RETURNING *",
        "INSERT INTO B (j, k) VALUES (#.04, 'k1') RETURNING *",
        "UPDATE L SET n = DEFAULT WHERE id = # RETURNING *",
        "DELETE FROM L USING B WHERE B.j = L.id AND L.n > # RETURNING L.*",
    ];

    private static readonly string[] Controls =
    [
        "BEGIN", "BEGIN; SAVEPOINT p", "BEGIN ISOLATION LEVEL REPEATABLE READ; SAVEPOINT p",
        "BEGIN ISOLATION LEVEL SERIALIZABLE",
    ];

    private static readonly string[] ControlsInBlock =
    [
        "COMMIT", "COMMIT", "ROLLBACK", "SAVEPOINT p", "SAVEPOINT q", "ROLLBACK TO p", "ROLLBACK TO p", "ROLLBACK TO q",
        "RELEASE q", "TRUNCATE A, B",
    ];

    public static TheoryData<int> Seeds => [.. TestProfile.Seeds(usual: 1, nightly: 10)];

    [SkippableTheory]
    [MemberData(nameof(Seeds))]
    public async Task Random_writes_to_tables_with_constraints_have_the_outcomes_of_PostgreSQL(int seed)
    {
        await using var real = await TestSession.OpenAsync(postgres.Port);
        await using var creator = await TestSession.OpenAsync(servers.FirstPort);
        string[] tables =
        [
            $"ax{seed} (id int PRIMARY KEY, n int DEFAULT 7 CHECK (n < 60), s varchar(6) DEFAULT 'new')",
            $"bx{seed} (k char(2), j numeric(4, 1), v bigint, d numeric(9, 2), PRIMARY KEY (j, k))",
            $"lx{seed} (id int, n int DEFAULT 3)",
        ];
        foreach (var table in tables)
        {
            await real.AssertAsync("-1", $"CREATE TEMP TABLE {table}");
            await creator.AssertAsync("-1", $"CREATE TABLE {table} WITH (partitions = 2)");
        }

        await (await servers.Second.NodeAsync()).CatchUpAsync(Wait.Token());
        await CompareRandomStepsAsync(real, $"x{seed}", [.. Statements, .. MoreStatements], new Random(seed));
    }

    [SkippableTheory]
    [MemberData(nameof(Seeds))]
    public async Task Random_writes_to_tables_of_ksqlDB_have_the_outcomes_of_PostgreSQL(int seed)
    {
        await using var real = await TestSession.OpenAsync(postgres.Port);
        await real.RunAsync(
            $"CREATE TEMP TABLE a{seed} (id int PRIMARY KEY, n int, s text); CREATE TEMP TABLE l{seed} (id int, n int);"
                + $"CREATE TEMP TABLE b{seed} (k text, j int, v bigint, d numeric(9, 2), PRIMARY KEY (k, j))");
        await servers.CreateAsync($"a{seed}", "id INT PRIMARY KEY, n INT, s STRING");
        await servers.CreateAsync($"l{seed}", "id INT KEY, n INT", "STREAM");
        await servers.CreateAsync(
            $"b{seed}",
            "k STRING PRIMARY KEY, j INT PRIMARY KEY, v BIGINT, d DECIMAL(9, 2)",
            properties: "FORMAT='JSON', PARTITIONS=2");
        await CompareRandomStepsAsync(real, $"{seed}", Statements, new Random(seed));
    }

    /// <param name="suffix">What the names of the three relations end with.</param>
    private async Task CompareRandomStepsAsync(TestSession real, string suffix, string[] statements, Random random)
    {
        await using var first = await TestSession.OpenAsync(servers.FirstPort);
        await using var second = await TestSession.OpenAsync(servers.SecondPort);
        var session = first;
        var isInBlock = false;
        var hasFailed = false;
        var errorCount = 0;
        for (var step = 0; step < Steps; step++)
        {
            if (!isInBlock)
            {
                session = random.Next(2) == 0 ? first : second;
            }

            var controls = isInBlock ? ControlsInBlock : Controls;
            var isControl = random.Next(100) < (hasFailed ? 80 : 20);
            var template = isControl ? Pick(controls) : Pick(statements);
            var outcome = await CompareAsync(template);
            isInBlock = template is not ("COMMIT" or "ROLLBACK") && (isInBlock || isControl);
            var isError = outcome.Length == 5 && outcome[0] != '[';
            hasFailed = isInBlock && isError;
            errorCount += isError ? 1 : 0;
        }

        // Statements that fail on both sides would show nothing.
        Assert.InRange(errorCount, 1, Steps / 2);

        foreach (var last in new[] { "COMMIT", "TABLE A", "TABLE B", "TABLE L" })
        {
            await CompareAsync(last);
        }

        string Pick(string[] choices) => choices[random.Next(choices.Length)];

        async Task<string> CompareAsync(string template)
        {
            var sql = Regex.Replace(
                template,
                @"#|\b[ABL](?=\b|_)",
                match => match.Value == "#" ? $"{random.Next(1, 13)}" : $"{match.Value.ToLowerInvariant()}{suffix}");
            object[] parameters = sql.Contains('$', StringComparison.Ordinal) ? [random.Next(13)] : [];
            var expected = await real.RunAsync(sql, parameters);
            await session.AssertAsync(expected, sql, parameters);
            return expected;
        }
    }
}
