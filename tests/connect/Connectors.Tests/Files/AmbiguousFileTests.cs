using Milena.Connect.Api;
using Milena.Connectors.Files;

namespace Milena.Connectors.Tests.Files;

/// <summary>
/// For an ambiguous file, the connector picks the most likely interpretation and reports it in a status notice. It
/// rejects a file if data would be lost or end up in the wrong column.
/// </summary>
/// <remarks>
/// In the test data, '|' separates the expected records, and '*' separates the fragments that the notice must contain.
/// No records means that the file must be rejected. An empty notice means that there must be no notice.
/// </remarks>
public class AmbiguousFileTests
{
    // These fragments are inserted between the quotes of a field's "type" member.
    private const string Date = "INT32\", \"name\": \"org.apache.kafka.connect.data.Date";
    private const string Decimal =
        "BYTES\", \"parameters\": {\"scale\": \"3\"}, \"name\": \"org.apache.kafka.connect.data.Decimal";

    [Theory]
    [InlineData(
        "id;n\n1;1,250\n2;2,500\n", "FLOAT64", "n=1.25|n=2.5", "'1,250' in line 2*as decimals: csv.decimal.char")]
    [InlineData("id;n\n1;1,250\n", Decimal, "n=1.250", "as decimals: csv.decimal.char")]
    [InlineData("id;n\n1;1.250\n", "FLOAT64", "n=1.25", "as decimals: csv.decimal.char")]
    [InlineData("id;n\n1;1.250\n", "INT64", "n=1250", "as thousands: csv.decimal.char")]
    [InlineData("Artikel,n\nTee,\"1,799\"\n", "FLOAT64", "n=1799", "as thousands: csv.decimal.char")]
    [InlineData("Artikel,n\nTee,\"1,799\"\n", null, "Artikel=Tee n=1799", "as thousands: csv.decimal.char")]
    [InlineData("id;n\n1;1,250\n2;0,500\n", "FLOAT64", "n=1.25|n=0.5", "")]
    [InlineData("id;n\n1.5;1,250\n2.5;2,5\n", Decimal, "n=1.250|n=2.500", "")]
    public Task The_decimal_separator_is_inferred_from_the_whole_file(
        string text, string? type, string records, string notice) =>
        CheckAsync(FolderSource.OfCsv(type is null ? [] : [SchemaOf(("n", type))]), text, records, notice);

    [Fact]
    public Task An_invalid_cell_does_not_prevent_detecting_its_columns_format() => CheckAsync(
        FolderSource.OfCsv(SchemaOf(("n", "FLOAT64"), ("day", Date)), ("errors.tolerance", "all")),
        "n\tday\n1,250\t03/04/2025\n-\t?\n2,5\t13/04/2025\n",
        "n=1.25 day=2025-04-03|n=2.5 day=2025-04-13",
        "1 bad record");

    [Theory]
    [InlineData(
        "id,item,price\n1,Tea,3,50\n2,Cake,4,20\n",
        "",
        "line 2: the row has 4 cells*'50' would be in column 4. Put quotes")]
    [InlineData("id,net,tax\n1,3,50,0,70\n2,4,20,0,84\n", "", "line 2: the row has 5 cells")]
    [InlineData("net,tax\n3,50,0,70\n4,20,0,84\n", "", "line 2: the row has 4 cells")]
    [InlineData("x\ty\na\t1\t2\nb\t3\t4\n", "column01=a x=1 y=2|column01=b x=3 y=4", "more cells than the header")]
    [InlineData("id,n,note\n1,3,a\n2,4,20,\n", "id=1 n=3 note=a|id=2 n=4 note=20", "Line 3 has more cells")]
    [InlineData("price\n3,50\n4,20\n", "price=3.5|price=4.2", "one column*csv.separator.char")]
    [InlineData(
        "id,tags\n1,a;b;c;d\n2,e;f;g;h\n3,i;j;k;l\n", "id=1 tags=a;b;c;d|id=2 tags=e;f;g;h|id=3 tags=i;j;k;l", "")]
    public Task Cells_are_not_shifted_silently(string text, string records, string notice) =>
        CheckAsync(FolderSource.OfCsv(("errors.tolerance", "all")), text, records, notice);

    [Theory]
    [InlineData("id,name,amount\n1,Anna,5\n2,name,6\n", "id=1 name=Anna amount=5|id=2 name=name amount=6", "")]
    [InlineData("nr,who,sum\n1,Anna,5\n2,who,6\n", "nr=1 who=Anna sum=5|nr=2 who=who sum=6", "")]
    [InlineData("product,2025-01-01,2025-02-01\nTea,5,7\n", "product=Tea 2025-01-01=5 2025-02-01=7", "")]
    [InlineData(
        "product,36,38,40\nShirt,5,0,7\n",
        "product=Shirt 36=5 38=0 40=7",
        "taken for the names*csv.first.row.as.header")]
    [InlineData("name,city\nAnna,Oslo\n", "name=Anna city=Oslo", "")]
    [InlineData("Anna,Oslo,\nBen,Rome,5\n", "Anna=Ben Oslo=Rome column03=5", "csv.first.row.as.header")]
    [InlineData("1,Oslo\n2,Lima\n", "column01=1 column02=Oslo|column01=2 column02=Lima", "")]
    [InlineData("Exported,2025-12-01\nid,a,b\n1,2,3\n", "id=1 a=2 b=3", "'Exported,2025-12-01'*csv.skip.lines=1")]
    public Task Header_detection_considers_all_cells_of_the_row(string text, string records, string notice) =>
        CheckAsync(FolderSource.OfCsv(), text, records, notice);

    [Theory]
    [InlineData("id,Unit Price\n1,2.5\n", "id=1 unit_price=2.5", "")]
    [InlineData("unitPrice,Nr\n2.5,1\n", "unit_price=2.5", "No column is named 'id'*'Nr' is not read")]
    [InlineData("id,Preis\n1,2.5\n", "id=1", "No column is named 'unit_price'*'Preis' is not read*value.schema")]
    [InlineData("Nr,Preis\n1,2.5\n", "id=1 unit_price=2.5", "'Nr', 'Preis' are taken in the order")]
    [InlineData("id\n1\n", "id=1", "")]
    public Task Schema_fields_are_matched_to_columns_by_name_or_position(string text, string records, string notice) =>
        CheckAsync(FolderSource.OfCsv(SchemaOf(("id", "INT64"), ("unit_price", "FLOAT64"))), text, records, notice);

    [Theory]
    [InlineData("id,qty\n1,5\n2,-\n", "id=1 qty=5|id=2 qty=-", "'qty'*'-' in line 3")]
    [InlineData("id,qty\n1,#DIV/0!\n2,5\n", "id=1 qty=#DIV/0!|id=2 qty=5", "'qty'*'#DIV/0!' in line 2")]
    [InlineData("id,qty\n,kg\n1,5\n", "qty=kg|id=1 qty=5", "'qty'*'kg' in line 2")]
    [InlineData("id,qty\n1,$5.00\n", "id=1 qty=$5.00", "'qty'*'$5.00' in line 2")]
    [InlineData(
        "id,day\n1,2025-01-02\n2,3.1.2025\n", "id=1 day=2025-01-02|id=2 day=3.1.2025", "'day'*'3.1.2025' in line 3")]
    [InlineData("item,qty\nTea,5\nTotal,5\n", "item=Tea qty=5|item=Total qty=5", "Line 3 looks like a row of totals")]
    [InlineData("id;n\n1;850,00-\n2;\u22121,5\n", "id=1 n=-850|id=2 n=-1.5", "'n' is read as numbers*in line 3")]
    [InlineData("id;n\n1;5-\n", "id=1 n=-5", "'5-' in line 2*negative")]
    [InlineData("id,zip\n1,80331\n2,01234\n", "id=1 zip=80331|id=2 zip=01234", "")]
    [InlineData("id,day\n1,25/03/14\n", "id=1 day=2014-03-25", "'25/03/14' in line 2*parser.timestamp.date.formats")]
    public Task A_cell_that_does_not_match_its_column_type_is_reported(string text, string records, string notice) =>
        CheckAsync(FolderSource.OfCsv(), text, records, notice);

    [Fact]
    public async Task Ambiguous_dates_are_rejected_with_a_hint_about_the_format_setting()
    {
        const string Notice = "03/04/2025*day and month are unclear. parser.timestamp.date.formats";
        await CheckAsync(FolderSource.OfCsv(SchemaOf(("day", Date))), "day\n03/04/2025\n", "", Notice);
        await CheckAsync(FolderSource.OfCsv(("timestamp.field", "day")), "id,day\n1,03/04/2025\n", "", Notice);
        await CheckAsync(CreateJsonSource(SchemaOf(("day", Date))), """{"day": "03/04/2025"}""", "", Notice);
    }

    [Theory]
    [InlineData("// exported\n[{\"id\":1},{\"id\":2}]", 1)]
    [InlineData("[{\"id\":1} /* a */ ,\n{\"id\":2} // b\n]", 1)]
    [InlineData("{\"id\":1}\n{\"id\":2}\n// end", 3)]
    [InlineData("{\"id\":1}\n{\n\"id\": /* a */ 2}", 3)]
    public Task Comments_are_allowed_anywhere_in_json(string text, int line) =>
        CheckAsync(CreateJsonSource(), text, "id=1|id=2", $"Comments*line {line}.");

    [Theory]
    [InlineData(
        """{"id": 1, "note": "", "Unit Price": 2.5}""", "id=1", "No object has 'unit_price'*'Unit Price' is not read")]
    [InlineData("""{"id": 1, "note": ""} {"unit_price": 2.5}""", "id=1|unit_price=2.5", "")]
    public Task A_schema_field_missing_from_every_json_object_is_reported(string text, string records, string notice) =>
        CheckAsync(CreateJsonSource(SchemaOf(("id", "INT64"), ("unit_price", "FLOAT64"))), text, records, notice);

    [Fact]
    public Task A_string_column_does_not_influence_the_decimal_separator_of_another_column() => CheckAsync(
        FolderSource.OfCsv(SchemaOf(("floors", "STRING"), ("weight", "FLOAT64"))),
        "floors,weight\n\"1,2\",1.250\nall,2.500\n",
        "floors=1,2 weight=1.25|floors=all weight=2.5",
        "as decimals: csv.decimal.char");

    [Fact]
    public Task A_first_row_of_typical_column_names_is_data_if_they_recur_in_their_columns() => CheckAsync(
        FolderSource.OfCsv(),
        "customer,name,Anna\ncustomer,city,Oslo\nproduct,name,Tea\n",
        "column01=customer column02=name column03=Anna|column01=customer column02=city column03=Oslo|column01=product column02=name column03=Tea",
        "csv.first.row.as.header");

    [Theory]
    [InlineData(
        "Main Street,12a\nHigh Street,14\nPark Lane,7\n", "a=Main Street b=12a|a=High Street b=14|a=Park Lane b=7")]
    [InlineData("Anna,Oslo,\nBen,Rome,tbd\nCy,Lima,5\n", "a=Anna b=Oslo c=|a=Ben b=Rome c=tbd|a=Cy b=Lima c=5")]
    public Task A_first_row_that_matches_the_schema_types_but_no_field_name_is_data(string text, string records) =>
        CheckAsync(FolderSource.OfCsv(SchemaOf(("a", "STRING"), ("b", "STRING"), ("c", "STRING"))), text, records, "*");

    [Fact]
    public Task A_header_with_an_unnamed_column_is_not_mistaken_for_a_title() => CheckAsync(
        FolderSource.OfCsv(("csv.first.row.as.header", "true")),
        "Kunde,Betrag,\nAnna,offen,mahnen\nBen,5,\nCy,7,\n",
        "Kunde=Anna Betrag=offen column03=mahnen|Kunde=Ben Betrag=5 column03=|Kunde=Cy Betrag=7 column03=",
        "'Betrag'*'offen' in line 2");

    [Fact]
    public Task A_title_with_a_comma_is_not_mistaken_for_a_header() => CheckAsync(
        FolderSource.OfCsv(),
        "Population, by region\nRegion,2000,2010,2020\nNorth,5,6,9\nSouth,7,1,9\n",
        "Region=North 2000=5 2010=6 2020=9|Region=South 2000=7 2010=1 2020=9",
        "'Population, by region'*csv.skip.lines");

    [Fact]
    public Task A_row_of_times_above_words_of_the_same_length_is_a_header() => CheckAsync(
        FolderSource.OfCsv(),
        "Navn,08:00,09:00\nAnna,Kasse,Lager\nBen,Lager,Kasse\n",
        "Navn=Anna 08:00=Kasse 09:00=Lager|Navn=Ben 08:00=Lager 09:00=Kasse",
        "taken for the names*csv.first.row.as.header");

    [Theory]
    [InlineData(
        "customer,Anna\ncustomer,Ben\n",
        "column01=customer column02=Anna|column01=customer column02=Ben",
        "taken for data")]
    [InlineData(
        "customer,name\ncustomer,city\n",
        "column01=customer column02=name|column01=customer column02=city",
        "taken for data")]
    [InlineData(
        "Kunde,Ort,\nAnna,Oslo,tbd\nBen,Rom,5\n",
        "Kunde=Anna Ort=Oslo column03=tbd|Kunde=Ben Ort=Rom column03=5",
        "'tbd' in line 2")]
    [InlineData("name,city\nname,Oslo\n", "name=name city=Oslo", "taken for the names")]
    public Task An_ambiguous_first_row_is_never_consumed_without_a_notice(string text, string records, string notice) =>
        CheckAsync(FolderSource.OfCsv(), text, records, notice);

    [Theory]
    [InlineData("\n")]
    [InlineData("\r\n")]
    [InlineData("\r")]
    public async Task The_notice_about_skipped_title_lines_suggests_an_equivalent_setting(string lineEnd)
    {
        var text = "Konto:;DE02\n\nVon:;März\n\nTag;Text;Ort;Betrag\n1;Brot;Ulm;4\n2;Tee;Hof;5\n".ReplaceLineEndings(lineEnd);
        const string Records = "Tag=1 Text=Brot Ort=Ulm Betrag=4|Tag=2 Text=Tee Ort=Hof Betrag=5";
        await CheckAsync(FolderSource.OfCsv(), text, Records, "Lines 1 to 4*'Konto:;DE02'*csv.skip.lines=4");
        await CheckAsync(FolderSource.OfCsv(("csv.skip.lines", "4")), text, Records, "");
    }

    [Theory]
    [InlineData("id,a,n\n1,x,2\n2", "id=1 a=x n=2|id=2", "Line 3*cut off")]
    [InlineData("id,a,n\n1,x,2\nRows:\n1\n", "id=1 a=x n=2", "'Rows:' in line 3")]
    [InlineData("who,a,n\nAl,x,2\nBo\n", "who=Al a=x n=2", "'Bo' in line 3*end it with a separator")]
    [InlineData("who,a,n\nAl,x,2\nBo,\n", "who=Al a=x n=2|who=Bo a=", "")]
    public Task A_short_last_row_is_a_record_only_if_it_looks_like_data(string text, string records, string notice) =>
        CheckAsync(FolderSource.OfCsv(), text, records, notice);

    [Theory]
    [InlineData(
        "id,n\n1,4006381333931\n2,4.00638E+12\n",
        "id=1 n=4006381333931|id=2 n=4.00638E+12",
        "'n' stays*'4.00638E+12' in line 3*rounded")]
    [InlineData(
        "id;n\n1;4,00638E+12\n2;4006381333931\n",
        "id=1 n=4,00638E+12|id=2 n=4006381333931",
        "'n' stays*'4,00638E+12' in line 2*rounded")]
    [InlineData("id,n\n1,5\n2,1.5E+12\n", "id=1 n=5|id=2 n=1500000000000", "")]
    public Task One_code_in_scientific_notation_does_not_turn_its_column_into_floats(
        string text, string records, string notice) =>
        CheckAsync(FolderSource.OfCsv(), text, records, notice);

    [Theory]
    [InlineData(
        "id,a\n1,TV 42\" black\n2,\"Pipe 3/4\" long\"\n",
        "id=1 a=TV 42\" black|id=2 a=Pipe 3/4\" long",
        "in line 3*not doubled")]
    [InlineData("id,a\n1,\"say \"hi\" now\"\n", "id=1 a=say \"hi\" now", "in line 2*not doubled")]
    [InlineData("id,a\n1,\"Big\" Joe\n2,\"\"\"a\"\"\"\"\"\n", "id=1 a=\"Big\" Joe|id=2 a=\"a\"\"", "")]
    public Task An_unescaped_quote_is_preserved(string text, string records, string notice) =>
        CheckAsync(FolderSource.OfCsv(), text, records, notice);

    [Theory]
    [InlineData(
        "id,who,n\n--,---,-\n1,a,2.5\n\n(1 rows affected)\n", "id=1 who=a n=2.5", "dashes are left out, from line 2")]
    [InlineData(
        "List\n------\n|Nr|Werk|n|\n------\n|1|A|5|\n------\n|2|B|6|\n------\n",
        "Nr=1 Werk=A n=5|Nr=2 Werk=B n=6",
        "dashes*line 4")]
    [InlineData(
        "\uFEFFid,who,n\n1,a,5\n\uFEFFid,who,n\n2,b,6\n", "id=1 who=a n=5|id=2 who=b n=6", "repeat the header*line 3")]
    [InlineData("id,who\n-,-\n1,a\n---,---\n", "id=- who=-|id=1 who=a|id=--- who=---", "'-' in line 2")]
    public Task Divider_lines_and_repeated_headers_are_skipped(string text, string records, string notice) =>
        CheckAsync(FolderSource.OfCsv(), text, records, notice);

    private static FolderSource CreateJsonSource(params (string, string)[] settings) =>
        FolderSource.Of<SpoolDirJsonSourceConnector>([("input.file.pattern", ".*"), .. settings]);

    private static (string, string) SchemaOf(params (string Name, string Type)[] fields)
    {
        var written = fields.Select(field => $"\"{field.Name}\": {{\"isOptional\": true, \"type\": \"{field.Type}\"}}");
        return ("value.schema", $$"""{"type": "STRUCT", "fieldSchemas": { {{string.Join(", ", written)}} } }""");
    }

    /// <param name="notice">Fragments that the notice must contain, separated by '*'.</param>
    private static async Task CheckAsync(FolderSource folder, string text, string records, string notice)
    {
        await using var source = await folder.StartAsync();
        source.Write("a.csv", text);
        var read = new List<SourceRecord>();
        while (source.Files().Count > 0)
        {
            read.AddRange(await source.PollAsync());
        }

        var reported = source.Reported.GetValueOrDefault("a.csv", "");
        Assert.True(
            records == string.Join('|', Rows.Of(read)), $"Read: {string.Join('|', Rows.Of(read))}. Notice: {reported}");
        Assert.Equal(records.Length == 0, source.Files("error").Count > 0);
        Assert.True(
            notice.Length == 0 ? reported.Length == 0 : notice.Split('*').All(reported.Contains),
            $"Notice: {reported}");
    }
}
