using System.Text.Json.Nodes;

namespace Milena.Operations.Mirrors.Services;

/// <summary>
/// Prevents a copied PostgreSQL connector from silently skipping ahead to its replication slot after a failover.
/// </summary>
/// <remarks>
/// The original connector advances the slot once the source cluster has the changes, so the slot may be past records
/// that were never mirrored. The connector normally accepts a slot that is ahead of a Debezium offset. If the offset
/// has the <c>leads_slot</c> flag, the connector instead fails or reads all rows again.
/// </remarks>
internal static class SlotOffsets
{
    private const string ConnectorClass = "PostgresConnector";
    private const string LeadsSlot = "leads_slot";

    /// <param name="offsets">Offsets that may be older than the original's last ones.</param>
    /// <returns>The flagged offsets for a PostgreSQL connector; the unchanged offsets for any other.</returns>
    public static Dictionary<string, string> Guard(ListedConnector original, Dictionary<string, string> offsets)
    {
        var className = original.Settings.GetValueOrDefault("connector.class")?.Split('.')[^1];
        if (className != ConnectorClass)
        {
            return offsets;
        }

        return offsets.ToDictionary(offset => offset.Key, offset => AddLeadsSlotFlag(offset.Value));
    }

    private static string AddLeadsSlotFlag(string json)
    {
        var offset = JsonNode.Parse(json)!;
        offset[LeadsSlot] = true;
        return ListedConnector.ToSortedJson(offset);
    }
}
