using Milena.Connect.Api;
using Milena.Connectors.Files;
using Milena.Connectors.Jdbc;

namespace Milena.Connectors.Tests;

/// <summary>Tests which source configurations report support for exactly-once delivery.</summary>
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
    public void The_spool_directory_source_requires_cleanup_policy_NONE(string cleanup, bool expected) =>
        Assert.Equal(
            expected,
            IsExactlyOnce(
                new SpoolDirLineDelimitedSourceConnector(), ("input.path", "/x"), ("cleanup.policy", cleanup)));

    [Fact]
    public void The_file_stream_source_supports_exactly_once_by_default() =>
        Assert.True(IsExactlyOnce(new FileStreamSourceConnector(), ("file", "/x"), ("topic", "x")));

    private static bool? IsExactlyOnce(SourceConnector connector, params (string Name, string Value)[] settings) =>
        connector.IsExactlyOnce(
            connector.Config.Parse(settings.ToDictionary(setting => setting.Name, setting => (string?)setting.Value)));
}
