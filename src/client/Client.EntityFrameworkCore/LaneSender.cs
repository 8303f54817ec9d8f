using Milena.Model;

namespace Milena.Client.EntityFrameworkCore;

/// <summary>
/// Sends the rows of a lane in order, with one batch in flight, so that no row overtakes one that the broker rejects.
/// </summary>
internal sealed class LaneSender(MilenaClient client) : IAsyncDisposable
{
    /// <summary>
    /// A rejection fails all runs of a batch. Single rows have another producer, so that an error there is the row's
    /// own.
    /// </summary>
    private readonly Producer _runProducer = client.CreateProducer(client.Options.Producer);

    /// <summary>Whether an error is caused by the content of a record, and not by its topic or the cluster.</summary>
    public static bool IsRejection(ErrorCode code) =>
        code is ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge or ErrorCode.InvalidRecord
            or ErrorCode.InvalidTimestamp;

    /// <param name="mayBegin">Whether another batch may be sent.</param>
    /// <returns>How many rows were acknowledged, and the error of the next row if that has failed.</returns>
    public async Task<(int Sent, Exception? Error)> SendAsync(
        List<OutboxRecord> lane, Func<bool> mayBegin, CancellationToken givingUp)
    {
        var sent = 0;
        var maxRows = lane.Count;
        while (sent < lane.Count && mayBegin())
        {
            var run = TakeRun(lane, sent, maxRows);
            try
            {
                sent += await SendRunAsync(run, givingUp).ConfigureAwait(false);
            }
            catch (ClientException e) when (run.Count > 1 && IsRejection(e.Code))
            {
                // Nothing was written. Shorter runs find the row that is at fault, or the size that the topic takes.
                maxRows = run.Count / 2;
            }
            catch (OperationCanceledException)
            {
                return (sent, new TimeoutException("No broker has acknowledged the record in time."));
            }
            catch (Exception e)
            {
                return (sent, e);
            }
        }

        return (sent, null);
    }

    public ValueTask DisposeAsync() => _runProducer.DisposeAsync();

    private static List<OutboxRecord> TakeRun(List<OutboxRecord> lane, int start, int maxRows)
    {
        var first = lane[start];
        // A row that has failed before would probably fail the runs of other keys too.
        if (first.Key is null || first.Failures > 0)
        {
            return [first];
        }

        // A lane is a hash, so it may hold several keys.
        bool HasSameKey(OutboxRecord row) =>
            row.Topic == first.Topic && row.Key is not null && row.Key.AsSpan().SequenceEqual(first.Key);
        return [.. lane.Skip(start).Take(maxRows).TakeWhile(HasSameKey)];
    }

    private async Task<int> SendRunAsync(List<OutboxRecord> run, CancellationToken givingUp)
    {
        var first = run[0];
        if (run.Count > 1)
        {
            var records = run.Select(
                row => new RunRecord(row.Value, OutboxHeaders.Unpack(row.Headers), row.TimestampMs));
            return await _runProducer.SendRunAsync(first.Topic, first.Key!, records, givingUp).ConfigureAwait(false);
        }

        await client.Producer.SendAsync(
            first.Topic, first.Key, first.Value, OutboxHeaders.Unpack(first.Headers), partition: null,
            DateTimeOffset.FromUnixTimeMilliseconds(first.TimestampMs), givingUp).ConfigureAwait(false);
        return 1;
    }
}
