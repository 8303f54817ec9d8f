using System.Text;
using System.Text.Json.Nodes;
using Milena.Support;

namespace Milena.Operations.Tests.Releases.Features;

/// <summary>
/// A stopped source in the middle of a CSV file. The rest must be read as the release has read the whole file into a
/// second topic, although releases guess its layout in different ways.
/// </summary>
internal sealed class HalfReadCsvFile(Fixture fixture) : ConnectorFeature(fixture, Half)
{
    private const string Half = "csv-half";
    private const string Whole = "csv-whole";
    private const int RowCount = 6;
    private const int RowsBeforeStop = 3;

    private const string Content = """
        Umsätze der Filialen

        Nummer;Käufer;Straße;Betrag;Datum;Steuernummer;Artikel
        1;Müller;Königsallee;1.234,50;24.12.2024;974 760 673;2310009E13
        2;Schäfer;Große Bleichen;7,25;27.12.2024;974 760 674;2310010E13
        3;Krüger;Münchner Straße;0,99;28.12.2024;974 760 675;2310011E13
        4a;Schröder;Schloßstraße;12,00;29.12.2024;974 760 676;2310012E13
        5;Köhler;Mühlenweg;2.000,10;30.12.2024;974 760 677;2310013E13
        6;Jäger;Gärtnerplatz;-3,40;31.12.2024;974 760 678;2310014E13

        """;

    private string Folder => Fixture.PathOf("files/csv");

    public override async Task CreateAsync()
    {
        Directory.CreateDirectory(Folder);
        await File.WriteAllTextAsync($"{Folder}/sales.csv", Content, Encoding.Latin1);
        await Node.CreateTopicAsync(Whole);
        await Node.CreateTopicAsync(Half);
        await ConfigureAsync(Whole, CreateSettings(Whole));
        await Node.ReadValuesAsync(Whole, RowCount);
        await CallAsync(HttpMethod.Delete, Whole);

        // The task fails at the row whose number is no integer.
        var failing = CreateSettings(Half);
        failing["transforms"] = "key,cast";
        failing["transforms.key.type"] = "org.apache.kafka.connect.transforms.ValueToKey";
        failing["transforms.key.fields"] = "Nummer";
        failing["transforms.cast.type"] = "org.apache.kafka.connect.transforms.Cast$Key";
        failing["transforms.cast.spec"] = "Nummer:int32";
        await ConfigureAsync(Half, failing);
        await WhenOffsetIsAsync(Half, "offset", RowsBeforeStop);

        await CallAsync(HttpMethod.Put, $"{Half}/stop");
        await Wait.UntilAsync(
            () => CallAsync(HttpMethod.Get, $"{Half}/status"), status => status["tasks"]!.AsArray().Count == 0);
        await ConfigureAsync(Half, CreateSettings(Half));
    }

    public override async Task WorkAsync(int round)
    {
        if (round == 0)
        {
            Assert.Equal(RowsBeforeStop, (await Node.ReadAsync(Half)).Count);
            return;
        }

        // The row of a further file comes after any repeat.
        await File.WriteAllTextAsync($"{Folder}/sales{round}.part", $"name,round\nlater,{round}\n");
        File.Move($"{Folder}/sales{round}.part", $"{Folder}/sales{round}.csv");
        await CallAsync(HttpMethod.Put, $"{Half}/resume");
        var values = await Node.ReadValuesAsync(Half, RowCount + round);
        var whole = await Node.ReadValuesAsync(Whole, RowCount);
        Assert.Equal(whole.Take(RowsBeforeStop), values.Take(RowsBeforeStop));
        Assert.Equal(
            whole.Select(WithCodesAsText).Skip(RowsBeforeStop),
            values.Take(RowCount).Skip(RowsBeforeStop).Select(value => JsonNode.Parse(value)!.ToJsonString()));
        Assert.Equal(
            Enumerable.Range(1, round).Select(later => $$"""{"name":"later","round":{{later}}}"""),
            values.Skip(RowCount));
    }

    public override async Task DescribeAsync(Facts facts)
    {
        await base.DescribeAsync(facts);
        facts[$"{Whole}: values"] = [.. await Node.ReadValuesAsync(Whole, RowCount)];
    }

    /// <summary>Releases up to 0.3.0 took these codes for numbers. The unread rows get today's types.</summary>
    private static string WithCodesAsText(string value, int index)
    {
        var row = JsonNode.Parse(value)!;
        row["Steuernummer"] = $"974 760 {673 + index}";
        row["Artikel"] = $"{2310009 + index}E13";
        return row.ToJsonString();
    }

    private JsonObject CreateSettings(string topic) => new()
    {
        ["connector.class"] = "SpoolDirCsvSourceConnector",
        ["input.path"] = Folder,
        ["topic"] = topic,
        ["cleanup.policy"] = "NONE",
        ["file.minimum.age.ms"] = "0",
        ["batch.size"] = "1",
        ["value.converter"] = "org.apache.kafka.connect.json.JsonConverter",
        ["value.converter.schemas.enable"] = "false",
    };
}
