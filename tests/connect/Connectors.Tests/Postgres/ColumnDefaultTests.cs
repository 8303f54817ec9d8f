using Milena.Connectors.Postgres;

namespace Milena.Connectors.Tests.Postgres;

public sealed class ColumnDefaultTests
{
    [Theory]
    [InlineData(3, "x  ")]
    [InlineData(-5, "x")]
    public void A_bpchar_default_is_padded_only_if_the_column_has_a_length(int length, string expected) =>
        Assert.Equal(expected, ColumnDefault.Read("'x'::bpchar", "bpchar", length));
}
