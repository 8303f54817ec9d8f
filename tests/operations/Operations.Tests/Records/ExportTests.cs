using Milena.Operations.Records;

namespace Milena.Operations.Tests.Records;

public sealed class ExportTests
{
    [Theory]
    [InlineData("=1+1", "\"'=1+1\"")]
    [InlineData("+41 44 123", "\"'+41 44 123\"")]
    [InlineData("@SUM(A1)", "\"'@SUM(A1)\"")]
    [InlineData("  =1", "\"  '=1\"")]
    [InlineData("a;=1+1", "\"a;'=1+1\"")]
    [InlineData("a\n\"=1\"", "\"a\n\"\"'=1\"\"\"")]
    [InlineData("\uff1d1", "\"'\uff1d1\"")]
    [InlineData("-12.5", "-12.5")]
    [InlineData("-12.5+A1", "\"'-12.5+A1\"")]
    [InlineData("a=1", "\"a=1\"")]
    [InlineData("say \"hi\", then", "\"say \"\"hi\"\", then\"")]
    [InlineData(null, "")]
    public void No_cell_becomes_a_formula(string? text, string cell)
    {
        var value = text is null ? null : new ShownPart(PartFormat.Text, text, text.Length);
        var record = new ShownRecord("orders", 1, 2, DateTimeOffset.UnixEpoch, null, value, [], 10);

        Assert.Equal(
            ["partition,offset,time,key,value,headers", $"1,2,1970-01-01T00:00:00.000Z,,{cell},"],
            RecordExport.CsvLines([record]));
    }

    [Fact]
    public void A_CSV_line_has_quotes_only_where_it_needs_them()
    {
        var csv = new CsvFormatter();

        Assert.Equal(
            "'=1+1,\"'@SUM(1,2)\",-5,-1.5E+20,a=1,\"a\nb\",",
            csv.FormatLine(["=1+1", "@SUM(1,2)", "-5", "-1.5E+20", "a=1", "a\nb", ""]));
        Assert.Equal("", new CsvFormatter().FormatLine([""]));
        Assert.Equal("", new CsvFormatter().FormatLine([]));
    }

    [Fact]
    public void A_record_is_one_line_of_JSON_in_which_objects_stay_objects()
    {
        var record = new ShownRecord(
            "orders", 1, 2, new DateTimeOffset(2026, 5, 1, 12, 0, 0, TimeSpan.Zero), null,
            new ShownPart(PartFormat.Json, "{\n \"a\": \"ö\\n\" }", 10), [new ShownHeader("h", null)], 10);
        Assert.Equal(
            """{"topic":"orders","partition":1,"offset":2,"time":"2026-05-01T12:00:00.000Z","key":null,"value":{"a":"ö\n"},"headers":[{"name":"h","value":null}]}""",
            RecordExport.JsonLine(record));
    }
}
