using Milena.Operations.Tests.Survival;
using Milena.Support;

namespace Milena.Operations.Tests.Reference;

/// <summary>
/// The generated pages in <c>docs/reference</c>. With <see cref="ReferencePage.UpdateVariable"/>, these tests rewrite
/// them.
/// </summary>
public sealed class ReferencePageTests
{
    [Fact]
    public void The_page_of_node_and_broker_settings_is_current() =>
        AssertCurrent("settings.md", SettingPages.OfNodes());

    [Fact]
    public void The_page_of_topic_and_group_settings_is_current() =>
        AssertCurrent("topic-settings.md", SettingPages.OfTopics());

    [Fact]
    public void The_page_of_commands_is_current() => AssertCurrent("commands.md", CommandPage.Create());

    [Fact]
    public void The_page_of_what_survives_is_current() => AssertCurrent("survival.md", SurvivalPage.Create());

    [Fact]
    [Trait("Set", "Full")]
    public async Task The_page_of_SQL_functions_is_current()
    {
        var address = $"127.0.0.1:{FreePorts.One()}";
        using var node = new NodeProcess().Start("--sql-listen", address, "--set", "ksql.udfs.enabled=false");
        using var http = ClientOf(address);
        AssertCurrent("sql-functions.md", await SqlFunctionPage.CreateAsync(http));
    }

    [Fact]
    [Trait("Set", "Full")]
    public async Task The_page_of_metrics_is_current()
    {
        var address = $"127.0.0.1:{FreePorts.One()}";
        using var node = new NodeProcess();
        // Only a node with tiered storage has its metrics.
        var tier = new Uri(Directory.CreateDirectory(Path.Combine(node.Data, "tier")).FullName);
        node.Start(
            "--data", Path.Combine(node.Data, "logs"), "--metrics-listen", address,
            "--set", "remote.log.storage.system.enable=true", "--set", $"milena.tier.url={tier.AbsoluteUri}");
        using var http = ClientOf(address);
        AssertCurrent("metrics.md", await MetricPage.CreateAsync(http));
    }

    private static HttpClient ClientOf(string address) =>
        new() { BaseAddress = new Uri($"http://{address}/"), Timeout = Wait.Timeout };

    private static void AssertCurrent(string file, ReferencePage page)
    {
        var path = Checkout.PathOf("docs", "reference", file);
        if (Environment.GetEnvironmentVariable(ReferencePage.UpdateVariable) == "1")
        {
            File.WriteAllText(path, page.ToString());
        }

        var stored = File.ReadAllText(path).Split('\n');
        var generated = page.ToString().Split('\n');
        var changes = stored.Except(generated)
            .Select(line => $"- {line}")
            .Concat(generated.Except(stored).Select(line => $"+ {line}"));
        Assert.True(
            stored.SequenceEqual(generated),
            $"docs/reference/{file} is stale. Rewrite it with: {ReferencePage.UpdateCommand}\n{string.Join('\n', changes.Take(20))}");
    }
}
