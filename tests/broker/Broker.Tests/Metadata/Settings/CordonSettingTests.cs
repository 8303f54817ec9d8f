using Milena.Settings;


namespace Milena.Broker.Tests.Metadata.Settings;

public sealed class CordonSettingTests
{
    private static readonly string[] LogDirectories = ["/data/1", "/data/2"];

    [Theory]
    [InlineData("")]
    [InlineData("*")]
    [InlineData("/data/1")]
    [InlineData(" /data/2 , /data/1 ")]
    [InlineData("/data/2/")]
    [InlineData("/data/other/../2")]
    public void Check_accepts_a_wildcard_or_any_subset_of_the_log_directories(string value) =>
        Assert.Null(CordonedLogDirs.Check(value, LogDirectories.Select(path => $"{path}/")));

    [Theory]
    [InlineData("/data/3", "/data/3")]
    [InlineData("/data/1,/data,data/1", "/data, data/1")]
    [InlineData("/data/1/orders-0", "/data/1/orders-0")]
    [InlineData("*,/data/1", "stands alone")]
    [InlineData("/data/\0", "/data/\0")]
    public void Check_reports_unknown_directories_in_one_line(string value, string reported)
    {
        var error = CordonedLogDirs.Check(value, LogDirectories)!;
        Assert.StartsWith($"Invalid value {value} for configuration cordoned.log.dirs: ", error);
        Assert.EndsWith($"{reported}.", error);
        Assert.DoesNotContain('\n', error);
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("*", "/data/1,/data/2")]
    [InlineData("/data/2,/data/3", "/data/2")]
    [InlineData("/data/1/", "/data/1")]
    public void Only_configured_log_directories_are_cordoned(string value, string expected) =>
        Assert.Equal(
            SettingDefinition.SplitList(expected).Select(path => Path.GetFullPath(path)),
            CordonedLogDirs.Of(value, LogDirectories).Order());

    [Theory]
    [InlineData("/data/1,/data/2", "/data/2", true)]
    [InlineData("/data/1", "", true)]
    [InlineData("*", "*", true)]
    [InlineData("*", "/data/1", false)]
    [InlineData("/data/1", "/data/1,/data/2", false)]
    [InlineData("", "*", false)]
    public void OnlyUncordons_compares_values_without_knowing_the_log_directories(
        string before, string after, bool onlyUncordons) =>
        Assert.Equal(onlyUncordons, CordonedLogDirs.OnlyUncordons(before, after));
}
