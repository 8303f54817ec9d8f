using Milena.Host.Configuration;
using Milena.Model;
using Milena.Node;

namespace Milena.Operations.Tests.Backup;

/// <summary>Holds the declarations that backups and mirrors read to the modules that a node runs.</summary>
public sealed class StateDeclarationTests
{
    /// <summary>A new module needs a line here, which is empty if the module has no state to copy.</summary>
    private static readonly Dictionary<string, StatefulFeature[]> FeaturesByModule = new()
    {
        ["CommandsModule"] = [],
        ["ConnectModule"] =
            [StatefulFeatures.SourceConnectors, StatefulFeatures.SinkConnectors, StatefulFeatures.PluginPackages],
        ["ConsoleModule"] = [StatefulFeatures.Notes],
        ["DemoModule"] = [],
        ["MirrorsModule"] = [],
        ["MonitoringModule"] = [],
        ["PostgresModule"] = [],
        ["RegistryModule"] = [],
        ["RestModule"] = [],
        ["SchedulerModule"] = [StatefulFeatures.DelayedDelivery],
        ["SchemasModule"] = [StatefulFeatures.Schemas, StatefulFeatures.EncryptionKeys],
        ["SqlModule"] = [StatefulFeatures.Queries, StatefulFeatures.Views],
    };

    [Fact]
    public void Every_module_declares_its_state_topics()
    {
        string[] options = ["start", "--set", $"milena.connect.hub.secret.key={new string('k', 32)}"];
        var configuration = NodeConfiguration.Load(CommandLine.Parse(NodeModules.All, options), []);
        foreach (var module in NodeModules.All)
        {
            var features = Assert.Contains(module.GetType().Name, FeaturesByModule);
            Assert.Empty(features.Except(StatefulFeatures.All));
            var declared = features.SelectMany(feature => feature.Topics).ToList();
            Assert.All(
                module.StateTopics(configuration),
                topic => Assert.Contains(StatefulFeatures.FindTopic(topic), declared));
        }
    }
}
