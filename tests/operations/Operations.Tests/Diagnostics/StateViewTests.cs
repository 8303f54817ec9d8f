using System.Reflection;
using Microsoft.AspNetCore.Components;
using Milena.Host.Health;
using Milena.Node;
using Milena.Operations.Modules;
using Milena.WebConsole;

namespace Milena.Operations.Tests.Diagnostics;

/// <summary>
/// Ensures that every command, page and probe is either checked by a fault test or listed here as showing no health
/// state.
/// </summary>
public sealed class StateViewTests
{
    [Fact]
    public void Every_command_is_read_during_faults_or_shows_no_state()
    {
        string[] exemptCommandGroups =
        [
            "acl", "apply", "backup", "bench", "completion", "config", "consume", "demo", "export", "key", "log",
            "loss", "manual",
            "plan", "produce", "quota", "restore", "role", "schema", "secure", "start", "transaction", "user",
            "version", "delegation-token",
        ];
        // "debug bundle" only combines other commands, and "cluster quorum" can be answered only by the quorum's
        // leader.
        string[] exemptCommands =
        [
            "debug bundle", "cluster quorum", "cluster features", "cluster forget", "cluster upgrade",
            "cluster add", "cluster remove", "cluster replace", "cluster recover",
            "partition cancel", "partition elect",
            "partition move", "partition moves", "partition reassign", "topic alter", "topic create", "topic delete",
            "topic empty",
            "topic schedules", "login", "logout",
            "connect apply", "connect config", "connect delete", "connect install", "connect list", "connect pause",
            "connect preview",
            "connect remove", "connect restart", "connect resume", "connect search", "connect standalone",
            "connect stop", "group delete",
            "group reset", "mirror back", "mirror change", "mirror drill", "mirror failover", "mirror pause",
            "mirror resume", "mirror start", "mirror stop",
            "mirror switch", "sql migrations", "sql test",
        ];
        var all = new CommandList(NodeModules.All, "").Tree.HelpTexts.Select(command => command.Name);
        var read = StateViews.Commands.Select(view => view.Name)
            .Concat(WorkStateTests.Commands.Select(view => view.Name));
        AssertCovered(all.Where(name => !exemptCommandGroups.Contains(name.Split(' ')[0])), read, exemptCommands);
    }

    [Fact]
    public void Every_page_is_read_during_faults_or_shows_no_state()
    {
        string[] exemptSections = ["access", "schema", "schemas"];
        var all = typeof(ClusterClients).Assembly.GetTypes()
            .SelectMany(type => type.GetCustomAttributes<RouteAttribute>());
        AssertCovered(
            all.Select(route => route.Template).Where(route => !exemptSections.Contains(route.Split('/')[1])),
            StateViews.Pages.Select(view => view.Route).Concat(WorkStateTests.Pages.Select(view => view.Route)),
            ["/connector/dead-letters", "/connector/edit", "/connector/plugins", "/not-found", "/{*Path:nonfile}"]);
    }

    [Fact]
    public void Every_probe_is_read_during_faults_or_shows_no_alerts() =>
        AssertCovered(
            HealthPaths.All,
            StateViews.Probes,
            ["/health/live", "/health/startup", "/health/safe-to-restart", "/decommission", "/drain"]);

    private static void AssertCovered(IEnumerable<string> all, IEnumerable<string> covered, string[] exempt) =>
        Assert.Equal(all.Order(StringComparer.Ordinal), covered.Union(exempt).Order(StringComparer.Ordinal));
}
