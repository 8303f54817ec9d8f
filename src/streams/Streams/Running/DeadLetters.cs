using System.Globalization;
using System.Text;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>
/// Writes skipped records unchanged to the dead letter topic, with headers that describe the error. The header names
/// are those of Kafka Streams.
/// </summary>
internal static class DeadLetters
{
    /// <summary>For the headers of a trace, and because the producer estimates a record's size generously.</summary>
    private const int ReservedBytes = 1024;

    public static void Write(Producer producer, ApplicationSetup setup, FailedRecord failed)
    {
        if (setup.Options.DeadLetterTopic is not { } topic)
        {
            return;
        }

        var record = failed.Record;
        KeyValuePair<string, byte[]?>[] context =
        [
            CreateHeader("__streams.errors.exception", failed.Error.GetType().FullName!),
            CreateHeader("__streams.errors.message", failed.Error.Message),
            CreateHeader("__streams.errors.stacktrace", failed.Error.ToString()),
            CreateHeader("__streams.errors.topic", record.Topic),
            CreateHeader("__streams.errors.partition", record.Partition.ToString(CultureInfo.InvariantCulture)),
            CreateHeader("__streams.errors.offset", record.Offset.ToString(CultureInfo.InvariantCulture)),
        ];

        // Measured beforehand, because a rejected record would fail the thread's commit.
        var maxBytes = setup.Options.Producer.MaxRequestBytes - ReservedBytes;
        var headers = ForwardedSize.ShrinkContext(context)
            .Select(shrunk => ForwardedHeaders.AppendContext(record.Headers, shrunk))
            .FirstOrDefault(all => ForwardedSize.MeasureBatch(record.Key, record.Value, all) <= maxBytes)
            ?? record.Headers;

        // This only queues the record. The next commit waits for its delivery, and fails if it cannot be written.
        producer.PostAsync(topic, record.Key, record.Value, headers, timestamp: record.Timestamp)
            .AsTask()
            .GetAwaiter()
            .GetResult();
    }

    private static KeyValuePair<string, byte[]?> CreateHeader(string name, string value) =>
        new(name, Encoding.UTF8.GetBytes(value));
}
