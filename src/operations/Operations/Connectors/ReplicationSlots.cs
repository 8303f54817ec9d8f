namespace Milena.Operations.Connectors;

/// <summary>A PostgreSQL source that ends leaves its slot behind, and no task that could raise an alert.</summary>
internal static class ReplicationSlots
{
    /// <returns>The warning for whoever stops or deletes the connector; null if it keeps no slot.</returns>
    public static string? DescribeLeftover(string connector, IReadOnlyDictionary<string, string?> settings)
    {
        var className = GetSetting("connector.class", "").Split('.')[^1];
        var keepsSlot = className is "postgresconnector" or "postgres"
            && GetSetting("snapshot.mode", "initial") != "initial_only"
            && GetSetting("slot.drop.on.stop", "false") != "true";
        if (!keepsSlot)
        {
            return null;
        }

        // An administrator pastes the statement, and somebody else may have named the slot.
        var slot = GetSetting("slot.name", "debezium").Replace("'", "''", StringComparison.Ordinal);
        return $"PostgreSQL keeps its log for the slot of '{connector}', until its disk is full. If no connector will "
            + $"read that slot again, run: SELECT pg_drop_replication_slot('{slot}');";

        string GetSetting(string name, string fallback) =>
            settings.GetValueOrDefault(name)?.Trim().ToLowerInvariant() ?? fallback;
    }
}
