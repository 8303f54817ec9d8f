using System.Diagnostics;
using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Status;

/// <summary>Notices that a running query writes results which retention deletes at its next check.</summary>
/// <remarks>
/// Brokers delete a segment by its newest record, so old results among recent ones stay. Hence only the topic's newest
/// record counts.
/// </remarks>
internal sealed class ExpiringResults(Plan query, AdminClient admin)
{
    /// <summary>Younger results need no look at the topic's settings: a shorter retention is a choice.</summary>
    private const long MinAgeMs = TimeSpan.MillisecondsPerHour;

    private long _checkedCount;
    private volatile Expiry? _last;

    /// <summary>Whether it has happened lately, and the topic's retention is still too short.</summary>
    public bool AreResultsExpiring => _last is { } last && Stopwatch.GetElapsedTime(last.FoundAt) < DropReport.Window;

    /// <param name="writtenCount">How many results this node has written so far.</param>
    /// <exception cref="ClientException">The cluster does not respond, or denies a request.</exception>
    public async Task RefreshAsync(long writtenCount, CancellationToken cancellation)
    {
        // A table's topic is compacted, or has the retention that its windows ask for.
        var hasNewResults = !query.Sink.IsTable && writtenCount > _checkedCount;
        _checkedCount = writtenCount;
        var ageMs = hasNewResults ? await MeasureNewestAgeMsAsync(cancellation) : 0;
        if (ageMs > MinAgeMs && await ExpiresBeforeInputAsync(ageMs, cancellation))
        {
            _last = new Expiry(ageMs, Stopwatch.GetTimestamp());
        }
        else if (AreResultsExpiring && !await IsExpiredAsync(query.Sink, _last!.AgeMs, cancellation))
        {
            _last = null;
        }
    }

    /// <returns>0 if the topic is empty.</returns>
    private async Task<long> MeasureNewestAgeMsAsync(CancellationToken cancellation)
    {
        var newest =
            await admin.ListOffsetsAsync(query.Sink.Topic, OffsetSpec.MaxTimestamp, cancellation: cancellation);
        var age = DateTimeOffset.UtcNow - newest.Values.Max(found => found.Timestamp);
        return (long)(age?.TotalMilliseconds ?? 0);
    }

    /// <summary>A query that reads a stream from its start meets records that are just expiring there too.</summary>
    private async Task<bool> ExpiresBeforeInputAsync(long ageMs, CancellationToken cancellation)
    {
        if (!await IsExpiredAsync(query.Sink, ageMs, cancellation))
        {
            return false;
        }

        foreach (var stream in query.Sources.Where(source => !source.IsTable))
        {
            if (stream.TimeColumn is not null || !await IsExpiredAsync(stream, ageMs, cancellation))
            {
                return true;
            }
        }

        return query.Sink.TimeColumn is not null;
    }

    private async Task<bool> IsExpiredAsync(Source source, long ageMs, CancellationToken cancellation) =>
        await ExpiryWarning.FindRetentionMsAsync(admin, source.Topic, cancellation) < ageMs;

    private sealed record Expiry(long AgeMs, long FoundAt);
}
