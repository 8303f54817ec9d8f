using System.Text;
using Milena.TextFiles;

namespace Milena.Foundation.Tests.TextFiles;

public sealed class EncodingDetectionTests
{
    private static readonly string[] WesternWords = """
        Zoë Jürgen Müller Straße Größe Köln Äpfel Übergröße Maßstäbe Hélène Orléans Nîmes français cœur Noël Genève crème août Besançon déjà
        José María García Muñoz ¿Qué? ¡Olé! Ávila Córdoba Perú São João coração AÇÃO Gonçalves português città Niccolò più così Søren Bjørn
        Ålesund Tromsø blåbærsyltetøy Malmö Västerås Jyväskylä hääyö Þórður Guðrún Reykjavík België coördinatie 12€ £5 20°C m² m³ 5µm ½ §3
        l’été «été» „Grüße“ “café” 1ª nº Škoda® 3×4 a–b naïve
        """.Split([' ', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries);

    [Fact]
    public void Each_western_word_alone_is_read_as_Windows_1252() =>
        Assert.All(WesternWords, word => AssertRead($"id,name\r\n1,Smith\r\n2,{word}\r\n", "windows-1252"));

    [Fact]
    public void Lists_that_mix_western_languages_are_read_as_Windows_1252()
    {
        var random = new Random(1);
        var lists = Enumerable.Range(0, 2000)
            .Select(_ => string.Join('\n', random.GetItems(WesternWords, random.Next(2, 30))));
        Assert.All(lists, list => AssertRead(list, "windows-1252"));
    }

    [Theory]
    [InlineData("windows-1250", "Wałęsa")]
    [InlineData("windows-1250", "Żółć;Łódź;Wałęsa;Gdańsk")]
    [InlineData("iso-8859-2", "Śląsk;Łódź;Wałęsa;Gdańsk;książka")]
    [InlineData("windows-1250", "Dvořák;Jiří;Černý;Plzeň;Přerov;Němec;Růžička;Tomáš")]
    [InlineData("windows-1250", "Győr;Petőfi;Gödöllő;műhely;Pécs;Kőszeg;Törökbálint;Hódmezővásárhely;Fürdő")]
    [InlineData("windows-1250", "Petrović;Kovačić;Šarić;Đurđevac;Čakovec;Babić;Križevci")]
    [InlineData("windows-1254", "Yılmaz;Şahin;Çelik;Öztürk;Doğan;İstanbul;Eskişehir;Gümüşhane;Kılıç")]
    [InlineData("windows-1257", "Šiaulių;Panevėžys;Klaipėda;Mažeikių;Biržų;Kėdainių;Jonušas;Plungė;Telšių")]
    [InlineData("ibm850", "Müller;Köln;Straße;café")]
    [InlineData("macintosh", "Müller;Köln;Hélène;café")]
    public void Other_Latin_code_pages_are_detected_from_the_text(string page, string text) =>
        AssertRead(text, page);

    [Theory]
    [InlineData("windows-1251", "name\nИван;Москва")]
    [InlineData("windows-1253", "name\nΑθήνα;Γιώργος")]
    [InlineData("shift_jis", "name\n名前,都市,田中,東京")]
    [InlineData("gb2312", "name\n北京,上海")]
    public void Other_scripts_are_refused_without_a_detector(string page, string text) => Assert.Equal(
        "Line 2 is not in UTF-8, and its character set is unclear. Save it as UTF-8.",
        Assert.Throws<EncodingException>(
            () => TextFile.Decode(Encodings.Find(page)!.GetBytes(text), Comments.Sql, Assert.Fail)).Message);

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    [InlineData("utf-32")]
    [InlineData("utf-32BE")]
    public void Unicode_is_read_without_a_notice_with_or_without_a_BOM(string name) => Assert.All(
        (string[])["", "\uFEFF"],
        mark => Assert.Equal(
            "a: Zoë 東京",
            TextFile.Decode(Encodings.Find(name)!.GetBytes($"{mark}a: Zoë 東京"), Comments.Sql, Assert.Fail)));

    [Fact]
    public void A_UTF_8_file_with_one_invalid_line_is_rejected_with_the_line_number()
    {
        byte[] file =
        [
            .. Encoding.UTF8.GetBytes(string.Concat(Enumerable.Repeat("Zoë 東京\n", 30_000))),
            .. Encoding.Latin1.GetBytes("Jürgen\n"),
        ];
        var rejected = Assert.Throws<EncodingException>(() => EncodingGuess.Of(() => new MemoryStream(file)));
        Assert.Equal("Line 30001 is not in UTF-8, and other lines are.", rejected.Message);
    }

    [Fact]
    public void The_encoding_of_comments_does_not_matter()
    {
        var russian = Encodings.Find("windows-1251")!;
        Assert.EndsWith(
            "\nSELECT 1;", TextFile.Decode(russian.GetBytes("-- Москва\nSELECT 1;"), Comments.Sql, Assert.Fail));
        Assert.Throws<EncodingException>(
            () => TextFile.Decode(russian.GetBytes("SELECT '-- Москва';"), Comments.Sql, Assert.Fail));
    }

    [Theory]
    [InlineData("line 1, column 3: no.", "a.sql, line 4, column 12: no.")]
    [InlineData("line 2, column 3: no.", "a.sql, line 5, column 3: no.")]
    [InlineData("no.", "a.sql, line 4: no.")]
    public void An_error_position_in_a_fragment_is_mapped_to_its_position_in_the_file(string error, string expected) =>
        Assert.Equal(expected, new TextPlace(4, 10).Locate("a.sql", error));

    private static void AssertRead(string text, string page)
    {
        var notices = new List<string>();
        Assert.Equal(text, TextFile.Decode(Encodings.Find(page)!.GetBytes(text), Comments.Sql, notices.Add));
        Assert.Contains($"is read as {page}.", Assert.Single(notices), StringComparison.Ordinal);
    }
}
