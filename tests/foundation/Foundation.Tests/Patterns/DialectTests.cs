using System.Text.RegularExpressions;
using Milena.Patterns;
using Milena.Support;

namespace Milena.Foundation.Tests.Patterns;

public sealed class DialectTests
{
    /// <summary>Each result is the text with its matches in angle brackets; null if the pattern is invalid.</summary>
    [Theory]
    [InlineData(@"\d+", "1٣", "<1>٣", "<1>٣", "<1>٣")]
    [InlineData(@"\s", "\v\u00A0", "<\v>\u00A0", "\v\u00A0", "<\v><\u00A0>")]
    [InlineData(@"\b1\b", "号1", "号1", "号<1>", "号<1>")]
    [InlineData("a$", "a\n", "<a>\n", "a\n", "a\n")]
    [InlineData(".+", "a\rb", "<a>\r<b>", "<a\rb>", "<a>\r<b>")]
    [InlineData("^.$", "😀", "<😀>", "<😀>", "😀")]
    [InlineData("[a[:digit:]]", "1d]", "1<d>]", "<1>d]", "1<d]>")]
    [InlineData("[^]", "]\n", null, null, "<]><\n>")]
    [InlineData("a{b}", "a{b}", null, "<a{b}>", "<a{b}>")]
    [InlineData("a++a", "aa", "aa", null, null)]
    [InlineData("a)(b", "ab", null, null, null)]
    [InlineData("[b-a]", "a", null, null, null)]
    public void A_regular_expression_means_what_its_dialect_says(
        string pattern, string text, string? java, string? re2, string? javaScript)
    {
        foreach (var (dialect, expected) in Enum.GetValues<RegexDialect>().Zip([java, re2, javaScript]))
        {
            if (expected is null)
            {
                Assert.Throws<FormatException>(() => Parse(pattern, dialect));
            }
            else
            {
                Assert.Equal(
                    (dialect, expected), (dialect, Parse(pattern, dialect).Replace(text, match => $"<{match.Value}>")));
            }
        }
    }

    [Theory]
    [InlineData(RegexDialect.Java)]
    [InlineData(RegexDialect.Re2)]
    public void Half_of_a_surrogate_pair_is_a_character(RegexDialect dialect) =>
        Assert.True(Parse("a.b", dialect).IsMatch("a\uD83Db"));

    /// <summary>
    /// Patterns come from users and records, so callers must be able to rely on the type of the exception.
    /// </summary>
    [Fact]
    public void Random_patterns_are_read_or_refused_as_invalid()
    {
        var random = new Random(1);
        string[] pieces =
            [
                .. @"\\\[[]](){}?*+^$|.-&:<>#,!=01aQEpPkxuicb ".Select(character => $"{character}"), "😀", "\uD83D",
                "&&", "(?", "[:", ":]",
            ];
        for (var i = 0; i < 5000; i++)
        {
            var pattern = string.Concat(random.GetItems(pieces, random.Next(1, 7)));
            var dialect = i % 20 < 3 ? (RegexDialect)(i % 20) : RegexDialect.Java;
            RegularExpression? regex = null;
            var problem = Record.Exception(() => (regex = Parse(pattern, dialect)).IsMatch("😀\r\n"));
            Assert.True(
                problem is null || (problem is FormatException && regex is null), $"{dialect} {pattern}: {problem}");
        }
    }

    [Fact]
    public void Named_groups_are_numbered_like_others()
    {
        var regex = Parse("(?<first>a)(b)", RegexDialect.Java);
        Assert.Equal("ba$a2", regex.Replace("ab", match => regex.Expand(@"$2${first}\$$12", match)));
        Assert.All(
            ["$3", "${second}", "$", @"\"],
            replacement => Assert.Throws<FormatException>(() => regex.Expand(replacement, Match.Empty)));
    }

    [Fact]
    public void A_time_that_its_zone_moves_out_of_the_calendar_is_a_format_error()
    {
        var zone = TimeZoneInfo.CreateCustomTimeZone("east", TimeSpan.FromHours(2), "east", "east");
        var pattern = new DatePattern("yyyy", DateDialect.DateTimeFormatter);

        Assert.Throws<FormatException>(() => pattern.Format(DateTimeOffset.MaxValue.ToUnixTimeMilliseconds(), zone));
    }

    [Theory]
    [InlineData("YYYY", "2026", "2026", "2025")]
    [InlineData("ww", "01", "01", "52")]
    [InlineData("u", "2025", "7", null)]
    [InlineData("e", "1", null, "7")]
    [InlineData("S", "0", "45", "0")]
    [InlineData("ZZ", "+0530", "+0530", "+05:30")]
    [InlineData("x", "+0530", null, "2025")]
    [InlineData("[d]", "28", "[28]", "[28]")]
    public void A_date_pattern_means_what_its_dialect_says(
        string pattern, string? formatter, string? simple, string? joda)
    {
        var sunday = new DateTimeOffset(2025, 12, 28, 10, 0, 0, 45, TimeSpan.FromHours(5.5));
        foreach (var (dialect, expected) in Enum.GetValues<DateDialect>().Zip([formatter, simple, joda]))
        {
            if (expected is null)
            {
                Assert.Throws<FormatException>(() => new DatePattern(pattern, dialect));
            }
            else
            {
                Assert.Equal((dialect, expected), (dialect, new DatePattern(pattern, dialect).Format(sunday)));
            }
        }
    }

    /// <summary>A stall of the machine would exceed the default limit for a match.</summary>
    private static RegularExpression Parse(string pattern, RegexDialect dialect) =>
        new(pattern, dialect, timeout: Wait.Timeout);
}
