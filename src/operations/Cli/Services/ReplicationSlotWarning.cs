using System.Text.Json.Nodes;

namespace Milena.Cli.Services;

/// <summary>Warns that a PostgreSQL source leaves its slot behind. No task is left that could raise an alert.</summary>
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

        var className = GetSetting(config, "connector.class", "").Split('.')[^1];
        var keepsSlot = className is "postgresconnector" or "postgres"
            && GetSetting(config, "snapshot.mode", "initial") != "initial_only"
            && GetSetting(config, "slot.drop.on.stop", "false") != "true";
        if (!keepsSlot)
        {
            return [];
        }

        var slot = GetSetting(config, "slot.name", "debezium");
        return
        [
            $"PostgreSQL keeps its log for the slot of '{connector}', until its disk is full. If no connector will "
            + $"read that slot again, run: SELECT pg_drop_replication_slot('{slot}');",
        ];
    }

    private static string GetSetting(JsonNode config, string name, string fallback) =>
        config[name]?.ToString().Trim().ToLowerInvariant() ?? fallback;
}
