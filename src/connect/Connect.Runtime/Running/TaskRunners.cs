using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>Makes the runner that a task's plug-in needs.</summary>
internal static class TaskRunners
{
    /// <exception cref="ConfigException">A setting is missing or wrong.</exception>
    public static IJob Create(TaskSetup setup)
    {
        var plugin = ConnectorSettings.GetConnectorPlugin(
            setup.Connector, setup.ConnectorSettings, setup.Parts.Plugins);
        if (plugin.Kind != PluginKind.Source)
        {
            return new SinkTaskRunner(setup, plugin.Create<SinkConnector>());
        }

        if (ExactlyOnce.IsEnabled(setup.Parts.WorkerSettings))
        {
            return new ExactlyOnceRunner(setup, plugin.Create<SourceConnector>());
        }

        return new SourceTaskRunner(setup, plugin.Create<SourceConnector>());
    }
}
