using Milena.Support;
using Npgsql;

namespace Milena.Operations.Tests.Releases.Features;

/// <summary>A schema, tables with constraints, an added column, a plain view, a renamed materialized view.</summary>
internal sealed class PostgresTables(Fixture fixture) : Feature(fixture, "0.5.0")
{
    private static readonly string[] Statements =
    [
        "CREATE SCHEMA clinic",
        """
        CREATE TABLE clinic.vets (id int PRIMARY KEY, name varchar(9) NOT NULL,
          fee numeric(8, 2) DEFAULT 50 CHECK (fee > 0), since timestamptz, notes jsonb)
        """,
        "CREATE TABLE clinic.visits (vet int)",
        """INSERT INTO clinic.vets VALUES (-1, 'Ann', 9.5, '2020-02-29 10:00:00.123456Z', '{"a": [1.0]}')""",
        "INSERT INTO clinic.vets (id, name) VALUES (-2, 'deleted')",
        "DELETE FROM clinic.vets WHERE id = -2",
        "ALTER TABLE clinic.vets ADD COLUMN room int DEFAULT 7",
        "CREATE VIEW cheap AS SELECT name, fee FROM clinic.vets WHERE fee < 60",
        "CREATE MATERIALIZED VIEW sums AS SELECT sum(fee) AS total FROM cheap",
        "ALTER MATERIALIZED VIEW sums RENAME TO fees",
    ];

    private static readonly string[] Relations = ["clinic.vets", "clinic.visits", "cheap", "fees"];

    public override async Task CreateAsync()
    {
        foreach (var statement in Statements)
        {
            await Node.ExecutePostgresAsync(statement);
        }
    }

    public override async Task WorkAsync(int round)
    {
        await Node.ExecutePostgresAsync($"INSERT INTO clinic.vets (id, name) VALUES ({round}, 'new')");
        await Node.ExecutePostgresAsync($"INSERT INTO clinic.visits VALUES ({round})");
        await Node.ExecutePostgresAsync("UPDATE clinic.vets SET fee = fee + 1 WHERE id = -1");
        await AssertRejectedAsync(
            "INSERT INTO clinic.vets (id, name) VALUES (-1, 'twin')", PostgresErrorCodes.UniqueViolation);
        await AssertRejectedAsync("UPDATE clinic.vets SET fee = 0", PostgresErrorCodes.CheckViolation);

        var total = $"{9.5m + ((round + 1) * 51):F2}";
        await Wait.UntilAsync(
            () => Node.QueryPostgresAsync("SELECT * FROM fees"),
            rows => rows.SequenceEqual([total]),
            rows => $"{string.Join(", ", rows)} instead of {total}");
    }

    public override async Task DescribeAsync(Facts facts)
    {
        foreach (var relation in Relations)
        {
            facts[$"relation {relation}"] = await Node.QueryPostgresAsync($"SELECT * FROM {relation}");
        }
    }

    private async Task AssertRejectedAsync(string statement, string code)
    {
        var error = await Assert.ThrowsAsync<PostgresException>(() => Node.ExecutePostgresAsync(statement));
        Assert.Equal(code, error.SqlState);
    }
}
