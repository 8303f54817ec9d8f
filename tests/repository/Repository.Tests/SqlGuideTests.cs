using Milena.Compatibility.Tests.Conformance;

namespace Milena.Repository.Tests;

/// <summary>
/// Types the examples of <c>docs/sql</c> into <c>milena sql</c>. Blocks that show syntax are marked as text, and do not
/// run.
/// </summary>
[Trait("Set", "Full")]
[Collection(SharedReader.Collection)]
public sealed class SqlGuideTests(SharedReader shared)
{
    [SkippableFact]
    public void The_first_example_and_the_pull_query_find_the_sales()
    {
        var reader = shared.Reader;

        var first = reader.Run(TypeIntoPrompt(Page.Guide("sql/README").GetSingleBlock("sql", "sales")));
        var totals = reader.Run(TypeIntoPrompt(Page.Guide("sql/pull-queries").GetSingleBlock("sql", "sales")));

        Assert.Matches(@"(?s)Oslo\W+2\W.*Emma\W+2\W", first);
        Assert.Matches(@"Oslo\W+2\W+Lima\W+1\W", totals);
    }

    [SkippableFact]
    public void The_windows_count_the_visits_and_the_join_keeps_them()
    {
        var page = Page.Guide("sql/queries");
        var reader = shared.Reader;

        var lines = Run(reader, SqlOf("queries"));

        Assert.Equal(["Stream created", "PAGE,WINDOWSTART,N", "home,0,2"], lines[..3]);
        Assert.StartsWith("Created query with ID CSAS_VISITS_BY_READER", lines[^1], StringComparison.Ordinal);

        // The reader's session still has the first block's setting.
        var hopping = page.GetSingleBlock("sql", "HOPPING");
        reader.Run(TypeIntoPrompt(hopping with { Text = $"SET 'auto.offset.reset' = 'earliest';\n{hopping.Text}" }));
        reader.RunUntil(TypeIntoPrompt(page.GetSingleBlock("sql", "FROM visits_by_minute")), "2 rows");
        reader.RunUntil(TypeIntoPrompt(page.GetSingleBlock("sql", "FROM visits_titled")), "3 rows");
    }

    [SkippableFact]
    public void The_view_ranks_the_purchases_and_a_plan_names_its_state()
    {
        var page = Page.Guide("sql/views");
        var reader = shared.Reader;

        var creation = reader.Run(TypeIntoPrompt(page.GetSingleBlock("sql", "CREATE STREAM")));

        Assert.Contains("Created materialized view BESTSELLERS", creation, StringComparison.Ordinal);
        reader.RunUntil(TypeIntoPrompt(page.GetSingleBlock("sql", "REFRESH")), @"(?s)apple\W+5\W.*pear\W+4\W");
        reader.RunUntil(page.GetSingleBlock("bash", "EXPLAIN"), @"\[state: ");
    }

    [SkippableFact]
    public void The_example_of_each_statement_runs()
    {
        var reader = shared.Reader;

        var lines = Run(reader, SqlOf("statements").With("/tmp/", $"{reader.Run("pwd").TrimEnd()}/"));

        Assert.Contains("Created connector SALES_FILE", lines);
        Assert.Equal("Dropped type 'SALES_ADDRESS'", lines[^1]);
    }

    [SkippableFact]
    public void The_processing_log_examples_work_over_SQL_and_HTTP()
    {
        Clients.Require("curl", "apt-get install curl");
        var page = Page.Guide("sql/server");
        using var reader = new ReaderOfGuide(page.GetSingleBlock("bash", "ksql.logging.processing"), "sql");

        Assert.Equal(["LOGGER,ERRORMESSAGE,CAUSE"], Run(reader, SqlOf("server")));
        Assert.Contains(
            "KSQL_PROCESSING_LOG",
            reader.Run(page.GetSingleBlock("bash", "curl").With("127.0.0.1:8088", reader.SqlAddress)),
            StringComparison.Ordinal);
    }

    internal static CodeBlock SqlOf(string page) =>
        new("sql", string.Concat(
            Page.Guide($"sql/{page}").Blocks.Where(block => block.Language == "sql").Select(block => block.Text)));

    /// <summary>Turns statements into a shell block that prints what the prompt would.</summary>
    internal static CodeBlock TypeIntoPrompt(CodeBlock statements) =>
        statements with { Text = $"milena sql <<'END'\n{statements.Text}END" };

    internal static string[] Run(ReaderOfGuide reader, CodeBlock statements) =>
        reader.Run($"milena sql --output csv <<'END'\n{statements.Text}END")
            .ReplaceLineEndings("\n").Split('\n', StringSplitOptions.RemoveEmptyEntries);
}
