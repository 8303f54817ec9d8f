using Milena.Compatibility.Tests.Conformance;
using Milena.Repository.Tests.Examples;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>
/// Types the examples of <c>docs/sql</c> into <c>milena sql</c> and psql. Blocks that show syntax are marked as text,
/// and do not run.
/// </summary>
[Trait("Set", "Full")]
[Collection(SharedReader.Collection)]
public sealed class SqlGuideTests(SharedReader shared)
{
    /// <summary>The stream and the view that the pages on warnings and on recovery assume.</summary>
    private static readonly CodeBlock Loans = new("sql", """
        CREATE STREAM loans (cents INT) WITH (KAFKA_TOPIC='loans', VALUE_FORMAT='JSON', PARTITIONS=1);
        INSERT INTO loans VALUES (10);
        CREATE MATERIALIZED VIEW lent AS SELECT sum(cents) AS cents FROM loans;

        """);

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
        reader.Run(TypeIntoPrompt(Page.Guide("sql/statements").GetSingleBlock("sql", "DESCRIBE sales_log;")));
    }

    [SkippableFact]
    public void The_examples_for_the_processing_log_HTTP_and_psql_print_what_the_pages_show()
    {
        Clients.Require("curl", "apt-get install curl");
        Clients.Require("jq", "apt-get install jq");
        Clients.Require("psql", "apt-get install postgresql-client");
        var page = Page.Guide("sql/server");
        var postgresPort = FreePorts.One();
        var start = page.GetSingleBlock("bash", "ksql.logging.processing")
            .With("milena ", $"milena --postgres-listen 127.0.0.1:{postgresPort} ");
        using var reader = new ReaderOfGuide(start, "sql");

        Assert.Equal(["LOGGER,ERRORMESSAGE,CAUSE"], Run(reader, SqlOf("server")));
        reader.Run(page.GetSingleBlock("bash", "curl").With("127.0.0.1:8088", reader.SqlAddress));
        reader.Run(Page.Guide("sql/dialects").GetSingleBlock("bash", "curl").With("127.0.0.1:8088", reader.SqlAddress));
        RunPsqlExamples(reader, postgresPort);
    }

    [SkippableFact]
    public void The_test_case_prints_its_record_and_its_rows()
    {
        Clients.Require("jq", "apt-get install jq");
        using var shell = new GuideShell();

        var printed = shell.Run(Page.Guide("sql/testing").GetSingleBlock("bash", "CASES"));

        Assert.StartsWith("null\n", printed, StringComparison.Ordinal);
    }

    [SkippableFact]
    public void A_node_calls_the_custom_function_of_the_guide()
    {
        Skip.IfNot(TestProfile.IsNightly, "It needs a node of its own.");
        var page = Page.Guide("sql/custom-functions");
        using var shell = new GuideShell();
        var folder = shell.Run(new CodeBlock("bash", "pwd")).TrimEnd();
        var library = ExampleCompiler
            .AssertCompiles([page.GetSingleBlock("csharp", "Initials").Text], ExampleCompiler.ListLibraries("Sql.Api"));
        using (var file = File.Create(Path.Combine(folder, $"{library.AssemblyName}.dll")))
        {
            Assert.True(library.Emit(file).Success);
        }

        var start = page.GetSingleBlock("bash", "ksql.extension.dir").Lines.Last().Command;
        using var reader = new ReaderOfGuide(new CodeBlock("bash", start).With("=ext", $"={folder}"), "sql");
        reader.Run(TypeIntoPrompt(page.GetSingleBlock("sql", "CREATE STREAM people")));

        var printed = reader.Run(TypeIntoPrompt(page.GetSingleBlock("sql", "INSERT INTO")));

        Assert.Matches(@"grace hopper\W+gh\W", printed);
    }

    [SkippableFact]
    public void A_view_that_has_missed_records_is_found_explained_and_rebuilt()
    {
        Skip.IfNot(TestProfile.IsNightly, "It needs a node without other queries.");
        var page = Page.Guide("sql/recovery");
        using var reader = new ReaderOfGuide(services: ["sql"]);
        Run(reader, Loans);
        reader.Run("""
            milena sql -e 'REFRESH MATERIALIZED VIEW lent; PAUSE CTAS_LENT_1;'
            printf '{"CENTS": %d}\n' 20 30 40 | milena produce loans
            milena topic empty loans --before 3 --yes
            milena sql -e 'RESUME CTAS_LENT_1;'
            """);

        reader.RunUntil(TypeIntoPrompt(page.Blocks[0]), "ERROR");
        reader.RunUntil(page.GetSingleBlock("bash", "EXPLAIN"), "offsets 1 to 2 of loans-0");
        reader.Run(TypeIntoPrompt(page.GetSingleBlock("sql", "REBUILD")));

        reader.RunUntil(TypeIntoPrompt(page.GetSingleBlock("sql", "SELECT * FROM lent")), @"(?s)RUNNING.*\s40\s");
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

    private static void RunPsqlExamples(ReaderOfGuide reader, int port)
    {
        var postgres = Page.Guide("sql/postgres");
        reader.Run(UseOwnPort(postgres.GetSingleBlock("bash", "CREATE STREAM")));
        reader.Run(TypeIntoPsql(postgres.GetSingleBlock("sql", "CREATE TABLE stock")));

        var tables = Page.Guide("sql/postgres-tables");
        reader.Run(TypeIntoPsql(tables.GetSingleBlock("sql", "CREATE SCHEMA")));
        reader.RunUntil(TypeIntoPsql(tables.GetSingleBlock("sql", "SELECT * FROM fees")), @"100\.00");

        var warnings = Page.Guide("sql/warnings");
        reader.Run(TypeIntoPsql(Loans));
        reader.Run("""milena produce loans --value '{"CENTS": "ten"}'""");
        reader.RunUntil(TypeIntoPsql(warnings.GetSingleBlock("sql", "FROM lent")), @"(?s)dropped 1 record.*\s10\s");
        reader.RunUntil(TypeIntoPsql(warnings.GetSingleBlock("sql", "milena_queries")), @"running\W+0\W+1\s");

        CodeBlock TypeIntoPsql(CodeBlock statements) =>
            UseOwnPort(statements with { Text = $"psql -h 127.0.0.1 <<'END'\n{statements.Text}END" });

        // The user's language and .psqlrc would change what psql prints.
        CodeBlock UseOwnPort(CodeBlock block) => block with
        {
            Text = $$"""
                psql() { LC_ALL=C command psql -X -v ON_ERROR_STOP=1 -p {{port}} "$@"; }
                {{block.Text}}
                """,
        };
    }
}
