using System.Globalization;
using System.Text;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Platform;

namespace Milena.Client.Hosting;

/// <summary>
/// Handles a record whose processing has failed: retries it in memory, or sends it to a retry topic or to the
/// dead-letter topic.
/// </summary>
internal sealed partial class FailedRecords(
    MilenaClient client,
    RecordForwarder forwarder,
    string group,
    HostedConsumerOptions options,
    TimeProvider time,
    ILogger logger)
{
    private const string RetryPrefix = ForwardedHeaders.RetryPrefix;
    private const string Tombstone = "tombstone";

    private readonly Dictionary<string, int> _retryTopicIndexByName = options.RetryTopics.Index()
        .ToDictionary(entry => entry.Item.Name, entry => entry.Index);

    /// <summary>The group and the first topic of a record in a retry topic; nulls for other records.</summary>
    public static (string? Group, string? Topic) FindRetryOwner(ConsumedRecord<byte[], byte[]> record)
    {
        var part = new RecordPart(record.Topic, isKey: false, record.Headers);
        return (FindRetryHeader(part, "group"), FindRetryHeader(part, "topic"));
    }

    /// <summary>
    /// Prepares a record for the backlog. For a record from a retry topic, restores its original topic, partition and
    /// offset, and computes its remaining delay.
    /// </summary>
    /// <returns>Null if the record is in a retry topic and belongs to another group, which handles it.</returns>
    public PendingRecord? Receive(ConsumedRecord<byte[], byte[]> read)
    {
        if (!_retryTopicIndexByName.TryGetValue(read.Topic, out var index))
        {
            return new PendingRecord(read);
        }

        var part = new RecordPart(read.Topic, isKey: false, read.Headers);
        if (FindRetryHeader(part, "group") is { } owner && owner != group)
        {
            return null;
        }

        var original = RestoreOriginal(read, part);
        // The clock of the member that wrote the record may be ahead.
        var age = TimeSpan.FromTicks(Math.Max(0, (time.GetUtcNow() - read.Timestamp).Ticks));
        var retry = options.RetryTopics[index];
        var wait = retry.ScheduleTopic is null ? retry.Delay - age : TimeSpan.Zero;
        return new PendingRecord(read) { Original = original, RetryTopicCount = index + 1, Wait = wait };
    }

    /// <summary>Finishes the record by writing it to another topic, or sets the wait before its next attempt.</summary>
    /// <param name="isPermanent">
    /// Whether retries would fail in the same way. The record then goes straight to the dead-letter topic.
    /// </param>
    public async Task FailAsync(PendingRecord record, Exception error, bool isPermanent, CancellationToken stopping)
    {
        // Running out of memory is not caused by the record, so it never moves the record to another topic.
        var isFault = !Causes.IsOutOfMemory(error);
        record.FailedAttempts++;
        if (isFault)
        {
            record.Faults++;
        }

        record.RequiresOwnBatch = true;
        var original = record.Original;
        var attempts = record.RetryTopicCount + record.FailedAttempts;
        var topic = ChooseTopic(record, isPermanent);
        var isRetry = topic != options.DeadLetterTopic;

        // For an unreadable record, report the serde's error. The outer exception adds the partition and offset, which
        // have their own headers.
        var cause = isPermanent ? error.InnerException ?? error : error;
        if (isFault
            && topic is not null
            && await TrySendAsync(record, topic, isRetry, cause, stopping).ConfigureAwait(false))
        {
            SetAside(
                logger, isRetry ? LogLevel.Warning : LogLevel.Error, original.TopicPartition, original.Offset,
                attempts, topic, error);
            ConsumerMetrics.CountOutcome(group, original.Topic, isRetry ? "retry_topic" : "dead_letter");
            record.IsFinished = true;
            return;
        }

        record.Wait = new Backoff(options.RetryBackoff, options.RetryBackoffMax).GetDelay(record.FailedAttempts);
        Failed(logger, original.TopicPartition, original.Offset, attempts, record.Wait, error);
        ConsumerMetrics.CountOutcome(group, original.Topic, "repeated");
    }

    private static string? FindRetryHeader(RecordPart part, string name) =>
        part.FindHeader(RetryPrefix + name) is { } bytes ? Encoding.UTF8.GetString(bytes) : null;

    /// <returns>The record as it was in its first topic; unchanged if a retry header is missing or malformed.</returns>
    private static ConsumedRecord<byte[], byte[]> RestoreOriginal(ConsumedRecord<byte[], byte[]> read, RecordPart part)
    {
        if (FindRetryHeader(part, "topic") is not { } topic)
        {
            return read;
        }

        var culture = CultureInfo.InvariantCulture;
        if (!int.TryParse(FindRetryHeader(part, "partition"), culture, out var partition)
            || !long.TryParse(FindRetryHeader(part, "offset"), culture, out var offset)
            || !DateTimeOffset.TryParse(FindRetryHeader(part, "timestamp"), culture, out var timestamp))
        {
            return read;
        }

        var value = FindRetryHeader(part, Tombstone) is null ? read.Value : null;
        return new(topic, partition, offset, timestamp, read.Key, value, ForwardedHeaders.SelectForRetry(read.Headers));
    }

    private static KeyValuePair<string, byte[]?> CreateHeader(string name, string value) =>
        new(name, Encoding.UTF8.GetBytes(value));

    /// <returns>Null if the record stays where it is.</returns>
    private string? ChooseTopic(PendingRecord record, bool isPermanent)
    {
        // A rejection may pass, so the retry topic is tried again until the record can become a dead letter.
        var isExhausted = record.Faults >= options.MaxAttempts;
        var skipsRetryTopics = record.IsRejectedByRetryTopic && isExhausted && options.DeadLetterTopic is not null;
        if (isPermanent || skipsRetryTopics)
        {
            return options.DeadLetterTopic;
        }

        if (options.RetryTopics.Count == 0)
        {
            return isExhausted ? options.DeadLetterTopic : null;
        }

        return options.RetryTopics.ElementAtOrDefault(record.RetryTopicCount)?.Name ?? options.DeadLetterTopic;
    }

    private async Task<bool> TrySendAsync(
        PendingRecord pending, string topic, bool isRetry, Exception cause, CancellationToken stopping)
    {
        var record = pending.Original;
        try
        {
            var error = $"{cause.GetType().FullName}: {cause.Message}";
            var sending = isRetry
                ? SendRetryAsync(record, options.RetryTopics[pending.RetryTopicCount], error, stopping)
                : SendDeadLetterAsync(record, topic, error, stopping);
            await sending.ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (e is ClientException or OperationCanceledException || Causes.IsOutOfMemory(e))
        {
            // Without a dead-letter topic, the retry topic remains the only way out of the partition.
            var hasAlternative = isRetry && options.DeadLetterTopic is not null;
            if (hasAlternative && e is ClientException failure && RecordForwarder.IsRejection(failure.Code))
            {
                pending.IsRejectedByRetryTopic = true;
            }

            NotSetAside(logger, record.TopicPartition, record.Offset, topic, e.Message);
            return false;
        }
    }

    private KeyValuePair<string, byte[]?>[] DescribeOrigin(ConsumedRecord<byte[], byte[]> record, string prefix) =>
    [
        CreateHeader(prefix + "topic", record.Topic),
        CreateHeader(prefix + "partition", $"{record.Partition}"),
        CreateHeader(prefix + "offset", $"{record.Offset}"),
        CreateHeader(prefix + "group", group),
    ];

    private Task<RecordPosition> SendDeadLetterAsync(
        ConsumedRecord<byte[], byte[]> record, string topic, string error, CancellationToken stopping)
    {
        const string Prefix = ForwardedHeaders.DeadLetterPrefix;
        var letter = new ForwardedRecord(topic, record.Key, record.Value, record.Headers)
        {
            Context = [.. DescribeOrigin(record, Prefix), CreateHeader(Prefix + "error", error)],
        };
        return forwarder.SendAsync(letter, stopping);
    }

    private Task SendRetryAsync(
        ConsumedRecord<byte[], byte[]> record, RetryTopic retry, string error, CancellationToken stopping)
    {
        // The origin must arrive whole, because the record is restored from it.
        List<KeyValuePair<string, byte[]?>> headers =
        [
            .. ForwardedHeaders.SelectForRetry(record.Headers),
            .. DescribeOrigin(record, RetryPrefix),
            CreateHeader(RetryPrefix + "timestamp", record.Timestamp.ToString("O", CultureInfo.InvariantCulture)),
        ];
        var errorHeader = CreateHeader(RetryPrefix + "error", error);
        if (retry.ScheduleTopic is not null)
        {
            return ScheduleRetryAsync(record, retry, [.. headers, ForwardedSize.ShortenText(errorHeader)], stopping);
        }

        var forwarded = new ForwardedRecord(retry.Name, record.Key, record.Value, headers) { Context = [errorHeader] };
        return forwarder.SendAsync(forwarded, stopping);
    }

    private async Task ScheduleRetryAsync(
        ConsumedRecord<byte[], byte[]> record,
        RetryTopic retry,
        List<KeyValuePair<string, byte[]?>> headers,
        CancellationToken stopping)
    {
        var target =
            await client.Producer.FindScheduleTargetAsync(retry.ScheduleTopic!, stopping).ConfigureAwait(false);
        if (target != retry.Name)
        {
            throw new ClientException(
                ErrorCode.InvalidTopicException, $"The schedule topic {retry.ScheduleTopic} delivers to {target}.");
        }

        if (record.Value is null)
        {
            // A scheduled record must have a value, so send a tombstone as an empty value with a marker header.
            headers.Add(new(RetryPrefix + Tombstone, "true"u8.ToArray()));
        }

        // Each schedule has its own id, so that failed records of one key do not replace each other.
        await client.ScheduleAsync(
            retry.ScheduleTopic!, record.Key, record.Value ?? [], time.GetUtcNow() + retry.Delay,
            $"{Guid.CreateVersion7():N}", headers, stopping)
            .ConfigureAwait(false);
    }

    [LoggerMessage(Level = LogLevel.Error,
        Message = "{Partition}, offset {Offset}: attempt {Attempts} to process the record has failed. The next one begins in {Wait}")]
    private static partial void Failed(
        ILogger logger, TopicPartition partition, long offset, int attempts, TimeSpan wait, Exception error);

    [LoggerMessage(
        Message = "{Partition}, offset {Offset}: attempt {Attempts} to process the record has failed. It is now in the topic {Topic}")]
    private static partial void SetAside(
        ILogger logger,
        LogLevel level,
        TopicPartition partition,
        long offset,
        int attempts,
        string topic,
        Exception error);

    [LoggerMessage(
        Level = LogLevel.Error,
        Message = "{Partition}, offset {Offset}: the record cannot be sent to the topic {Topic}: {Reason}")]
    private static partial void NotSetAside(
        ILogger logger, TopicPartition partition, long offset, string topic, string reason);
}
