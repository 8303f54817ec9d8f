using System.Collections.Immutable;
using Milena.Connect.Runtime;

namespace Milena.Connect.Integration.Tests.Runtime;

public sealed class SecretsWatcherTests
{
    [Theory]
    [InlineData("restart", true)]
    [InlineData("NONE", false)]
    public void The_reload_action_is_read_in_any_case(string action, bool restarts)
    {
        var secrets = new Dictionary<string, string?> { ["password"] = "old" };
        var watcher = new SecretsWatcher(_ => secrets);
        var settings = ImmutableSortedDictionary<string, string?>.Empty
            .Add("password", "${env:PASSWORD}")
            .Add("config.action.reload", action);
        var connector = new ConnectorConfig("orders", settings, TargetState.Started, []);
        watcher.StartWatching(connector);

        secrets["password"] = "new";

        Assert.Equal(restarts, watcher.CheckForChange(connector));
    }
}
