using Milena.Host;
using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.Security;

namespace Milena.Data.Modules;

/// <summary>Delayed delivery, on nodes with the broker role.</summary>
public sealed class SchedulerModule : NodeModule
{
    internal const string DefaultOwner = "milena.schedules.default-owner";

    public override IReadOnlyList<string> Keys => [DefaultOwner];

    public override object ReadSettings(GivenSettings given)
    {
        if (given.Own.GetValueOrDefault(DefaultOwner) is not { Length: > 0 } text)
        {
            return new SchedulerSettings(DefaultOwner: null);
        }

        var owner = Principal.Parse(text);
        if (owner.Type.Length == 0)
        {
            throw new StartupException($"'{text}' is no value for {DefaultOwner}: write User:{text}.");
        }

        return new SchedulerSettings(owner);
    }

    public override void AddTo(NodeContext node)
    {
        if (node.Broker is { } broker)
        {
            var scheduler = node.Add(new SchedulerService(node, broker));
            node.Add(new SchedulerMetrics(scheduler));
        }
    }
}

/// <param name="DefaultOwner">Stands in for the owner of a schedule that has none; null to let those wait.</param>
internal sealed record SchedulerSettings(Principal? DefaultOwner);
