using System.Text;
using Milena.Platform.Text;

namespace Milena.Foundation.Tests.Platform;

public sealed class TextFileTests
{
    [Theory]
    [InlineData("utf-8", "")]
    [InlineData("utf-8", "\uFEFF")]
    [InlineData("utf-16", "\uFEFF")]
    [InlineData("utf-16BE", "\uFEFF")]
    [InlineData("utf-32", "\uFEFF")]
    public void Unicode_is_read_without_its_byte_order_mark(string charset, string mark)
    {
        var file = Encodings.Find(charset)!.GetBytes($"{mark}Zoë 東京");
        using var lines = new TextLines(new MemoryStream(file));

        Assert.Equal("Zoë 東京", TextFile.Decode(file));
        Assert.Equal("Zoë 東京", lines.ReadLine());
    }

    [Fact]
    public void Joined_files_lose_each_byte_order_mark()
    {
        var file = "\uFEFFa=1\n\uFEFFb=2"u8.ToArray();
        using var lines = new TextLines(new MemoryStream(file));

        Assert.Equal("a=1\nb=2", TextFile.Decode(file));
        Assert.Equal(("a=1", "b=2"), (lines.ReadLine(), lines.ReadLine()));
    }

    [Theory]
    [InlineData("610A 62FC 0A63", 2, "UTF-8")]
    [InlineData("EFBBBF 610A 0A C3", 3, "UTF-8")]
    [InlineData("6100 0A00", 1, "UTF-8")]
    [InlineData("FFFE 6100 0A00 00DC 6100", 2, "UTF-16")]
    public void Invalid_bytes_are_rejected_with_their_line(string hex, int line, string charset)
    {
        var file = Convert.FromHexString(hex.Replace(" ", "", StringComparison.Ordinal));
        var message = $"Line {line} is not in {charset}. Save it as UTF-8.";
        using var lines = new TextLines(new MemoryStream(file));

        Assert.Equal(message, Assert.Throws<EncodingException>(() => TextFile.Decode(file)).Message);
        Assert.All(Enumerable.Range(1, line - 1), _ => Assert.NotNull(lines.ReadLine()));
        Assert.Equal(message, Assert.Throws<EncodingException>(lines.ReadLine).Message);
    }

    [Theory]
    [InlineData("line 1, column 3: no.", "a.sql, line 4, column 12: no.")]
    [InlineData("line 2, column 3: no.", "a.sql, line 5, column 3: no.")]
    [InlineData("no.", "a.sql, line 4: no.")]
    public void An_error_position_in_a_fragment_is_mapped_to_its_position_in_the_file(string error, string expected) =>
        Assert.Equal(expected, new TextPlace(4, 10).Locate("a.sql", error));
}
