using System.Net;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Milena.Cli.Sql;
using Milena.Client;
using Milena.Client.Sql;
using Milena.Commands;
using Milena.Support;

namespace Milena.Sql.Integration.Tests.ClientApi.Shell;

public sealed class ShellSessionTests : ShellTest
{
    [Fact]
    public async Task Settings_and_variables_apply_to_later_statements()
    {
        await TypeAsync("""
            SET 'auto.offset.reset' = 'earliest';
            DEFINE who = 'o''clock'; DEFINE stream = 'widgets';
            SELECT * FROM ${stream} WHERE id = '${who}' AND x = '${unknown}';
            UNSET 'auto.offset.reset'; UNDEFINE who;
            SELECT '${who}';
            """);
        var queries = Server.Requests.Where(request => request.Path == "/query-stream")
            .Select(request => JsonDocument.Parse(request.Body).RootElement).ToArray();
        Assert.Equal(
            "SELECT * FROM widgets WHERE id = 'o''clock' AND x = '${unknown}';",
            queries[0].GetProperty("sql").GetString());
        Assert.Equal("""{"auto.offset.reset":"earliest"}""", queries[0].GetProperty("properties").GetRawText());
        Assert.Equal("SELECT '${who}';", queries[1].GetProperty("sql").GetString());
        Assert.Equal("{}", queries[1].GetProperty("properties").GetRawText());
    }

    [Fact]
    public async Task The_warning_about_a_setting_is_shown_once_though_the_server_repeats_it()
    {
        await using var server = await FakeServer.StartAsync(
            (context, _) => context.Response.WriteAsync(context.Request.Path == "/ksql"
                ? """[{"@type":"currentStatus","commandStatus":{"status":"SUCCESS"},"warnings":[{"message":"No effect."},{"message":"Other."}]}]"""
                : """{"warning":"No effect."}"""));
        using var errors = new StringWriter();

        await new SqlCommand().RunAsync(
            [server.Address, "-e", "SET 'ksql.a' = '1'; DROP STREAM a; DROP STREAM b;"],
            new Terminal(TextWriter.Null, errors));

        Assert.Equal(
            "Warning: No effect.\nWarning: Other.\nWarning: Other.\n", errors.ToString().ReplaceLineEndings("\n"));
    }

    [Theory]
    [InlineData("SET 'no.such.setting' = '1';", "means nothing")]
    [InlineData("UNSET 'x';", "'x' was not set")]
    [InlineData("UNDEFINE x;", "x is not defined")]
    [InlineData("output xml", "There are TABULAR, JSON and CSV")]
    [InlineData("set cli COLUMN-WIDTH wide", "set cli WRAP ON")]
    [InlineData("run script '/no/such/file'", "/no/such/file")]
    [InlineData("spool '/no/such/folder/file'", "/no/such/folder")]
    [InlineData("server ftp://x", "'ftp://x' is no address")]
    [InlineData("help me", "Try: help")]
    public async Task An_invalid_command_fails_with_an_explanation(string statement, string expected)
    {
        Assert.Equal(ExitCodes.Failure, await RunAsync("-e", statement));
        Assert.Contains(expected, Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_exit_code_tells_scripts_what_went_wrong()
    {
        Assert.Equal(ExitCodes.Failure, await RunAsync("-e", "SELECT * FROM nothing; LIST STREAMS;"));
        Assert.Equal("", Output);
        Assert.Equal("milena: line 1:1: \\u001b[2J means nothing\n", Errors);

        var closed = $"127.0.0.1:{FreePorts.One()}";
        Assert.Equal(ExitCodes.Unreachable, await RunAsync("--server", closed, "-e", "LIST STREAMS"));
        Assert.StartsWith($"milena: http://{closed}/ does not respond: ", Errors, StringComparison.Ordinal);

        await Assert.ThrowsAsync<CommandException>(() => RunAsync("--output", "xml", "-e", "LIST STREAMS"));
        await Assert.ThrowsAsync<CommandException>(() => RunAsync("-f", "/no/such/file"));
        await Assert.ThrowsAsync<CommandException>(() => RunAsync("--define", "x", "-e", "LIST STREAMS"));
    }

    [Theory]
    [InlineData("LIST STREAMS;\r\n\r\n-- a comment\r\nSELECT * FROM nothing;", "line 4:1: ")]
    [InlineData("/* a\nb */ LIST STREAMS; SELECT * FROM nothing;", "line 2:20: ")]
    [InlineData("LIST STREAMS;\n\nUNDEFINE x;", "line 3: The variable x")]
    public async Task An_error_names_the_line_of_the_file(string script, string expected)
    {
        var file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(file, script);
            Assert.Equal(ExitCodes.Failure, await RunAsync("-f", file));
            Assert.StartsWith($"milena: {file}, {expected}", Errors, StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public async Task A_file_that_is_not_in_UTF_8_is_rejected_with_its_line()
    {
        var file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(
                file, "\nSELECT * FROM widgets WHERE id = 'Jürgen';", System.Text.Encoding.Latin1);
            var error = await Assert.ThrowsAsync<CommandException>(() => RunAsync("-f", file));
            Assert.Equal($"The file {file} cannot be read: Line 2 is not in UTF-8. Save it as UTF-8.", error.Message);
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public async Task Script_files_can_contain_shell_commands_but_cannot_recurse()
    {
        var folder = Directory.CreateTempSubdirectory("milena-sql-");
        try
        {
            var script = Path.Combine(folder.FullName, "a.sql");
            var inner = Path.Combine(folder.FullName, "b's.sql");
            var spool = Path.Combine(folder.FullName, "spool");
            await File.WriteAllTextAsync(inner, "output CSV\nSELECT *\n  FROM widgets;\nexit\nSELECT * FROM nothing;");
            await File.WriteAllTextAsync(
                script,
                $"-- first; a comment\nspool '{spool}'\nrun script '{inner.Replace("'", "''", StringComparison.Ordinal)}';\nSELECT * FROM nothing;");
            Assert.Equal(ExitCodes.Success, await RunAsync("-f", script));
            Assert.StartsWith("ID,WEIGHT_G,COLOUR\na,120,RED\n", Output, StringComparison.Ordinal);
            Assert.Contains(
                "sql> SELECT *\n  FROM widgets;\nID,WEIGHT_G,COLOUR\n",
                (await File.ReadAllTextAsync(spool)).ReplaceLineEndings("\n"),
                StringComparison.Ordinal);

            await File.WriteAllTextAsync(script, $"run script '{script}'");
            Assert.Equal(ExitCodes.Failure, await RunAsync("-f", script));
            Assert.Contains("scripts run each other", Errors, StringComparison.Ordinal);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Theory]
    [InlineData("a; b;", "a;|b;")]
    [InlineData(" a ; -- one; two\n b", "a ;|b")]
    [InlineData("/* ; */ 'x;''y' ; `;` \";\" ;;", "'x;''y' ;|`;` \";\" ;|;")]
    [InlineData("a /*/ ; */ b; c - - d /", "a /*/ ; */ b;|c - - d /")]
    [InlineData("-- nothing", "")]
    [InlineData("", "")]
    [InlineData("help\nSELECT\noutput;\nexit;", "help|SELECT\noutput;|exit;")]
    public async Task Scripts_are_split_at_semicolons_outside_quotes_and_comments(string script, string expected) =>
        Assert.Equal(
            expected,
            string.Join(
                '|',
                await StatementReader.ReadAsync(new StringReader(script)).Select(entry => entry.Text).ToListAsync()));

    [Theory]
    [InlineData("SELECT 1", false)]
    [InlineData("SELECT 1;", true)]
    [InlineData("SELECT 1; -- done", true)]
    [InlineData("SELECT ';", false)]
    [InlineData("/* SELECT 1;", false)]
    [InlineData("exit", true)]
    [InlineData("", true)]
    public void IsComplete_detects_whether_the_input_can_be_submitted(string typed, bool isComplete) =>
        Assert.Equal(isComplete, StatementReader.IsComplete(typed));

    [Theory]
    [InlineData("SELECT * FROM ", "WIDGETS,`my widgets`")]
    [InlineData("SELECT * FROM `my", "`my widgets`")]
    [InlineData("SELECT * FROM widgets WHERE we", "WEIGHT_G,WEEKS(")]
    [InlineData("sel", "SELECT")]
    public async Task Completion_offers_keywords_and_names_from_the_server(string typed, string expected)
    {
        using var sql = new SqlClient(Server.Address);
        Assert.Equal(expected, string.Join(',', await new Completion(() => sql).FindAsync(typed, typed.Length)));
    }
}
