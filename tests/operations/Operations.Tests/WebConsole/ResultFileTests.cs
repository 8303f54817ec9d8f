using System.Text;
using System.Text.Json;
using Milena.Client;
using Milena.Client.Sql;
using Milena.Operations.Sql;
using Milena.Platform;
using Milena.Support;
using Milena.WebConsole.Components.Pages.Sql;

namespace Milena.Operations.Tests.WebConsole;

[Collection(ConsoleFixture.Name)]
[Trait("Set", "Full")]
public sealed class ResultFileTests(ConsoleFixture console)
{
    [Theory]
    [InlineData("STRING", "=1+1", "\"'=1+1\"", "\"=1+1\"")]
    [InlineData("STRING", "007", "\"'007\"", "\"007\"")]
    [InlineData("STRING", "+4930", "\"'+4930\"", "\"+4930\"")]
    [InlineData("STRING", "ä,\"b\"\n", "\"ä,\"\"b\"\"\n\"", "\"ä,\\\"b\\\"\\n\"")]
    [InlineData("STRING", "", "\"\"", "\"\"")]
    [InlineData("STRING", null, "", "null")]
    [InlineData("DECIMAL(4, 2)", "-1.50", "-1.50", "-1.50")]
    [InlineData("DOUBLE", "-Infinity", "\"'-Infinity\"", "\"-Infinity\"")]
    public void Text_stays_text_and_numbers_stay_numbers(string type, string? value, string csv, string json)
    {
        Assert.Equal($"\ufeff\"A\",\"A\"\r\n{csv},1\r\n", Write(ResultFormat.Csv));
        Assert.Equal($"[\n{{\"A\":{json},\"A_2\":1}}\n]\n", Write(ResultFormat.Json));

        string Write(ResultFormat format)
        {
            using var bytes = new MemoryStream();
            var file = new ResultFile(bytes, format, [new("A", type), new("A", "INTEGER")]);
            file.TryAdd([value, "1"]);
            file.End(lacksRows: false);
            return Encoding.UTF8.GetString(bytes.ToArray());
        }
    }

    [Fact]
    public void A_file_stays_within_the_memory_budget()
    {
        var memory = new ServiceMemory(1_000);
        using (var bytes = new ReservedStream(memory.Open("The download")))
        {
            var file = new ResultFile(bytes, ResultFormat.Csv, [new("A", "STRING")]);
            Assert.Throws<MemoryLimitException>(() => file.TryAdd([new string('a', 1_000)]));
        }

        Assert.Equal(0, memory.ReservedBytes);
    }

    [Fact]
    public void A_file_reports_omitted_rows_and_truncated_values_and_stays_valid_JSON()
    {
        using var bytes = new MemoryStream();
        var file = new ResultFile(bytes, ResultFormat.Json, [new("A", "ARRAY<INTEGER>")]);
        Assert.True(file.TryAdd([new string('[', ResultFile.MaxBytes)], maxLength: 10));
        Assert.False(file.TryAdd(["[]"]));
        file.End(lacksRows: false);
        Assert.Equal(
            (true, true, 1), (file.LacksRows, file.HasCutValues, JsonElement.Parse(bytes.ToArray()).GetArrayLength()));
    }

    [Fact]
    public async Task A_pull_query_is_exported_whole_and_a_push_query_with_its_newest_rows()
    {
        using var sql = new SqlClient(console.Sql.AbsoluteUri);
        await sql.ExecuteAsync(
            "CREATE STREAM saved (n INT, tags ARRAY<STRING>) WITH (KAFKA_TOPIC='saved', VALUE_FORMAT='JSON', PARTITIONS=1);");
        for (var number = 0; number < 1200; number++)
        {
            await console.Client.PostAsync("saved", "k", $$"""{"n":{{number}},"tags":["a, b"]}""");
        }

        await console.Client.Producer.FlushAsync();
        Assert.Equal((false, 1200, """{"N":0,"TAGS":["a, b"]}"""), await ExportAsync("SELECT * FROM saved;"));
        Assert.Equal((true, 1000, """{"N":200}"""), await ExportAsync("SELECT n FROM saved EMIT CHANGES LIMIT 1200;"));

        async Task<(bool, int, string)> ExportAsync(string statement)
        {
            var run = new StatementRun(sql.With("auto.offset.reset", "earliest"), statement);
            Assert.True(await run.RunAsync(Wait.Token()));
            using var bytes = new MemoryStream();
            var file = await run.ExportAsync(bytes, ResultFormat.Json, Wait.Token());
            var rows = JsonElement.Parse(bytes.ToArray());
            return (file.LacksRows, rows.GetArrayLength(), rows[0].GetRawText());
        }
    }
}
