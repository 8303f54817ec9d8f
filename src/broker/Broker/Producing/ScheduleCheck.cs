using System.Globalization;
using System.Text;
using Milena.Broker.Keys;
using Milena.Metadata.Configs;
using Milena.Metadata.Image;
using Milena.Model;
using Milena.Settings;

namespace Milena.Broker.Producing;

/// <summary>
/// Validates a batch for a schedule topic, whose records are delivered to a target topic at a later time. Records that
/// the target would reject are rejected now, while the producer can still be told.
/// </summary>
/// <remarks>The node's authorizer has already required the permission to write to the target.</remarks>
internal sealed class ScheduleCheck : IRecordCheck
{
    /// <summary>An upper bound for the lengths and deltas of one record.</summary>
    private const int RecordOverheadBytes = 32;

    private static readonly byte[] AtHeader = Encoding.ASCII.GetBytes(Schedules.AtHeader);
    private static readonly byte[] AfterHeader = Encoding.ASCII.GetBytes(Schedules.AfterHeader);
    private static readonly byte[] KeyHeader = Encoding.ASCII.GetBytes(Schedules.KeyHeader);
    private static readonly byte[] OutboxIdHeader = Encoding.ASCII.GetBytes(ForwardedHeaders.OutboxId);

    private readonly KeyPlacement _placement;
    private readonly int _maxBytes;
    private readonly bool _isPaused;
    private readonly string _target;
    private readonly string? _targetProblem;
    private readonly int _targetMaxBytes;
    private readonly bool _targetNeedsKeys;
    private readonly bool _targetIndexesKeys;
    private readonly SchemaCheck? _targetSchemas;
    private readonly long _nowMs;

    /// <summary>Null if the broker's time replaces the timestamps.</summary>
    private readonly long? _baseTimestampMs;

    public ScheduleCheck(
        BrokerContext broker,
        TopicPartition partition,
        string target,
        SchemaCheck? targetSchemas,
        in RecordBatchHeader header,
        in BatchRules rules)
    {
        var image = broker.Image;
        _placement = new KeyPlacement(image, partition);
        _maxBytes = rules.MaxMessageBytes;
        _isPaused = ScheduleTopics.IsPaused(image, partition.Topic)
            || RestoringTopics.IsRestoring(image, partition.Topic);
        _target = target;
        _targetProblem = ScheduleTopics.FindTargetProblem(image, target);
        _targetMaxBytes = int.Parse(
            broker.Configs.TopicValue(image, target, "max.message.bytes")!, CultureInfo.InvariantCulture);
        _targetNeedsKeys = broker.Configs.TopicValue(image, target, "cleanup.policy")!.Contains(
            "compact", StringComparison.Ordinal);
        _targetIndexesKeys = KeyIndexRules.IsOn(image.ConfigOf(ConfigResource.Topic(target)));
        _targetSchemas = targetSchemas;
        _nowMs = rules.NowMs;
        _baseTimestampMs = rules.TimestampType == TimestampType.LogAppendTime ? null : header.BaseTimestamp;
    }

    public string? FindProblem(in RecordView record)
    {
        if (FindKeyProblem(record) is { } keyProblem)
        {
            return keyProblem;
        }

        // The record as the target will receive it. A header can override its key.
        var delivered = record;
        var timeHeaderCount = 0;
        var dueMs = 0L;
        var addedBytes = 0;
        var headers = record.Headers;
        while (headers.TryRead(out var name, out var hasValue, out var value))
        {
            if (name.SequenceEqual(KeyHeader))
            {
                delivered = record with { HasKey = hasValue, Key = value };
            }
            else if (name.SequenceEqual(OutboxIdHeader))
            {
                // The delivered id names the target.
                addedBytes += _target.Length;
            }
            else if (name.SequenceEqual(AtHeader) || name.SequenceEqual(AfterHeader))
            {
                timeHeaderCount++;
                if (ParseDueTime(name.SequenceEqual(AtHeader), value, record.TimestampDelta, out dueMs)
                    is { } timeProblem)
                {
                    return timeProblem;
                }
            }
        }

        if (!record.HasValue)
        {
            if (timeHeaderCount > 0)
            {
                return "A record without a value cancels its schedule at once, and cannot have a delivery time.";
            }

            return null;
        }

        if (timeHeaderCount != 1)
        {
            return $"A schedule needs one header {Schedules.AtHeader} or {Schedules.AfterHeader}, and this record has {timeHeaderCount}.";
        }

        if (Schedules.ExceedsMaxDelay(dueMs, _nowMs))
        {
            return $"A record can be scheduled at most {Schedules.MaxDelayDays} days ahead.";
        }

        var tombstoneBytes = RecordBatchHeader.Size + RecordOverheadBytes + record.Key.Length;
        if (tombstoneBytes > _maxBytes)
        {
            return $"The tombstone of this schedule takes {tombstoneBytes} bytes, more than max.message.bytes ({_maxBytes}) of the schedule topic.";
        }

        // A restore writes old records into a paused topic, and the target's rules may have changed since then. Check
        // only what must not be stored. The target still validates each record on delivery.
        if (_isPaused)
        {
            return FindSizeProblem(record) ?? _targetSchemas?.FindPlaintext(delivered);
        }

        return FindDeliveryProblem(delivered, addedBytes);
    }

    private string? FindSizeProblem(in RecordView record)
    {
        var bytes = (long)record.Value.Length + record.RawHeaders.Length;
        var limit = Math.Max(_maxBytes, _targetMaxBytes);
        if (bytes > limit)
        {
            return $"Uncompressed, the record takes {bytes} bytes, more than max.message.bytes ({limit}) of both topics.";
        }

        return null;
    }

    private string? FindKeyProblem(in RecordView record)
    {
        if (!record.HasKey)
        {
            return "A schedule needs a key, which names it.";
        }

        if (record.Key.Length > Schedules.MaxKeyBytes)
        {
            return $"The key of a schedule may have {Schedules.MaxKeyBytes} bytes, and this one has {record.Key.Length}.";
        }

        // Enforce the partitioning, because a cancellation works only in the partition of the record that it cancels.
        return _placement.CheckPartition(record.Key, "schedule topic");
    }

    private string? ParseDueTime(bool isAbsolute, ReadOnlySpan<byte> text, long timestampDelta, out long dueMs)
    {
        if (isAbsolute)
        {
            if (Schedules.TryParseAt(text, out dueMs))
            {
                return null;
            }

            return $"{Schedules.AtHeader} must be text: milliseconds since 1970 (not seconds, so at least {Schedules.MinEpochMs}), "
                + $"or a time with its offset, such as {DateTimeOffset.FromUnixTimeMilliseconds(_nowMs):s}Z.";
        }

        var timestampMs = _baseTimestampMs is { } baseTimestampMs ? baseTimestampMs + timestampDelta : _nowMs;
        if (!Schedules.TryParseAfter(text, timestampMs, out dueMs))
        {
            return $"{Schedules.AfterHeader} must be text: a whole number with the unit ms, s, m, h or d, such as 30s.";
        }

        if (timestampMs < 0)
        {
            return $"{Schedules.AfterHeader} counts from the record's timestamp, and this record has none.";
        }

        return null;
    }

    private string? FindDeliveryProblem(in RecordView delivered, int addedBytes)
    {
        if (_targetProblem is not null)
        {
            return _targetProblem;
        }

        if (_targetNeedsKeys && !delivered.HasKey)
        {
            return $"The target topic {_target} is compacted, so {Schedules.KeyHeader} needs a value.";
        }

        if (_targetIndexesKeys && KeyIndexes.CheckLimits(delivered.Key.Length) is { } tooLong)
        {
            return tooLong;
        }

        var bytes = (long)RecordBatchHeader.Size + RecordOverheadBytes + delivered.Key.Length + delivered.Value.Length
            + delivered.RawHeaders.Length + addedBytes;
        if (bytes > _targetMaxBytes)
        {
            return $"Uncompressed, the record takes {bytes} bytes, more than max.message.bytes ({_targetMaxBytes}) of the target topic {_target}.";
        }

        return _targetSchemas?.FindProblem(delivered);
    }
}
