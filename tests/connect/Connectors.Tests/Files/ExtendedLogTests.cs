using Milena.Connectors.Files;

namespace Milena.Connectors.Tests.Files;

public class ExtendedLogTests
{
    [Fact]
    public async Task Entries_have_the_fields_and_types_of_the_Java_connector()
    {
        await using var source = await FolderSource.Of<SpoolDirElfSourceConnector>().StartAsync();
        source.Write("a.log", """"
            #Version: 1.0
            #Fields: date time time-taken sc-status cs-uri-port cs(User-Agent) cs-uri-stem cs-username
            2019-10-23 21:00:01.5	 0.25 200 443 "a ""b"" c" /it's -

            2019-10-23 - - - - ""
            """");

        var records = await source.ReadAsync(2);

        Assert.Equal(
            "date:date time:time time_taken:float64 sc_status:int64 cs_uri_port:int32 cs_user_agent:string cs_uri_stem:string cs_username:string "
            + "datetime:timestamp",
            Rows.TypesOf(records[0]));
        Assert.Equal(
            [
                "date=2019-10-23 time=21:00 time_taken=0.25 sc_status=200 cs_uri_port=443 cs_user_agent=a \"b\" c cs_uri_stem=/it's "
                + "datetime=2019-10-23T21:00:01.5Z",
                "date=2019-10-23 cs_user_agent=",
            ],
            Rows.Of(records));
        Assert.Equal("cs(User-Agent)", records[0].ValueSchema!.FieldOf("cs_user_agent")!.Schema.Parameters["logField"]);
    }

    [Fact]
    public async Task Apostrophes_in_two_fields_are_not_treated_as_quotes()
    {
        await using var source = await FolderSource.Of<SpoolDirElfSourceConnector>().StartAsync();
        source.Write("a.log", "#Fields: query user agent ip\n'tis ann dogs' 10.0.0.1\n'a b' ann curl 10.0.0.2\n");

        Assert.Equal(
            ["query='tis user=ann agent=dogs' ip=10.0.0.1", "query='a b' user=ann agent=curl ip=10.0.0.2"],
            Rows.Of(await source.ReadAsync(2)));
    }

    [Fact]
    public async Task A_later_Fields_directive_still_applies_after_a_restart()
    {
        await using var source = await FolderSource.Of<SpoolDirElfSourceConnector>(("batch.size", "1")).StartAsync();
        source.Write("a.log", "#Fields: a b\r\n1 2\r\n#Fields: b a\r\n3 4\r\n5 6\r\n7 8\r\n");
        var records = new List<Connect.Api.SourceRecord>();
        while (records.Count < 2)
        {
            records.AddRange(await source.PollAsync());
        }

        await source.RestartAsync();
        records.AddRange(await source.ReadAsync(4 - records.Count));

        Assert.Equal(["a=1 b=2", "b=3 a=4", "b=5 a=6", "b=7 a=8"], Rows.Of(records));
    }

    [Theory]
    [InlineData("200 a b", "more values than the 2")]
    [InlineData("OK a", "the field 'sc-status' has 'OK'")]
    [InlineData("200 \"a", "a quote is opened")]
    public async Task A_bad_entry_rejects_its_file_unless_errors_are_tolerated(string entry, string reason)
    {
        var text = $"#Fields: sc-status x\n1 a\n2 b\n{entry}\n3 c\n";
        await using var strict = await FolderSource.Of<SpoolDirElfSourceConnector>(("batch.size", "1")).StartAsync();
        await using var tolerant =
            await FolderSource.Of<SpoolDirElfSourceConnector>(("errors.tolerance", "all")).StartAsync();
        strict.Write("a.log", text);
        strict.Write("b.log", "#Fields: x\ngood\n");
        tolerant.Write("a.log", text);

        Assert.Equal(["x=good"], Rows.Of(await strict.ReadAsync(1)));
        Assert.Equal(["a.log"], strict.Files("error"));
        Assert.Matches($"a.log, line 4: .*{reason}", strict.Reported["a.log"]);
        Assert.Equal(["sc_status=1 x=a", "sc_status=2 x=b", "sc_status=3 x=c"], Rows.Of(await tolerant.ReadAsync(3)));
    }
}
