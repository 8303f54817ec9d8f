using Milena.Model;
using Milena.Platform;

namespace Milena.Storage;

/// <summary>
/// Copies a partition's log to a second log. Meanwhile the source may grow, be truncated or lose its oldest records.
/// </summary>
/// <remarks>
/// The caller must be the only writer of the target. A leader epoch and an offset identify one record. So the target is
/// part of the source exactly if the source's end offset for the target's last epoch is not below the target's end
/// (KIP-279). Anything else is truncated from the target.
/// </remarks>
public sealed class LogCopy(Log source, Log target)
{
    /// <summary>The number of offsets that the target still lacks.</summary>
    public long Lag => Math.Max(0, source.LogEndOffset - Math.Max(target.LogEndOffset, source.LogStartOffset));

    /// <summary>How much was copied, in bytes.</summary>
    public long CopiedBytes { get; private set; }

    /// <summary>
    /// Whether <paramref name="other"/> holds every record of <paramref name="log"/>, apart from those below its own
    /// log start offset.
    /// </summary>
    public static bool IsPartOf(Log log, Log other)
    {
        if (log.LogEndOffset == log.LogStartOffset)
        {
            return true;
        }

        if (log.LeaderEpochs.Latest is not { } epoch)
        {
            return false;
        }

        var otherEnd = other.EndOffsetForEpoch(epoch);
        return otherEnd.Epoch == epoch && otherEnd.EndOffset >= log.LogEndOffset;
    }

    /// <summary>Copies the next batches, without making them durable.</summary>
    /// <param name="maxBytes">An approximate limit: a larger batch is copied whole.</param>
    /// <returns>False when there is nothing more to copy now.</returns>
    /// <exception cref="InvalidDataException">A batch of the source is damaged.</exception>
    /// <exception cref="ObjectDisposedException">The source was closed.</exception>
    public bool CopyNextBatches(int maxBytes)
    {
        var truncations = source.Segments.Truncations;
        var wasTruncated = TruncateDivergentRecords();
        if (wasTruncated)
        {
            // Flush the truncation. Otherwise a crash could bring the removed records back, below those that are copied
            // next.
            target.Flush();
        }
        var from = Math.Max(target.LogEndOffset, source.LogStartOffset);
        using var slice = source.Read(from, source.LogEndOffset, maxBytes, atLeastOneBatch: true, out var info);
        ObjectDisposedException.ThrowIf(info.Error == ErrorCode.NotLeaderOrFollower, source);
        if (info.Error == ErrorCode.CorruptMessage)
        {
            throw new InvalidDataException(
                $"The log of {source.TopicPartition} holds no whole batch at offset {from}.");
        }

        if (target.Compaction.CopiedEnd != source.Compaction.CopiedEnd)
        {
            target.Compaction.SetCopiedEnd(source.Compaction.CopiedEnd);
        }

        if (target.LastStartOver != source.LastStartOver)
        {
            target.SetLastStartOver(source.LastStartOver);
        }

        CopyUncheckedEnd();
        var purgedOffset = source.Compaction.PurgedOffset;
        if (target.Compaction.MustAdoptPurgedOffset(purgedOffset))
        {
            if (target.Compaction.HasMissedTombstones(purgedOffset))
            {
                target.TruncateFullyAndStartAt(source.FirstSegmentOffset);
            }

            target.Flush();
            target.Compaction.AdoptPurgedOffset(purgedOffset);
            return true;
        }
        if (target.LogEndOffset < from)
        {
            // The source starts above the target's end. If it starts inside a batch, the whole batch is copied.
            var startOffset = slice is null ? from : info.Start.Offset;
            target.TruncateFullyAndStartAt(startOffset);
            target.Flush();
        }
        if (target.Settings.OwnFromEpoch != source.Settings.OwnFromEpoch)
        {
            target.UpdateSettings(source.Settings);
        }

        if (slice is not null && !TryAppend(slice, truncations))
        {
            return true;
        }

        target.AdvanceLogStartOffset(Math.Min(source.LogStartOffset, target.LogEndOffset));
        // The offset is out of range if the source was truncated or its start moved meanwhile. Another step is needed
        // then.
        return slice is not null || info.Error == ErrorCode.OffsetOutOfRange;
    }

    /// <summary>Copies all remaining records. The source must not be written meanwhile.</summary>
    /// <exception cref="InvalidDataException">
    /// As for <see cref="CopyNextBatches"/>; or the end of the source cannot be reached.
    /// </exception>
    public void Finish(int maxBytes)
    {
        while (CopyNextBatches(maxBytes))
        {
        }
        if (target.LogEndOffset != source.LogEndOffset)
        {
            throw new InvalidDataException(
                $"The copy of {source.TopicPartition} ends at {target.LogEndOffset}, and what is copied at {source.LogEndOffset}.");
        }
        // Also copy a leader epoch that has no records yet.
        if (source.LeaderEpochs.Latest is { } epoch)
        {
            target.AssignLeaderEpoch(epoch);
        }
    }

    private void CopyUncheckedEnd()
    {
        if (source.UncheckedEnd is not { } end)
        {
            target.ClearUncheckedEnd();
        }
        else if (target.UncheckedEnd != end)
        {
            target.SetUncheckedEnd(end);
        }
    }

    /// <returns>False if the source was truncated meanwhile: the bytes read may not continue the target.</returns>
    private bool TryAppend(LogSlice slice, int truncations)
    {
        var buffer = BytePool.Rent(slice.Length);
        try
        {
            var bytesRead = slice.Read(0, buffer.AsSpan(0, slice.Length));
            if (source.Segments.Truncations != truncations)
            {
                return false;
            }

            var result = target.AppendCopy(buffer.AsSpan(0, bytesRead), leaderEpoch: int.MaxValue, slice.Age);
            if (result.Error != ErrorCode.None)
            {
                throw new InvalidDataException(result.Message);
            }

            CopiedBytes += bytesRead;
            return true;
        }
        finally
        {
            BytePool.Return(buffer);
        }
    }

    /// <summary>Truncates the target where it diverges from the source.</summary>
    /// <returns>Whether anything was removed.</returns>
    private bool TruncateDivergentRecords()
    {
        var previousEndOffset = target.LogEndOffset;
        while (target.LeaderEpochs.Latest is { } epoch)
        {
            var sourceEnd = source.EndOffsetForEpoch(epoch);
            if (sourceEnd.Epoch == epoch && sourceEnd.EndOffset >= target.LogEndOffset)
            {
                return target.LogEndOffset != previousEndOffset;
            }

            if (sourceEnd == EpochEnd.Unknown)
            {
                target.TruncateFullyAndStartAt(source.LogStartOffset);
                return true;
            }
            var targetEnd = target.EndOffsetForEpoch(sourceEnd.Epoch);
            var truncationOffset = targetEnd.EndOffset;
            if (targetEnd.Epoch == sourceEnd.Epoch)
            {
                truncationOffset = Math.Min(targetEnd.EndOffset, sourceEnd.EndOffset);
            }

            target.TruncateTo(Math.Min(target.LogEndOffset, truncationOffset));
        }
        // The target has no leader epochs. Only very old Kafka versions wrote batches without them.
        var sourceEndOffset = source.LogEndOffset;
        if (sourceEndOffset < target.LogEndOffset)
        {
            target.TruncateTo(sourceEndOffset);
        }

        return target.LogEndOffset != previousEndOffset;
    }
}
