using Milena.Sql.Analysis;
using Milena.Sql.Parsing;
using Milena.Sql.Types;

namespace Milena.Sql.Tests.Execution;

public sealed class UnresolvedColumnTests
{
    private static readonly Scope Columns = new(
        [
            new("A", "ID", SqlType.Integer),
            new("A", "COLOUR", SqlType.String),
            new("B", "CITY", SqlType.String),
            new(null, "$G0", SqlType.String),
        ]);

    [Theory]
    [InlineData(null, "COLOR", " Did you mean COLOUR?")]
    [InlineData(null, "id", " Did you mean ID?")]
    [InlineData(null, "RED", "")]
    [InlineData(null, "X", "")]
    [InlineData(null, "COST", "")]
    [InlineData(null, "AG0", "")]
    [InlineData("B", "COLOR", "")]
    public void Only_a_similarly_named_column_of_the_same_source_is_suggested(string? source, string name, string hint)
    {
        var reference = new ColumnReference(source, name);
        Assert.Equal(
            $"Column '{reference}' cannot be resolved.{hint}",
            Assert.Throws<SqlException>(() => Columns.Find(reference)).Message);
    }
}
