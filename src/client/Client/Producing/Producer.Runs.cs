using Milena.Model;

namespace Milena.Client;

/// <summary>One of several records of a key that are written together.</summary>
internal sealed record RunRecord(
    byte[]? Value, IReadOnlyList<KeyValuePair<string, byte[]?>>? Headers, long TimestampMs);

public sealed partial class Producer
{
    /// <summary>
    /// Writes a run: consecutive records of one key that go into a single batch and succeed or fail together. No
    /// record can therefore overtake a rejected one.
    /// </summary>
    /// <remarks>
    /// A rejection fails the whole batch, which may also hold other runs. Use a producer that sends only runs.
    /// </remarks>
    /// <returns>How many records were written: as many as fit into a batch, and at least one.</returns>
    /// <exception cref="ClientException">The batch has failed.</exception>
    internal async Task<int> SendRunAsync(
        string topic, byte[] key, IEnumerable<RunRecord> records, CancellationToken cancellation)
    {
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null;
        var activity = StartSendActivity(topic, ref headers);
        var count = 0;
        await TrackSendActivity(activity, AppendRunAndWaitAsync()).ConfigureAwait(false);
        return count;

        async ValueTask<RecordPosition> AppendRunAndWaitAsync()
        {
            var run = TakeRecordsForOneBatch(key, records);
            count = run.Count;
            var accumulator = GetAccumulatorForSend(topic, run[0].AsOutgoing());
            var last = await accumulator.AppendRunAsync(run, cancellation).ConfigureAwait(false);
            var acknowledgement = new ValueTask<RecordPosition>(last.Batch, last.Index);
            return await acknowledgement.AsTask().WaitAsync(cancellation).ConfigureAwait(false);
        }
    }

    private List<OwnedRecord> TakeRecordsForOneBatch(byte[] key, IEnumerable<RunRecord> records)
    {
        var maxBytes = Math.Min(Math.Min(_options.BatchBytes, _options.MaxRequestBytes), _options.BufferBytes);
        long bytes = RecordBatchHeader.Size;
        List<OwnedRecord> run = [];
        foreach (var (value, headers, timestampMs) in records.Take(ProducerBatch.MaxRecords))
        {
            var tracedHeaders = ClientTelemetry.IsTracing ? ClientTelemetry.WithTrace(headers) : headers;
            var record = new OutgoingRecord(
                key, hasKey: true, value, value is not null, tracedHeaders, partition: null, timestampMs,
                isPosted: false);
            bytes += record.Bytes;
            if (run.Count > 0 && bytes > maxBytes)
            {
                break;
            }

            run.Add(record.ToOwned());
        }

        return run;
    }
}
