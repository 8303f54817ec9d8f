using System.Globalization;
using Milena.Client;
using Milena.Model;

namespace Milena.Akka.Persistence.Storage;

/// <summary>
/// Stores the deletion mark of each persistence id: the sequence number up to which its events count as deleted.
/// The mark is stored as text in the state topic, under the key <c>deleted/ID</c>.
/// </summary>
internal sealed class Deletions(Topics topics)
{
    public async Task<long> ReadAsync(string persistenceId, CancellationToken cancellation) =>
        (await ReadMarkAsync(persistenceId, cancellation).ConfigureAwait(false)).SequenceNr;

    /// <summary>Moves the mark forward, never back.</summary>
    public async Task AdvanceAsync(string persistenceId, long sequenceNr, CancellationToken cancellation)
    {
        while (true)
        {
            var mark = await ReadMarkAsync(persistenceId, cancellation).ConfigureAwait(false);
            if (mark.SequenceNr >= sequenceNr)
            {
                return;
            }

            try
            {
                var text = sequenceNr.ToString(CultureInfo.InvariantCulture);
                await topics.Keys.AppendAsync(topics.State, GetMarkKey(persistenceId), mark.Version, text, cancellation)
                    .ConfigureAwait(false);
                return;
            }
            catch (VersionConflictException)
            {
                // Another actor system has advanced the mark, but possibly not far enough. Read it again.
            }
        }
    }

    private static string GetMarkKey(string persistenceId) => $"deleted/{persistenceId}";

    private async Task<(long SequenceNr, long Version)> ReadMarkAsync(
        string persistenceId, CancellationToken cancellation)
    {
        var page = await topics.Keys.ReadLatestAsync<string, string>(
            topics.State, GetMarkKey(persistenceId), cancellation: cancellation)
            .ConfigureAwait(false);
        if (page.Records is not [var last])
        {
            return (0, KeyVersion.None);
        }

        return (long.Parse(last.Value ?? "0", CultureInfo.InvariantCulture), page.Version);
    }
}
