using Microsoft.Extensions.Time.Testing;
using Milena.Connect.Api;

namespace Milena.Connectors.Tests.Files;

public class BadFileTests
{
    private const string BadRow = "id,name\n1,a\n2,b,c\n3,d\n";

    [Fact]
    public async Task A_file_with_a_bad_row_produces_no_records_and_the_next_file_is_read()
    {
        await using var source = await FolderSource.OfCsv().StartAsync();
        source.Write("bad.csv", BadRow);
        source.Write("good.csv", "id,name\n4,e\n");

        Assert.Equal(["id=4 name=e"], Rows.Of(await source.ReadAsync(1)));

        Assert.Equal(["bad.csv"], source.Files("error"));
        Assert.StartsWith(
            "bad.csv, line 3: the row has 3 cells, and the table has 2 columns.",
            source.Reported["bad.csv"],
            StringComparison.Ordinal);
        source.Write("bad.csv", BadRow.Replace("b,c", "\"b,c\"", StringComparison.Ordinal));
        Assert.Equal(["id=1 name=a", "id=2 name=b,c", "id=3 name=d"], Rows.Of(await source.ReadAsync(3)));
    }

    [Fact]
    public async Task With_error_tolerance_bad_rows_are_skipped_and_reported()
    {
        await using var source = await FolderSource.OfCsv(("errors.tolerance", "all")).StartAsync();
        source.Write("bad.csv", BadRow);

        Assert.Equal(["id=1 name=a", "id=3 name=d"], Rows.Of(await source.ReadAsync(2)));

        Assert.Equal(["bad.csv"], source.Files("finished"));
        Assert.StartsWith(
            "1 bad record is left out. The first: bad.csv, line 3: ",
            source.Reported["bad.csv"],
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_unclosed_quote_drops_only_its_own_row()
    {
        await using var source = await FolderSource.OfCsv(("errors.tolerance", "all")).StartAsync();
        source.Write("quote.csv", "id,name\n1,\"a\n2,b\n3,\"c\"\n");

        Assert.Equal(["id=2 name=b", "id=3 name=c"], Rows.Of(await source.ReadAsync(2)));
        Assert.Contains(
            "line 2: a quote is opened and not closed", source.Reported["quote.csv"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task With_halt_on_error_a_bad_file_fails_the_task()
    {
        await using var source = await FolderSource.OfCsv(("halt.on.error", "true")).StartAsync();
        source.Write("bad.csv", BadRow);

        var failure = await Assert.ThrowsAsync<ConnectException>(source.PollAsync);

        Assert.Contains("bad.csv, line 3", failure.Message, StringComparison.Ordinal);
        Assert.Equal(["bad.csv"], source.Files("error"));
    }

    [Fact]
    public async Task A_recently_modified_invalid_file_is_retried_instead_of_rejected()
    {
        await using var source = FolderSource.OfCsv(("file.minimum.age.ms", "1"));
        source.Time = new FakeTimeProvider();
        await source.StartAsync();
        var path = source.Write("bad.csv", "id,name\n1,\"a");
        File.SetLastWriteTimeUtc(path, source.Time.GetUtcNow().UtcDateTime.AddSeconds(-1));
        Assert.Empty(await source.ReadAsync(0));
        Assert.Equal(["bad.csv"], source.Files());

        source.Write("bad.csv", "id,name\n1,\"a\"\n");
        Assert.Equal(["id=1 name=a"], Rows.Of(await source.ReadAsync(1)));
    }

    [Theory]
    [InlineData("PK\u0003\u0004rest", "workbook")]
    [InlineData("%PDF-1.7", "PDF")]
    public async Task A_binary_file_is_rejected_and_its_format_is_reported(string text, string word)
    {
        await using var source = await FolderSource.OfCsv().StartAsync();
        source.Write("table.csv", text);

        Assert.Empty(await source.ReadAsync(0));

        Assert.Contains(word, source.Reported["table.csv"], StringComparison.Ordinal);
        Assert.Equal(["table.csv"], source.Files("error"));
    }
}
