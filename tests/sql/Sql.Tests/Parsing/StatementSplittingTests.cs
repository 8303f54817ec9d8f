using Milena.Sql.Parsing;

namespace Milena.Sql.Tests.Parsing;

public sealed class StatementSplittingTests
{
    private static readonly Dictionary<string, string> Variables = new()
    {
        ["colour"] = "RED",
        ["quoted"] = "'RED'",
        ["said"] = "it's",
        ["clause"] = "1 OR 1 = 1",
        ["count"] = "-12"
    };

    [Theory]
    [InlineData("SHOW TABLES; SHOW STREAMS", "SHOW TABLES;|SHOW STREAMS")]
    [InlineData(";; SHOW TABLES ;\n;", "SHOW TABLES ;")]
    [InlineData(
        "SELECT 'a;b', \"c;\", `d;` FROM x; -- one; two\n/* ; */ SHOW TABLES;",
        "SELECT 'a;b', \"c;\", `d;` FROM x;|-- one; two\n/* ; */ SHOW TABLES;")]
    [InlineData("SELECT 'it''s;' FROM x;", "SELECT 'it''s;' FROM x;")]
    [InlineData("SELECT 'no end; SHOW TABLES;", "SELECT 'no end; SHOW TABLES;")]
    [InlineData(" -- nothing but this;\n", "")]
    public void Statements_are_split_at_semicolons_outside_quotes_and_comments(string text, string statements) =>
        Assert.Equal(statements, string.Join('|', StatementTexts.Split(text)));

    [Theory]
    [InlineData("SELECT ${colour}, '${colour}', `${colour}` FROM x", "SELECT RED, 'RED', `RED` FROM x")]
    [InlineData("WHERE a = ${quoted} AND b = ${count}", "WHERE a = 'RED' AND b = -12")]
    [InlineData("WHERE a = '${said} ${clause}'", "WHERE a = 'it''s 1 OR 1 = 1'")]
    [InlineData("WHERE a = '${other}' -- ${other}", "WHERE a = '${other}' -- ${other}")]
    public void Variables_are_substituted(string text, string expected) =>
        Assert.Equal(expected, StatementTexts.Substitute(text, Variables));

    [Theory]
    [InlineData("WHERE a = ${other}", "There is no variable other. DEFINE other = '…' makes one.")]
    [InlineData(
        "WHERE a = ${clause}",
        "The variable clause cannot stand here, as its value is no name, number or text in quotes. Got: '1 OR 1 = 1'")]
    [InlineData(
        "WHERE a = ${said}",
        "The variable said cannot stand here, as its value is no name, number or text in quotes. Got: 'it's'")]
    public void Substitution_rejects_undefined_variables_and_SQL_fragments(string text, string message) =>
        Assert.Equal(message, Assert.Throws<SqlException>(() => StatementTexts.Substitute(text, Variables)).Message);
}
