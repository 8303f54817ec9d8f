using System.Text.Json.Nodes;

namespace Milena.Operations.Mirrors.Services;

/// <summary>
/// Keeps the copy of a connector for PostgreSQL from skipping to its replication slot after a failover. No I/O.
/// </summary>
/// <remarks>
/// The original confirms changes to the slot once the source has them, so the slot may be beyond records that never
/// arrived. The connector accepts a slot that is ahead of an offset of Debezium. With <c>leads_slot</c>, it fails or
/// reads all rows again.
/// </remarks>
internal static class SlotOffsets
{
    private const string ConnectorClass = "PostgresConnector";
    private const string LeadsSlot = "leads_slot";

    /// <param name="offsets">Offsets that may be older than the original's last ones.</param>
    /// <returns>The same offsets for any other connector.</returns>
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
