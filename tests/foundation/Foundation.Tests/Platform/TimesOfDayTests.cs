using Milena.Platform;

namespace Milena.Foundation.Tests.Platform;

public sealed class TimesOfDayTests
{
    private static readonly string[] Formats = ["HH:mm:ss.FFFFFFF", "HH:mm", "HH"];

    [Theory]
    [InlineData("24")]
    [InlineData("24:00")]
    [InlineData(" 24:0")]
    [InlineData("24 :00")]
    [InlineData("24:00:00.000")]
    [InlineData("2026-01-31T24:00:00")]
    public void The_end_of_a_day_is_not_read_as_its_start(string text)
    {
        Assert.False(TimesOfDay.TryParse(text, out _));
        Assert.False(TimesOfDay.TryParseExact(text, Formats, out _));
        Assert.Throws<FormatException>(() => TimesOfDay.Parse(text));
    }

    [Fact]
    public void A_24_in_the_date_is_not_taken_for_the_hour() =>
        Assert.Equal(TimeOnly.MinValue, TimesOfDay.Parse("2024-01-24T00:00:00"));

    [Theory]
    [InlineData("00:00", 0, 0, 0)]
    [InlineData("00:24:00", 0, 24, 0)]
    [InlineData("23:59:24", 23, 59, 24)]
    public void Other_times_are_read(string text, int hour, int minute, int second)
    {
        var expected = new TimeOnly(hour, minute, second);

        Assert.Equal(expected, TimesOfDay.Parse(text));
        Assert.True(TimesOfDay.TryParseExact(text, Formats, out var time));
        Assert.Equal(expected, time);
    }
}
