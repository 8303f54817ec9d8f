using System.Text.Json.Nodes;
using Milena.Operations.Connectors;

namespace Milena.Cli.Services;

/// <summary>Warns that a PostgreSQL source leaves its slot behind.</summary>
internal static class ReplicationSlotWarning
{
    /// <summary>Call it before the connector is stopped or deleted.</summary>
    /// <returns>Empty if the connector keeps no slot.</returns>
    public static async Task<IReadOnlyList<string>> FindAsync(ServiceClient worker, string connector)
    {
        JsonNode config;
        try
        {
            config = await worker.RequestJsonAsync($"{ConnectCommands.GetConnectorPath(connector)}/config")
                .ConfigureAwait(false);
        }
        catch (RejectedException)
        {
            // The command's own request reports a missing connector or permission.
            return [];
        }

        var settings = config.AsObject().ToDictionary(setting => setting.Key, setting => setting.Value?.ToString());
        return ReplicationSlots.DescribeLeftover(connector, settings) is { } warning ? [warning] : [];
    }
}
