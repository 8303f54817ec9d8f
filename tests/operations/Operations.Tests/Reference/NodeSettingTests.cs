using Milena.Host.Configuration;
using Milena.Node;
using Milena.Settings;
using Milena.Sql.Server;

namespace Milena.Operations.Tests.Reference;

/// <summary>Checks that <c>NodeSettings.table</c> matches the keys that a node reads, and their defaults.</summary>
public sealed class NodeSettingTests
{
    [Fact]
    public void The_table_lists_exactly_the_settings_of_a_node()
    {
        var modules = NodeModules.All;
        var keys = NodeKeys.All.Concat(
            modules.SelectMany(module => module.Keys.Concat(module.Aliases.Select(alias => alias.Key))))
            .Where(key => SettingTable.Broker.Find(key) is null)
            .Distinct();
        Assert.Equal(
            keys.Order(StringComparer.Ordinal),
            NodeSetting.All.Where(setting => !setting.IsOfSql).Select(setting => setting.Name));
        Assert.All(
            NodeSetting.All.Where(setting => setting.IsOfSql),
            setting => Assert.Null(SqlOptions.CheckKey(setting.Name)));
    }

    [Fact]
    public void Setting_the_documented_default_changes_nothing() =>
        Assert.All(NodeSetting.All.Where(setting => setting is { DefaultValue: not null, IsOfSql: false }), setting =>
        {
            // Some settings are read only beside another one.
            string[] others = setting.Name switch
            {
                NodeKeys.AuditEvents => [$"{NodeKeys.AuditTopic}=audit"],
                "kafka.rest.rate.limit.permits.per.sec" => ["kafka.rest.rate.limit.enable=true"],
                _ => [],
            };
            Assert.Equal(Read(others), Read([.. others, $"{setting.Name}={setting.DefaultValue}"]));
        });

    /// <summary>Loads a node's configuration from the settings, and renders it as text for comparison.</summary>
    private static string Read(string[] settings)
    {
        var commandLine = CommandLine.Parse(
            NodeModules.All, [.. settings.SelectMany(setting => new[] { "--set", setting })]);
        var node = NodeConfiguration.Load(commandLine, []);
        var given = new GivenSettings(commandLine, []);
        object?[] parts =
        [
            node,
            node.Logging,
            node.Repair,
            .. node.Listeners,
            .. node.Addresses.Keys,
            .. node.Http.Authentication,
            .. node.Kafka.SetNames.Order(StringComparer.Ordinal),
            .. NodeModules.All.Select(module => module.ReadSettings(given)),
        ];
        return string.Join('\n', parts);
    }
}
