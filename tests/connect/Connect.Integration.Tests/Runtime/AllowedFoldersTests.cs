using Milena.Connect.Api;
using Milena.Connect.Runtime;

namespace Milena.Connect.Integration.Tests.Runtime;

public sealed class AllowedFoldersTests
{
    [Theory]
    [InlineData("file", true)]
    [InlineData("server", false)]
    public async Task A_stored_url_may_stay_outside_only_if_it_was_a_path_before(string storedDialect, bool isKept)
    {
        await using var connector = new DatabaseConnector();
        var folders = new AllowedFolders([], isStrict: false);

        var problems = folders.FindProblems(connector, CreateSettings("file"), CreateSettings(storedDialect));

        Assert.Equal(isKept, !problems.Any());
    }

    private static Dictionary<string, string?> CreateSettings(string dialect) =>
        new() { ["url"] = "shop", ["dialect"] = dialect };

    private sealed class DatabaseConnector : SinkConnector
    {
        public override ConfigDefinition Config { get; } =
            [new("url", ConfigType.String, ""), new("dialect", ConfigType.String, "")];

        public override IEnumerable<ConfigFile> FindFiles(ConfigValues config) =>
            config.GetString("dialect") == "file" ? [new("url", config.GetString("url"))] : [];

        public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
            int max, CancellationToken cancellation) => throw new NotSupportedException();

        public override SinkTask CreateTask() => throw new NotSupportedException();
    }
}
