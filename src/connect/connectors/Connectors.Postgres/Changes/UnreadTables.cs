using Npgsql;

namespace Milena.Connectors.Postgres;

/// <summary>
/// Reports configured tables that are not being captured. It polls, because the server sends no notification when a
/// table leaves the publication.
/// </summary>
internal sealed class UnreadTables(Server server, CaptureSettings settings, IPluginContext context)
{
    private const string StatusKey = "tables";

    private readonly TableCatalog _catalog = new(server, settings);
    private readonly KeyNotes _keys = new(context);
    private readonly LoggingNotes _logging = new(settings, context);
    private readonly ReplicationNotes _replication = new(settings, context);
    private (string? Sentence, bool IsFailure)? _reported;

    /// <summary>
    /// Polls the publication until cancelled. It uses its own connection, so that a slow response delays no change.
    /// </summary>
    public async Task WatchAsync(CancellationToken cancellation)
    {
        while (!cancellation.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(settings.ListInterval, cancellation);
                await using var connection = await server.OpenAsync(cancellation);
                await ReportAsync(connection, settings.Publication, cancellation);
            }
            catch (Exception) when (cancellation.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e) when (Server.IsServerError(e))
            {
                // A reported failure stays until a successful listing clears it.
                if (_reported is not { IsFailure: true })
                {
                    ReportIfChanged(
                        $"The tables of the publication {settings.Publication} cannot be listed: {e.Message}",
                        isFailure: false);
                }
            }
        }
    }

    /// <param name="publication">Null in snapshot-only mode.</param>
    public async Task ReportAsync(NpgsqlConnection connection, string? publication, CancellationToken cancellation)
    {
        var storedTables = await StoredTable.ListAsync(connection, settings, publication, cancellation);
        if (publication is not null)
        {
            await _replication.ReportAsync(connection, cancellation);
            _logging.Report(storedTables);
        }

        _keys.Report(storedTables, hasChanges: publication is not null);
        var tables = await _catalog.ListAsync(connection, publication, cancellation);
        var unmatchedPatterns = settings.FindUnused(tables);
        var isFailure = false;
        if (publication is not null && (unmatchedPatterns.Count > 0 || tables.Count == 0))
        {
            // A configured table that does not exist yet is not a failure, as long as other tables are captured.
            var existing = await _catalog.ListAsync(connection, publication: null, cancellation);
            if (tables.Count == 0)
            {
                isFailure = unmatchedPatterns.Count > 0 || existing.Count > 0;
            }
            else
            {
                isFailure = unmatchedPatterns.Except(settings.FindUnused(existing)).Any();
            }
        }

        var place = publication is null ? "the database" : $"the publication {publication}";
        var fix = isFailure
            ? $" ALTER PUBLICATION {publication} ADD TABLE adds one; its changes until then are not read."
            : "";
        string? message = null;
        if (unmatchedPatterns.Count > 0)
        {
            message = $"Nothing is read for {string.Join(", ", unmatchedPatterns)}: {place} has no such table.{fix}";
        }
        else if (isFailure)
        {
            message = $"Nothing is read: {place} has none of the connector's tables.{fix}";
        }

        ReportIfChanged(message, isFailure);
    }

    private void ReportIfChanged(string? sentence, bool isFailure)
    {
        if (_reported == (sentence, isFailure))
        {
            return;
        }

        _reported = (sentence, isFailure);
        if (isFailure)
        {
            context.ReportFailure(StatusKey, sentence);
        }
        else
        {
            context.ReportStatus(StatusKey, sentence);
        }
    }
}
