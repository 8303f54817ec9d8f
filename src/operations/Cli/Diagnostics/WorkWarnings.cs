using Milena.Cli.Access;
using Milena.Operations.Diagnostics;

namespace Milena.Cli.Diagnostics;

/// <summary>The failed connectors and queries of which <c>milena status</c> warns.</summary>
internal static class WorkWarnings
{
    private static readonly ICheck[] WorkChecks = [new FailedConnectors(), new FailedQueries(), new StalledQueries()];

    /// <summary>Skips an unhealthy cluster, whose services may not respond, and whose own state says enough.</summary>
    public static async Task PrintAsync(Session session, ClusterHealth health)
    {
        if (!health.IsHealthy)
        {
            return;
        }

        var reader = new FactsReader(session.Client, security: null);
        var facts = await reader.AddWorkAsync(health.Facts).ConfigureAwait(false);
        session.Warn(WorkChecks.SelectMany(check => check.Check(facts)).Select(finding => $"{finding}"));
    }
}
