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

        Assert.Equal(
            ["SHOP,COPIES", "Oslo,2", "TITLE,SOLD", "Emma,2", "Ulysses,1"], Run(reader, SqlOf("README"))[^5..]);
        Assert.Equal(["SHOP,SOLD", "Oslo,2", "Lima,1"], Run(reader, SqlOf("pull-queries")));
    }

    [SkippableFact]
    public void The_hopping_window_counts_two_visits_and_the_other_queries_start()
    {
        var reader = shared.Reader;

        var lines = Run(reader, SqlOf("queries"));

        Assert.Equal(["Stream created", "PAGE,WINDOWSTART,N", "home,0,2"], lines[..3]);
        Assert.StartsWith("Created query with ID CSAS_VISITS_BY_READER", lines[^1], StringComparison.Ordinal);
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

    internal static string[] Run(ReaderOfGuide reader, CodeBlock statements) =>
        reader.Run($"milena sql --output csv <<'END'\n{statements.Text}END")
            .ReplaceLineEndings("\n").Split('\n', StringSplitOptions.RemoveEmptyEntries);
}
