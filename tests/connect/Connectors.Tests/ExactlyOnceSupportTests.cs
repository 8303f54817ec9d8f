using Milena.Connect.Api;
using Milena.Connectors.ClickHouse;
using Milena.Connectors.Files;
using Milena.Connectors.Jdbc;
using Milena.Connectors.S3;
using Milena.Connectors.Tests.Files;

namespace Milena.Connectors.Tests;

/// <summary>Tests which configurations report support for exactly-once delivery.</summary>
public sealed class ExactlyOnceSupportTests
{
    [Theory]
    [InlineData("incrementing", true)]
    [InlineData("timestamp+incrementing", true)]
    [InlineData("timestamp", false)]
    [InlineData("bulk", false)]
    [InlineData("", false)]
    public void The_JDBC_source_requires_an_incrementing_column(string mode, bool expected) =>
        Assert.Equal(
            expected, IsExactlyOnce(new JdbcSourceConnector(), ("connection.url", "jdbc:sqlite:/x"), ("mode", mode)));

    [Theory]
    [InlineData("NONE", true)]
    [InlineData("MOVE", false)]
    [InlineData("DELETE", false)]
    public void The_spool_directory_source_by_default_requires_cleanup_policy_NONE(string cleanup, bool expected) =>
        Assert.Equal(
            expected,
            IsExactlyOnce(
                new SpoolDirLineDelimitedSourceConnector(), ("input.path", "/x"), ("cleanup.policy", cleanup)));

    [Fact]
    public void The_file_stream_source_supports_exactly_once_by_default() =>
        Assert.True(IsExactlyOnce(new FileStreamSourceConnector(), ("file", "/x"), ("topic", "x")));

    [Fact]
    public async Task A_file_that_a_crash_left_in_the_folder_is_put_away_unread_if_exactly_once_is_required()
    {
        var required = ("exactly.once.support", "required");
        await using var source = await FolderSource.Of<SpoolDirLineDelimitedSourceConnector>(required).StartAsync();
        var path = source.Write("day.txt", "a\nb\n");
        await source.ReadAsync(2);
        File.Move(Path.Combine(source.Input, "finished", "day.txt"), path);

        await source.RestartAsync();

        Assert.Empty(await source.PollAsync());
        Assert.Equal(["day.txt"], source.Files("finished"));
        source.Write("day.txt", "c\nd\n");
        Assert.Equal(["c", "d"], Rows.Of(await source.ReadAsync(2)));
        Assert.True(IsExactlyOnce(new SpoolDirLineDelimitedSourceConnector(), ("input.path", "/x"), required));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_file_that_is_read_again_is_reported_if_a_crash_may_have_left_it(bool isThereAtStart)
    {
        await using var source = await FolderSource.Of<SpoolDirLineDelimitedSourceConnector>().StartAsync();
        var path = source.Write("day.txt", "a\nb\n");
        await source.ReadAsync(2);
        await source.RestartAsync();
        if (!isThereAtStart)
        {
            Assert.Empty(await source.PollAsync());
        }

        File.Move(Path.Combine(source.Input, "finished", "day.txt"), path);

        Assert.Equal(["a", "b"], Rows.Of(await source.ReadAsync(2)));
        Assert.Equal(isThereAtStart, source.Reported.ContainsKey("repeated files"));
    }

    [Theory]
    [InlineData(typeof(ClickHouseSinkConnector), "hostname=h exactlyOnce=true", true)]
    [InlineData(typeof(ClickHouseSinkConnector), "hostname=h", false)]
    [InlineData(typeof(JdbcSinkConnector), "connection.url=jdbc:sqlite:/x milena.exactly.once=true", true)]
    [InlineData(typeof(JdbcSinkConnector), "connection.url=jdbc:sqlite:/x", false)]
    [InlineData(typeof(S3SinkConnector), "s3.bucket.name=lake", true)]
    public void Sinks_declare_whether_they_write_exactly_once(Type type, string settings, bool expected)
    {
        var connector = (SinkConnector)Activator.CreateInstance(type)!;
        var pairs = settings.Split(' ').Select(setting => setting.Split('='));
        var config = connector.Config.Parse(pairs.ToDictionary(pair => pair[0], pair => (string?)pair[1]));

        Assert.Equal(expected, connector.WritesExactlyOnce(config));
    }

    private static bool? IsExactlyOnce(SourceConnector connector, params (string Name, string Value)[] settings) =>
        connector.IsExactlyOnce(
            connector.Config.Parse(settings.ToDictionary(setting => setting.Name, setting => (string?)setting.Value)));
}
