using Milena.Host.Configuration;
using Milena.Host.Modules;

namespace Milena.Operations.Modules.Consoles;

/// <summary>
/// The <c>console</c> role. The console shows the services of the modules registered before this one.
/// </summary>
public sealed class ConsoleModule : NodeModule
{
    public static ServicePort Port { get; } =
        new("console", "console", 9021, "the console is served to browsers")
        {
            IsForBrowsers = true,
            Rights = PortRights.User,
        };

    public override IReadOnlyList<ServicePort> Ports => [Port];

    public override IReadOnlyList<string> Keys =>
        [ConsoleSettings.ReadOnlyKey, ConsoleSettings.ClustersKey, .. MaskSettings.Keys, .. SsoKeys.All];

    public override object ReadSettings(GivenSettings given) => ConsoleSettings.Read(given.Own, given.Warnings);

    public override void AddTo(NodeContext node) =>
        node.Add(new ConsoleService(node, node.Configuration.SettingsOf<ConsoleSettings>()));
}
