using Milena.Cli.Sql;
using Milena.Client;
using Milena.Client.Sql;
using Milena.Commands;

namespace Milena.Sql.Integration.Tests.ClientApi.Shell;

public sealed class ResultFormatTests : ShellTest
{
    [Fact]
    public async Task Rows_are_printed_as_a_table()
    {
        await TypeAsync("SELECT * FROM widgets;");
        Assert.Equal(
            """
             ID   | WEIGHT_G | COLOUR
            ------+----------+------------------------------
             a    |      120 | RED
             日本 |        5 | \u001b[2J\n"x", \u202e\u0085
             c    |     null | null
            3 rows

            """.ReplaceLineEndings("\n"),
            Output);
    }

    [Fact]
    public async Task A_table_wraps_to_the_terminal_width_without_losing_text()
    {
        await TypeAsync("SELECT * FROM widgets;", width: 32);
        var lines = Output.Split('\n');
        Assert.All(lines, line => Assert.True(line.Length <= 32, line));
        Assert.Equal(
            """\u001b[2J\n"x", \u202e\u0085""",
            string.Concat(
                lines.SkipWhile(line => !line.Contains('日', StringComparison.Ordinal))
                    .TakeWhile(line => !line.StartsWith(" c", StringComparison.Ordinal))
                    .Select(line => line.Split("| ")[2])));
        await TypeAsync("set cli WRAP OFF\nSELECT * FROM widgets;", width: 32);
        Assert.Equal(6, Output.Trim().Split('\n').Length);
    }

    [Theory]
    [InlineData("SELECT * FROM widgets;")]
    [InlineData("output JSON\nSELECT * FROM widgets;")]
    [InlineData("output CSV\nSELECT * FROM widgets;")]
    [InlineData("PRINT 'widgets';")]
    [InlineData("DEFINE x = '\u001b[2J'; SHOW VARIABLES;")]
    public async Task No_control_character_of_a_value_reaches_the_terminal(string statements)
    {
        await TypeAsync(statements);
        var output = Output;
        Assert.Contains("\\u001b[", output, StringComparison.OrdinalIgnoreCase);
        Assert.DoesNotContain(
            output, character => (char.IsControl(character) && character != '\n') || character == '\u202e');
    }

    [Fact]
    public void A_push_query_prints_its_header_before_the_first_row()
    {
        using var output = new StringWriter();
        using var screen = new Screen(new Terminal(output, output), () => 30);
        new RowPrinter(
            screen,
            OutputFormat.Table,
            new TableSettings(),
            [new SqlColumn("ID", "STRING"), new SqlColumn("N", "BIGINT")],
            goesOn: true)
            .FlushSample();
        Assert.Equal(
            " ID            |            N\n---------------+--------------\n",
            output.ToString().ReplaceLineEndings("\n"));
    }

    [Fact]
    public void In_a_pipe_a_later_and_longer_value_stays_on_one_line()
    {
        var table = new TextTable(
            ["TITLE", "SOLD"], [false, true], [["Emma", "2"]], int.MaxValue, fills: true, new TableSettings());

        Assert.Equal(" Ulysses |    1", table.FormatRow(["Ulysses", "1"]));
    }

    [Fact]
    public async Task Output_can_be_JSON_lines_or_CSV()
    {
        Assert.Equal(0, await RunAsync("--output", "json", "-e", "SELECT * FROM widgets"));
        Assert.Equal("""{"ID":"a","WEIGHT_G":120,"COLOUR":"RED"}""", Output.Split('\n')[0]);
        Assert.Equal(0, await RunAsync("--output", "csv", "-e", "SELECT * FROM widgets"));
        Assert.StartsWith("ID,WEIGHT_G,COLOUR\na,120,RED\n日本,5,\"", Output, StringComparison.Ordinal);
        Assert.Equal(0, await RunAsync("--output", "csv", "-e", "LIST STREAMS"));
        Assert.Equal(
            "Stream,Topic,Key format,Value format,Windowed\nWIDGETS,widgets,KAFKA,JSON,false\nmy widgets,w,KAFKA,AVRO,false\n",
            Output);
    }

    [Fact]
    public async Task Non_query_results_are_printed_as_tables_and_messages()
    {
        await TypeAsync("CREATE STREAM widgets; DESCRIBE widgets;");
        Assert.Equal(
            """
            Stream created
            STREAM WIDGETS
             Column   | Type   | Key
            ----------+--------+-----
             ID       | STRING | KEY
             WEIGHT_G | BIGINT |
            """.ReplaceLineEndings("\n"),
            Output.TrimEnd());
        Assert.Equal("Warning: The topic is empty\n", Errors);
    }
}
