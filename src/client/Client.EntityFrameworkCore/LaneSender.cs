using Milena.Model;

namespace Milena.Client.EntityFrameworkCore;

/// <summary>
/// Sends the rows of a lane in order, with one batch in flight, so that no row overtakes one that the broker rejects.
/// </summary>
/// <remarks>
/// A lane holds the outbox rows whose topic and key have the same hash. A run is a sequence of consecutive rows with
/// the same topic and key, which are sent in one batch.
/// </remarks>
internal sealed class LaneSender(MilenaClient client) : IAsyncDisposable
{
    /// <summary>
    /// Sends runs of several rows. When the broker rejects a batch, all runs in it fail. Single rows use the
    /// forwarder instead, so that a rejected run cannot fail them.
    /// </summary>
    private readonly Producer _runProducer = client.CreateProducer(client.Options.Producer);

    private readonly RecordForwarder _forwarder = new(client, client.Options.Producer);

    /// <summary>
    /// Checks that the topic exists, if one of its rows has a delivery time. Sending would create an ordinary topic,
    /// which never delivers them. A cancellation alone cannot be told from an ordinary tombstone, which must not wait.
    /// </summary>
    /// <returns>Null if the rows may be sent.</returns>
    public async Task<Exception?> CheckScheduleTopicAsync(string topic, IEnumerable<OutboxRecord> rows)
    {
        try
        {
            if (rows.Any(HasDeliveryTime))
            {
                await client.Admin.DescribeTopicAsync(topic).ConfigureAwait(false);
            }

            return null;
        }
        catch (ClientException e) when (e.Code == ErrorCode.UnknownTopicOrPartition)
        {
            return new ClientException(
                e.Code, $"The schedule topic '{topic}' is missing. Create it with {Schedules.TargetSetting}.", e);
        }
        catch (Exception e)
        {
            // A round that throws deletes no rows, so it would send those of other topics again and again.
            return e;
        }
    }

    /// <param name="canSendBatch">Whether another batch may be sent.</param>
    /// <returns>How many rows were acknowledged, and the error of the next row if that has failed.</returns>
    public async Task<(int Sent, Exception? Error)> SendAsync(
        List<OutboxRecord> lane, Func<bool> canSendBatch, CancellationToken cancellation)
    {
        var sent = 0;
        var maxRows = lane.Count;
        while (sent < lane.Count && canSendBatch())
        {
            var run = TakeRun(lane, sent, maxRows);
            try
            {
                sent += await SendRunAsync(run, cancellation).ConfigureAwait(false);
            }
            catch (ClientException e) when (run.Count > 1 && RecordForwarder.IsRejection(e.Code))
            {
                // Nothing was written. Halve the run until it isolates the invalid row or fits the topic's size limit.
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

    public async ValueTask DisposeAsync()
    {
        await _runProducer.DisposeAsync().ConfigureAwait(false);
        await _forwarder.DisposeAsync().ConfigureAwait(false);
    }

    private static bool HasDeliveryTime(OutboxRecord row) =>
        OutboxHeaders.Unpack(row.Headers).Exists(header => header.Key is Schedules.AtHeader or Schedules.AfterHeader);

    private static List<OutboxRecord> TakeRun(List<OutboxRecord> lane, int start, int maxRows)
    {
        var first = lane[start];
        // Send a row alone if it has failed before. It would probably fail other keys' runs in the same batch.
        if (first.Key is null || first.Failures > 0)
        {
            return [first];
        }

        // A lane is a hash, so it may hold several keys.
        bool HasSameKey(OutboxRecord row) =>
            row.Topic == first.Topic && row.Key is not null && row.Key.AsSpan().SequenceEqual(first.Key);
        return [.. lane.Skip(start).Take(maxRows).TakeWhile(HasSameKey)];
    }

    private async Task<int> SendRunAsync(List<OutboxRecord> run, CancellationToken cancellation)
    {
        var first = run[0];
        if (run.Count > 1)
        {
            var records = run.Select(
                row => new RunRecord(row.Value, OutboxHeaders.Unpack(row.Headers), row.TimestampMs));
            return await _runProducer.SendRunAsync(first.Topic, first.Key!, records, cancellation)
                .ConfigureAwait(false);
        }

        var record = new ForwardedRecord(first.Topic, first.Key, first.Value, OutboxHeaders.Unpack(first.Headers))
        {
            Timestamp = DateTimeOffset.FromUnixTimeMilliseconds(first.TimestampMs),
        };
        await _forwarder.SendAsync(record, cancellation).ConfigureAwait(false);
        return 1;
    }
}
