using Milena.Operations.Sql;

namespace Milena.Operations.Tests.Sql;

/// <summary>Tests splitting the SQL editor's text into statements, and locating errors in a statement.</summary>
public sealed class StatementInputTests
{
    [Theory]
    [InlineData("SELECT 1;", "SELECT 1;")]
    [InlineData("  -- all of them\n SELECT * FROM a ;\n\nSHOW TABLES", "SELECT * FROM a ;", "SHOW TABLES")]
    [InlineData(
        "INSERT INTO a VALUES ('x;y'); /* ; */ SELECT `b;c` FROM a;",
        "INSERT INTO a VALUES ('x;y');",
        "SELECT `b;c` FROM a;")]
    [InlineData(" ;; \n -- nothing")]
    [InlineData("SHOW TABLES; /* no end\nSHOW STREAMS;", "SHOW TABLES;", "/* no end\nSHOW STREAMS;")]
    public void Split_returns_each_statement_with_its_start_position(string text, params string[] statements)
    {
        var found = SqlScript.Split(text);
        Assert.Equal(statements, found.Select(statement => statement.Text));
        Assert.All(
            found, statement => Assert.Equal(statement.Text, text.Substring(statement.Start, statement.Text.Length)));
    }

    [Theory]
    [InlineData("SELECT *\nFROM a\nWHERE b == 1;", "line 3, column 9: expected a value, and found '='.", "=", 24)]
    [InlineData("SELEC a;", "line 1:1: mismatched input 'SELEC'", "SELEC", 0)]
    [InlineData("SELECT colr FROM widgets;", "Column 'COLR' cannot be resolved. Did you mean COLOUR?", "colr", 7)]
    [InlineData("SELECT * FROM widgts_red;", "WIDGTS_RED does not exist.", "widgts_red", 14)]
    [InlineData("SELECT a", "line 1, column 9: expected FROM, and found the end.", "a", 7)]
    public void FindError_locates_the_text_that_the_server_message_refers_to(
        string statement, string message, string marked, int start)
    {
        var place = SqlScript.FindError(statement, message);
        Assert.Equal((start, marked), (place!.Start, statement.Substring(place.Start, place.Length)));
    }

    [Theory]
    [InlineData("line 3, column 9: expected a value, and found '='.", "Expected a value, and found '='.")]
    [InlineData("line 1:1: mismatched input 'SELEC'", "Mismatched input 'SELEC'")]
    [InlineData("WIDGTS does not exist.", "WIDGTS does not exist.")]
    public void WithoutPosition_removes_the_line_and_column_prefix(string message, string reported) =>
        Assert.Equal(reported, SqlScript.WithoutPosition(message));

    [Fact]
    public void FindError_returns_null_if_the_message_refers_to_no_part_of_the_statement() =>
        Assert.Null(SqlScript.FindError("SELECT a FROM b;", "The server has too many queries."));
}
