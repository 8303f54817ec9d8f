using Microsoft.Extensions.Logging;
using Milena.ObjectStorage;

namespace Milena.Connectors.S3;

/// <summary>
/// Raises an alert if a partition's first object replaces one with other records. That happens if a topic was created
/// again, and the worker does not know which log the sink has read before.
/// </summary>
/// <remarks>
/// A restarted task also replaces objects, so the name alone proves nothing. But an object that is older than a record
/// cannot contain it. That depends on the producer's clock, so the task continues.
/// </remarks>
internal sealed partial class OverwriteCheck(SinkDependencies sink)
{
    /// <summary>How far a producer's clock may be ahead of the store's.</summary>
    private static readonly TimeSpan MaxClockDifference = TimeSpan.FromMinutes(15);

    private (string ObjectName, string Topic, DateTimeOffset Timestamp)? _first;
    private bool _isDone;

    /// <summary>Call it with the first record after each rotation.</summary>
    public void NoteObject(OpenObject open, SinkRecord record, DateTimeOffset now)
    {
        // A timestamp in the future does not tell when the record was produced.
        if (record.Timestamp is { } timestamp && timestamp <= now)
        {
            _first ??= (open.Name, open.Topic, timestamp);
        }
    }

    /// <summary>Call it before objects are stored. It makes at most one successful request.</summary>
    /// <exception cref="StoreException">The store is unavailable or overloaded.</exception>
    public async Task CheckAsync(CancellationToken cancellation)
    {
        if (_isDone || _first is not var (name, topic, timestamp))
        {
            return;
        }

        var stored = await ListObjectsAsync($"{name}.", cancellation);
        _isDone = true;

        // If a listing has no time, a bucket returns the start of 1970 or the default value.
        var withTime = stored.Where(listed => listed.Written > DateTimeOffset.UnixEpoch);
        if (withTime.Any(listed => timestamp - listed.Written > MaxClockDifference))
        {
            sink.Context.ReportDataLoss(
                $"objects of {topic}",
                $"The sink overwrites objects that are older than their new records, such as {name}. They may belong "
                + $"to an earlier topic of this name. To keep the others, give the sink a new {SinkConfig.TopicsDir}.");
        }
    }

    /// <returns>Empty if the store refuses: a sink needs no permission to list objects.</returns>
    private async Task<IReadOnlyList<ListedObject>> ListObjectsAsync(string prefix, CancellationToken cancellation)
    {
        try
        {
            return await sink.Store.Bucket.ListAsync(prefix, () => { }, cancellation);
        }
        catch (IOException e) when (e is not StoreException { IsTemporary: true })
        {
            NotChecked(sink.Context.Logger, prefix, e.Message);
            return [];
        }
    }

    [LoggerMessage(
        Level = LogLevel.Information, Message = "The sink cannot check whether it overwrites {Prefix}*: {Reason}")]
    private static partial void NotChecked(ILogger log, string prefix, string reason);
}
