using System.Globalization;
using Milena.Client;
using Milena.Connect.Api;

namespace Milena.Connect.Runtime;

/// <summary>Converts and transforms consumed records for a sink, and skips those that cannot be read.</summary>
internal sealed class SinkRecords(
    ErrorPolicy errors,
    RecordConverters converters,
    TransformChain transforms,
    DeadLetters? deadLetters,
    SinkHistories histories) : IDisposable
{
    /// <summary>Adds records in their order, and waits until the skipped ones are in the dead letter queue.</summary>
    /// <remarks>
    /// The wait cannot be deferred to the worker's commit. A sink that stores its own offsets moves past a skipped
    /// record as soon as it writes the next one.
    /// </remarks>
    /// <exception cref="ConnectException">A record cannot be read, and the settings do not tolerate that.</exception>
    public async Task AddAsync(
        SinkBatch batch,
        IReadOnlyList<ConsumedRecord<byte[], byte[]>> records,
        SinkPositions positions,
        CancellationToken cancellation)
    {
        var hasSkipped = false;
        foreach (var record in records)
        {
            var partition = new SinkPartition(record.Topic, record.Partition);
            if (!positions.Partitions.Contains(partition))
            {
                // The partition was revoked after the record was read.
                continue;
            }

            var attempt = await errors.ProcessRecordAsync<ConsumedRecord<byte[], byte[]>, SinkRecord>(
                record,
                (consumedRecord, processing) => ConvertAndTransformAsync(consumedRecord, processing, cancellation),
                cancellation);
            if (attempt.Failure is { } failure)
            {
                var origin = new RecordOrigin(record.Topic, record.Partition, record.Offset);
                errors.ReportSkippedRecord(failure, () => Describe(origin, record.Timestamp), origin);
                if (deadLetters is not null)
                {
                    await deadLetters.AddAsync(record, failure, cancellation);
                }

                hasSkipped = true;
            }
            else if (attempt.Result is { } result)
            {
                deadLetters?.TrackOriginal(result, record);
            }

            positions.MarkRead(partition, record.Offset);
            batch.Add(partition, record.Offset, attempt.Result);
        }

        if (hasSkipped && deadLetters is not null)
        {
            await deadLetters.FlushAsync(cancellation);
        }
    }

    public static string Describe(RecordOrigin origin, DateTimeOffset? timestamp) =>
        $"topic='{origin.Topic}', partition={origin.Partition}, offset={origin.Offset}, "
        + $"timestamp={timestamp?.ToUnixTimeMilliseconds().ToString(CultureInfo.InvariantCulture)}";

    public void Dispose()
    {
        transforms.Dispose();
        converters.Dispose();
    }

    /// <returns>Null for a record that a transform has left out.</returns>
    private async ValueTask<SinkRecord?> ConvertAndTransformAsync(
        ConsumedRecord<byte[], byte[]> record, ProcessingContext processing, CancellationToken cancellation)
    {
        processing.Set(ErrorStage.KeyConverter, converters.KeyClass);
        var key = await converters.Key.ReadAsync(record.Topic, record.Headers, record.Key, cancellation);
        processing.Set(ErrorStage.ValueConverter, converters.ValueClass);
        var value = await converters.Value.ReadAsync(record.Topic, record.Headers, record.Value, cancellation);
        processing.Set(ErrorStage.HeaderConverter, converters.HeaderClass);
        List<Header> headers = [];
        foreach (var (name, bytes) in record.Headers)
        {
            var header = converters.Header.Read(record.Topic, name, bytes);
            headers.Add(new Header(name, header.Schema, header.Value));
        }

        var history = histories[new SinkPartition(record.Topic, record.Partition)];
        var origin = new RecordOrigin(record.Topic, record.Partition, history.ToSinkOffset(record.Offset));
        var converted = new SinkRecord(origin, key.Schema, key.Value, value.Schema, value.Value, record.Timestamp)
        {
            Headers = headers,
            History = history,
        };
        return (SinkRecord?)transforms.Apply(converted, processing);
    }
}
