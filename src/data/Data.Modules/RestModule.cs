using Milena.Host.Configuration;
using Milena.Host.Modules;

namespace Milena.Data.Modules;

/// <summary>The role <c>rest</c>. It needs <see cref="SchemasModule"/>.</summary>
public sealed class RestModule : NodeModule
{
    public static ServicePort Port { get; } = new("rest", "REST proxy", 8082, "the REST proxy is served over HTTP")
    {
        Rights = PortRights.User,
    };

    public override IReadOnlyList<ServicePort> Ports => [Port];

    public override IEnumerable<(string Alias, string Key)> Aliases => RestSettings.Aliases;

    public override object ReadSettings(GivenSettings given)
    {
        given.Warnings.AddRange(RestSettings.GetUnusedSettingWarnings(given.Own));
        return RestSettings.Read(given.Own);
    }

    public override void AddTo(NodeContext node) =>
        node.Add(new RestService(node, node.Configuration.SettingsOf<RestSettings>(), node.Get<SchemasService>()));
}
