using System.Globalization;
using System.Text;
using Milena.Client;

namespace Milena.Streams;

/// <summary>
/// Writes skipped records unchanged to the dead letter topic, with headers that describe the error. The header names
/// are those of Kafka Streams.
/// </summary>
internal static class DeadLetters
{
    public static void Write(Producer producer, ApplicationSetup setup, FailedRecord failed)
    {
        if (setup.Options.DeadLetterTopic is not { } topic)
        {
            return;
        }

        var record = failed.Record;
        KeyValuePair<string, byte[]?>[] headers =
        [
            .. record.Headers,
            CreateHeader("__streams.errors.exception", failed.Error.GetType().FullName!),
            CreateHeader("__streams.errors.message", failed.Error.Message),
            CreateHeader("__streams.errors.stacktrace", failed.Error.ToString()),
            CreateHeader("__streams.errors.topic", record.Topic),
            CreateHeader("__streams.errors.partition", record.Partition.ToString(CultureInfo.InvariantCulture)),
            CreateHeader("__streams.errors.offset", record.Offset.ToString(CultureInfo.InvariantCulture)),
        ];
        // This only queues the record. The next commit waits for its delivery, and fails if it cannot be written.
        producer.PostAsync(topic, record.Key, record.Value, headers, timestamp: record.Timestamp)
            .AsTask()
            .GetAwaiter()
            .GetResult();
    }

    private static KeyValuePair<string, byte[]?> CreateHeader(string name, string value) =>
        new(name, Encoding.UTF8.GetBytes(value));
}
