using Milena.Host.Modules;
using Milena.Operations.Diagnostics;
using Milena.Security;

namespace Milena.Operations.Modules.Monitoring;

/// <summary>Adds the node's <see cref="LossyLog"/> and <see cref="LenientSetting"/> parts to its report.</summary>
internal sealed class ServiceReporter(NodeContext node)
{
    private readonly RecentLosses _losses = new(node.Time);

    public NodeReport AddTo(NodeReport report)
    {
        var hasAcls = node.Http.HasLogins && node.Cluster.Authorizer != AllowAllAuthorizer.Instance;
        var lenientSettings = hasAcls ? node.All<LenientSetting>() : [];
        return report with
        {
            LostLogEntries = _losses.Find(node.All<LossyLog>()),
            LenientSettings = [.. lenientSettings.Select(setting => setting.Key)],
        };
    }
}
