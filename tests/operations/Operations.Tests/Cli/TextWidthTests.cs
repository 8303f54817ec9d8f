using Milena.Cli.Tables;

namespace Milena.Operations.Tests.Cli;

public sealed class TextWidthTests
{
    [Theory]
    [InlineData("[red]a b[/]", 4, "[red|]a b|[/]")]
    [InlineData("a日本語", 4, "a日|本語")]
    [InlineData("e\u0301e\u0301e\u0301", 2, "e\u0301e\u0301|e\u0301")]
    [InlineData("日本", 1, "日|本")]
    [InlineData("ab", -2, "a|b")]
    [InlineData("", -2, "")]
    public void Wrapping_keeps_all_text_and_splits_no_character(string text, int width, string expected) =>
        Assert.Equal(expected, string.Join('|', TextWidth.Wrap(text, width)));
}
