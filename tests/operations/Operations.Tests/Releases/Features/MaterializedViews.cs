using Milena.Support;

namespace Milena.Operations.Tests.Releases.Features;

/// <summary>Materialized views. Each must have the rows that its query gives when it is run once.</summary>
internal sealed class MaterializedViews(Fixture fixture) : Feature(fixture, "0.4.0")
{
    private static readonly Dictionary<string, string> Views = new()
    {
        ["busiest"] = """
            SELECT * FROM (SELECT branch, sum(fee) AS fees, rank() OVER (ORDER BY sum(fee) DESC) AS place
            FROM loans GROUP BY branch) ranked WHERE place <= 2
            """,
        ["per_minute"] = "SELECT window_start, count(*) FROM tumble(loans, rowtime, '1 minute') GROUP BY window_start",
        ["per_town"] = "SELECT town, count(*) AS branches FROM branches GROUP BY town",
    };

    /// <summary>0.4.0 has computed wrong rows for these, so they are no facts of that release.</summary>
    private static readonly Dictionary<string, string> CorrectedViews = new()
    {
        ["located"] =
            "SELECT l.id, row_to_json(b)::text AS place FROM loans l LEFT JOIN branches b ON l.branch = b.name",
        ["documents"] = "SELECT count(DISTINCT doc::jsonb) AS different FROM loans",
    };

    public override async Task CreateAsync()
    {
        await Node.CreateTopicAsync("loans", partitions: 2);
        await Node.CreateTopicAsync("branches", partitions: 2, "cleanup.policy=compact");
        await Node.ExecuteKsqlAsync("""
            CREATE STREAM loans (branch STRING KEY, id INT, fee DECIMAL(8, 2), doc STRING)
              WITH (KAFKA_TOPIC='loans', VALUE_FORMAT='JSON');
            CREATE TABLE branches (name STRING PRIMARY KEY, town STRING)
              WITH (KAFKA_TOPIC='branches', VALUE_FORMAT='JSON');
            """);
        foreach (var (view, query) in Views.Concat(CorrectedViews))
        {
            var options = view == "per_minute" ? "WITH (grace_period = '1 hour')" : "";
            await Node.ExecutePostgresAsync($"CREATE MATERIALIZED VIEW {view} {options} AS {query}");
        }
    }

    public override async Task WorkAsync(int round)
    {
        // Each round moves the branch 'a', and opens one that the round before has lent from.
        await Node.SendAsync("branches", "a", $$"""{"town":"town {{round}}"}""");
        await Node.SendAsync("branches", $"new {round - 1}", """{"town":"town 1"}""");
        await LendAsync(round, "a", id: 2 * round, doc: "1.0");
        await LendAsync(round, $"new {round}", id: (2 * round) + 1, doc: "1");

        var isCorrect = Fixture.Program is null || Fixture.IsAtLeast("0.5.0");
        foreach (var (view, query) in Views.Concat(CorrectedViews))
        {
            if (!isCorrect && CorrectedViews.ContainsKey(view))
            {
                await Node.ExecutePostgresAsync($"REFRESH MATERIALIZED VIEW {view}");
                continue;
            }

            var expected = await Node.ExecutePostgresAsync(query);
            await Wait.UntilAsync(
                () => Node.QueryPostgresAsync($"SELECT * FROM {view}"),
                rows => rows.SequenceEqual(expected),
                rows => $"{view}: {string.Join(", ", rows)} instead of {string.Join(", ", expected)}");
        }
    }

    public override async Task DescribeAsync(Facts facts)
    {
        var views = Fixture.IsAtLeast("0.5.0") ? Views.Keys.Concat(CorrectedViews.Keys) : Views.Keys;
        foreach (var view in views)
        {
            facts[$"view {view}"] = await Node.QueryPostgresAsync($"SELECT * FROM {view}");
        }
    }

    private async Task LendAsync(int round, string branch, int id, string doc)
    {
        var value = $$"""{"id":{{id}},"fee":{{id}}.25,"doc":"{{doc}}"}""";
        await Node.Client.SendAsync("loans", branch, value, timestamp: ReleaseProgram.Date.AddSeconds(round - 60));
    }
}
