using Milena.WebConsole.Components.Pages.Schemas;

namespace Milena.Operations.Tests.WebConsole;

public sealed class SchemaSyntaxTests
{
    [Theory]
    [InlineData("AVRO", """{"a\":": ["1", -2.5e3, null]}""", "name string literal literal")]
    [InlineData("JSON", "{\"open\\\n 1", "string literal")]
    [InlineData(
        "PROTOBUF",
        "/* a\n enum */ repeated int32 message = 1 [a = \"//\"]; // b",
        "comment comment keyword name literal string comment")]
    public void Tokenizing_classifies_tokens_and_preserves_the_text(string type, string text, string kinds)
    {
        var lines = SchemaSyntax.LinesOf(type, text);
        Assert.Equal(text.Split('\n'), lines.Select(line => string.Concat(line.Select(token => token.Text))));
        Assert.Equal(kinds.Split(' '), lines.SelectMany(line => line).Select(token => token.Kind).OfType<string>());
    }
}
