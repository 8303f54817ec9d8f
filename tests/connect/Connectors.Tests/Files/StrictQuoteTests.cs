namespace Milena.Connectors.Tests.Files;

public class StrictQuoteTests
{
    [Theory]
    [InlineData("x\"1\"y,junk \"b, c\" junk", "id=1 name=b, c")]
    [InlineData("\"1\",plain", "id=1 name=")]
    [InlineData("\"1\",\"a\"-\"b\"", "id=1 name=ab")]
    [InlineData("\"1\",\"a \"\"b\"\"\"\r\n", "id=1 name=a \"b\"")]
    [InlineData("\"1\",=\"a\\\"b\nc\";\n", "id=1 name=a\"b\nc")]
    public async Task Text_outside_quotes_is_ignored(string row, string expected)
    {
        await using var source = await FolderSource.OfCsv(
            ("csv.strict.quotes", "true"), ("csv.first.row.as.header", "true"), ("csv.escape.char", "92")).StartAsync();
        source.Write("a.csv", $"\"id\",\"name\"\n\"0\",\"z\"\n{row}");

        Assert.Equal(["id=0 name=z", expected], Rows.Of(await source.ReadAsync(2)));
    }
}
