using System.Text;
using Milena.Connect.Api;

namespace Milena.Connectors.Tests.Files;

public class CsvFileTests
{
    static CsvFileTests() => Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);

    [Fact]
    public async Task A_file_is_read_with_inferred_types_and_moved_to_the_finished_folder()
    {
        await using var source =
            await FolderSource.OfCsv(("value.converter", "io.confluent.connect.avro.AvroConverter")).StartAsync();
        source.Write(
            "people.csv",
            "id,name,height,member,born,seen\n1,Åse,1.75,true,1990-02-28,2025-12-01T10:00:00+01:00\n2,\"Bo, Jr.\",1.8,false,,\n");

        var records = await source.ReadAsync(2);

        Assert.Equal(
            [
                "id=1 name=Åse height=1.75 member=True born=1990-02-28 seen=2025-12-01T09:00:00Z",
                "id=2 name=Bo, Jr. height=1.8 member=False",
            ],
            Rows.Of(records));
        Assert.Equal(
            "id:int64 name:string height:float64 member:boolean born:date seen:timestamp", Rows.TypesOf(records[0]));
        Assert.Equal("shop", records[0].Topic);
        Assert.Equal("people.csv", records[0].Headers.Single(header => header.Name == "file.name").Value);
        Assert.Equal(["people.csv"], source.Files("finished"));
        Assert.Empty(source.Files());
        Assert.Contains("finished", source.Reported["finished.path"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Dates_are_ISO_strings_when_the_converter_has_no_schema()
    {
        await using var source = await FolderSource.OfCsv(("timestamp.field", "seen")).StartAsync();
        source.Write("a.csv", "id;day;seen\n1;31.12.2025;31.12.2025 14:05\n2;;1.1.2026 0:00\n");

        var records = await source.ReadAsync(2);

        Assert.Equal(
            ["id=1 day=2025-12-31 seen=2025-12-31T14:05:00Z", "id=2 seen=2026-01-01T00:00:00Z"], Rows.Of(records));
        Assert.Equal("id:int64 day:string seen:string", Rows.TypesOf(records[0]));
        Assert.Equal(new DateTimeOffset(2025, 12, 31, 14, 5, 0, TimeSpan.Zero), records[0].Timestamp);
    }

    [Theory]
    [InlineData("n;price\n974 760 673;12,50\n912 345 678;3,00\n", "n=974 760 673 price=12.5", "n:string price:float64")]
    [InlineData(
        "n,price\n974\u00A0760\u00A0673,12.5\n5,3\n", "n=974\u00A0760\u00A0673 price=12.5", "n:string price:float64")]
    [InlineData("n;price\n974 760 673;12,50\n1 000,5;3,00\n", "n=974760673 price=12.5", "n:float64 price:float64")]
    [InlineData("n;price\n974.760.673;12,50\n5;3,00\n", "n=974760673 price=12.5", "n:int64 price:float64")]
    [InlineData("n;price\n974.760.673;12.50\n5;3.00\n", "n=974760673 price=12.5", "n:int64 price:float64")]
    [InlineData("n,price\n\"1,234\",1e+3\n5,3.5\n", "n=1234 price=1000", "n:int64 price:float64")]
    public async Task Integers_with_digit_grouping_are_not_inferred_as_floats(
        string text, string firstRow, string types)
    {
        await using var source = await FolderSource.OfCsv().StartAsync();
        source.Write("a.csv", text);

        var first = (await source.ReadAsync(2))[0];

        Assert.Equal((firstRow, types), (Rows.Of(first.Value), Rows.TypesOf(first)));
        Assert.Equal(types.Contains("string", StringComparison.Ordinal), source.Reported.ContainsKey("a.csv"));
    }

    [Theory]
    [InlineData("INT64")]
    [InlineData("FLOAT64")]
    public async Task A_numeric_schema_type_accepts_digit_grouping(string type)
    {
        var schema = $$"""{"name": "Row", "type": "STRUCT", "fieldSchemas": {"n": {"type": "{{type}}"}, "m": {"type": "{{type}}"} } }""";
        await using var source = await FolderSource.OfCsv(("value.schema", schema)).StartAsync();
        source.Write("a.csv", "n;m\n974 760 673;1.234.567\n");

        Assert.Equal(["n=974760673 m=1234567"], Rows.Of(await source.ReadAsync(1)));
    }

    /// <remarks>Each case imitates the exports of the program or organization in its first argument.</remarks>
    [Theory]
    [InlineData(
        "a German bank",
        "windows-1252",
        "\"Kontoauszug\";\"Girokonto\"\r\n\"Kontostand vom 20.12.2025:\";\"1.234,56 EUR\"\r\n\r\n\"Buchungstag\";\"Empfänger\";\"Verwendungszweck\";\"Betrag\";\"Währung\"\r\n\"19.12.25\";\"Müller GmbH\";\"Miete\";\"-1.850,00\";\"EUR\"\r\n\"18.12.25\";\"Bäcker\";\"\";\"-4,20\";\"EUR\"\r\n",
        "Buchungstag=2025-12-19 Empfänger=Müller GmbH Verwendungszweck=Miete Betrag=-1850 Währung=EUR")]
    [InlineData(
        "a spreadsheet's Unicode text",
        "utf-16",
        "Nr\tStück\tPreis\r\n1\t3\t2,50\r\n2\t10\t11,00\r\n",
        "Nr=1 Stück=3 Preis=2.5")]
    [InlineData("a spreadsheet with a hint", "utf-8", "sep=;\r\na;b\r\n1;x,y\r\n2;z\r\n", "a=1 b=x,y")]
    [InlineData(
        "a statistics office",
        "utf-8",
        "Population by region;;;\n;;;\nRegion;2023;2024;2025\nOslo;709037;717710;724290\nBergen;291940;294029;296000\n;;;\nSource: national statistics;;;\n",
        "Region=Oslo 2023=709037 2024=717710 2025=724290")]
    [InlineData(
        "a bank with a long letterhead",
        "windows-1252",
        "Umsätze;Stand: 20.12.2025\n\nIBAN;DE12\nName;Giro\nBank;X\nZeitraum;01.12.2025 - 20.12.2025\nSaldo;1.234,56;EUR\n\nDiese Datei enthält alle Umsätze, auch die von heute.\n\nBuchung;Empfänger;Zweck;Saldo;Währung;Betrag;Währung\n19.12.2025;REWE;Lastschrift;1.234,56;EUR;-23,40;EUR\n",
        "Buchung=2025-12-19 Empfänger=REWE Zweck=Lastschrift Saldo=1234.56 Währung=EUR Betrag=-23.4 Währung_2=EUR")]
    [InlineData(
        "a European office",
        "utf-8",
        "geo\\time\t2022 \t2023 \nAT\t3.0 \t: \nBE\t1.5 \t2.75 \n",
        "geo\\time=AT 2022=3")]
    [InlineData(
        "a French administration",
        "windows-1252",
        "commune;prénom;montant\r\nOrléans;Hélène;1 234,50\r\nNîmes;Zoé;12,00\r\n",
        "commune=Orléans prénom=Hélène montant=1234.5")]
    [InlineData(
        "a Russian program", "windows-1251", "имя;город\r\nИван;Москва\r\nОльга;Казань\r\n", "имя=Иван город=Москва")]
    [InlineData("a Japanese program", "shift_jis", "名前,都市\r\n田中,東京\r\n鈴木,大阪\r\n", "名前=田中 都市=東京")]
    [InlineData(
        "an American program",
        "utf-8",
        "\"Order\",\"Date\",\"Total\"\n\"1\",\"12/31/2025\",\"1,234.50\"\n\"2\",\"1/2/2026\",\"5.00\"\n",
        "Order=1 Date=2025-12-31 Total=1234.5")]
    [InlineData(
        "a program for statistics",
        "utf-8",
        "\"height\",\"weight\"\n\"1\",1.75,70.2\n\"2\",1.8,81.1\n",
        "column01=1 height=1.75 weight=70.2")]
    [InlineData(
        "a table of data frames",
        "utf-8",
        ",x,y\n0,0.30000000000000004,a\n1,1e-05,b\n",
        "column01=0 x=0.30000000000000004 y=a")]
    [InlineData("a database", "utf-8", "id|text\n1|\"say \\\"hi|you\\\" now\"\n2|b\n", "id=1 text=say \"hi|you\" now")]
    [InlineData(
        "line breaks in cells and names", "utf-8", "id,\"full\nname\"\n1,\"Åse\nBerg\"\n", "id=1 full name=Åse\nBerg")]
    [InlineData(
        "codes that look like numbers",
        "utf-8",
        "zip,phone,card\n01234,+47123,4111111111111111222333\n",
        "zip=01234 phone=+47123 card=4111111111111111222333")]
    [InlineData(
        "a database with marks for null", "utf-8", "id,amount,country\n1,NULL,NA\n2,2.5,NO\n", "id=1 country=NA")]
    [InlineData("files strung together", "utf-8", "id,name\n1,a\nid,name\n2,b\n", "id=1 name=a")]
    [InlineData(
        "columns without names, without content, and with the same names",
        "utf-8",
        "id,,name,name,\n1,x,a,b,\n2\n",
        "id=1 column02=x name=a name_2=b")]
    [InlineData(
        "a file without names",
        "utf-8",
        "1,Oslo,2025-01-01\n2,Lima,2025-01-02\n",
        "column01=1 column02=Oslo column03=2025-01-01")]
    [InlineData("an old Macintosh", "utf-8", "a,b\r1,2\r", "a=1 b=2")]
    public async Task Files_of_many_programs_are_understood_without_settings(
        string whose, string charset, string text, string firstRow)
    {
        await using var source = await FolderSource.OfCsv().StartAsync();
        source.Write("table.csv", text, Encoding.GetEncoding(charset));

        var records = new List<SourceRecord>();
        while (source.Files().Count > 0)
        {
            records.AddRange(await source.PollAsync());
        }

        Assert.True(records.Count > 0, $"{whose}: nothing was read. {string.Join(' ', source.Reported.Values)}");
        Assert.Equal(firstRow, Rows.Of(records[0].Value));
        Assert.DoesNotContain(records, record => Rows.Of(record.Value).Contains("Source", StringComparison.Ordinal));
    }
}
