using Npgsql;

namespace Milena.Connectors.Postgres;

/// <summary>Reports slots that fill the server's disk, and a publication that overrides the settings.</summary>
internal sealed class ReplicationNotes(CaptureSettings settings, IPluginContext context)
{
    /// <summary>A slot without a reader may belong to a stopped or deleted connector, which cannot report it.</summary>
    private const string LargeSlotsSql = """
        SELECT slot_name::text FROM pg_catalog.pg_replication_slots
        WHERE slot_type = 'logical' AND (slot_name = $1 OR NOT active)
          AND CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END - restart_lsn
            > pg_size_bytes(current_setting('max_wal_size'))
        ORDER BY 1
        """;

    private const string DisabledOptionsSql = """
        SELECT o.key FROM pg_catalog.pg_publication p, jsonb_each_text(to_jsonb(p)) o
        WHERE p.pubname = $1 AND o.value = 'false'
        """;

    private static readonly (string Code, string Option, string Name)[] Operations =
    [
        ("c", "pubinsert", "inserts"),
        ("u", "pubupdate", "updates"),
        ("d", "pubdelete", "deletes"),
        ("t", "pubtruncate", "truncations"),
    ];

    private (string? Slots, string? Publication)? _reported;

    public async Task ReportAsync(NpgsqlConnection connection, CancellationToken cancellation)
    {
        var slots = await QueryNamesAsync(connection, LargeSlotsSql, settings.Slot, cancellation);
        var options = await QueryNamesAsync(connection, DisabledOptionsSql, settings.Publication, cancellation);
        var notes = (Slots: DescribeSlots(slots), Publication: DescribePublication(options));
        if (notes == _reported)
        {
            return;
        }

        _reported = notes;
        context.ReportStatus("publication", notes.Publication);
        if (slots.Contains(settings.Slot))
        {
            context.ReportFailure("slots", notes.Slots);
        }
        else
        {
            context.ReportStatus("slots", notes.Slots);
        }
    }

    private static string? DescribeSlots(List<string> slots)
    {
        if (slots.Count == 0)
        {
            return null;
        }

        return "Replication slots hold more log than max_wal_size, and can fill the server's disk: "
            + $"{string.Join(", ", slots)}. Let their readers catch up, end old transactions, or drop unused slots.";
    }

    private string? DescribePublication(List<string> disabledOptions)
    {
        var sentences = new List<string>();
        var omitted = Operations
            .Where(operation => disabledOptions.Contains(operation.Option) && !settings.Skips(operation.Code))
            .Select(operation => operation.Name)
            .ToList();
        if (omitted.Count > 0)
        {
            sentences.Add($"The publication {settings.Publication} leaves out {string.Join(", ", omitted)}.");
        }

        if (settings.PublishesThroughRoot && disabledOptions.Contains("pubviaroot"))
        {
            sentences.Add(
                $"{CaptureConfig.PublishViaPartitionRoot} has no effect, because the publication "
                + $"{settings.Publication} exists without that option.");
        }

        return sentences.Count == 0 ? null : string.Join(' ', sentences);
    }

    private static async Task<List<string>> QueryNamesAsync(
        NpgsqlConnection connection, string query, string parameter, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand(query, connection);
        command.Parameters.Add(new NpgsqlParameter { Value = parameter });
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        var names = new List<string>();
        while (await reader.ReadAsync(cancellation))
        {
            names.Add(reader.GetString(0));
        }

        return names;
    }
}
