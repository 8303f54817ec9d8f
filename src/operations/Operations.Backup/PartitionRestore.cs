using System.Globalization;
using System.Runtime.CompilerServices;
using Milena.Client;
using Milena.Model;
using Milena.Operations.Records;
using SavedRecord = Milena.Client.ConsumedRecord<byte[], byte[]>;

namespace Milena.Operations.Backup;

/// <summary>Writes the records of one partition, or those that an interrupted restore has not written.</summary>
/// <param name="groups">Receives the offsets at which the groups continue.</param>
internal sealed class PartitionRestore(MilenaClient client, TopicRestorePlan plan, int number, GroupRestore groups)
{
    public const int BatchBytes = 512 << 10;

    /// <summary>A read by key decompresses the whole batch of each record, so these batches are smaller.</summary>
    private const int IndexedBatchBytes = 128 << 10;

    private readonly TopicPartition _name = new(plan.Name, number);
    private readonly BackupPartition _saved = plan.Saved.Partitions[number];
    private readonly long _existingEnd = plan.Existing?.Ends[number] ?? 0;

    /// <summary>Writes each record at its offset, and restores the log start offset and the end offset.</summary>
    /// <returns>How many records of the backup the partition has.</returns>
    public async Task<long> WriteAtOffsetsAsync(IAsyncEnumerable<SavedRecord> records, CancellationToken cancellation)
    {
        var start = plan.GetLogStartOffset(_saved);
        var count = 0L;
        using var writer = new OffsetKeepingWriter(client, _name, _existingEnd, ChooseBatchBytes())
        {
            ChecksKeys = !plan.IsIndexed,
        };
        await writer.StartAtAsync(start, cancellation).ConfigureAwait(false);
        await foreach (var record in records.Where(record => record.Offset >= start).ConfigureAwait(false))
        {
            count++;
            if (plan.IsIndexed)
            {
                plan.MisplacedKeys.CheckRecord(number, record);
            }

            if (record.Offset >= _existingEnd)
            {
                await writer.AddAsync(record, cancellation).ConfigureAwait(false);
            }
            else if (record.Offset == _existingEnd - 1)
            {
                await CheckLastRecordAsync(record, cancellation).ConfigureAwait(false);
            }
        }

        await writer.SkipToAsync(_saved.End, cancellation).ConfigureAwait(false);
        foreach (var group in _saved.Places)
        {
            groups.Add(group, _name, Math.Max(group.Offset, start));
        }

        return count;
    }

    /// <summary>Produces the records, which get new offsets, and translates the offsets of the groups.</summary>
    /// <returns>How many records of the backup the partition has.</returns>
    public async Task<long> ProduceRecordsAsync(
        Producer producer, IAsyncEnumerable<SavedRecord> records, CancellationToken cancellation)
    {
        var pendingGroups = new Queue<GroupPlace>(_saved.Places.OrderBy(group => group.Offset));
        var alreadyWritten = plan.IsResumed ? _existingEnd : 0;
        var appendStart = Math.Min(plan.AppendStarts.GetValueOrDefault(_name, _existingEnd), _existingEnd);
        await using var appended = ReadExistingAsync(appendStart, cancellation).GetAsyncEnumerator(cancellation);
        var firstOffset = appendStart - alreadyWritten;
        var count = 0L;
        await foreach (var record in records.ConfigureAwait(false))
        {
            // Records of other producers can only move this record further, so its groups skip nothing.
            while (pendingGroups.TryPeek(out var group) && group.Offset <= record.Offset)
            {
                groups.Add(pendingGroups.Dequeue(), _name, firstOffset + count);
            }

            count++;
            if (await TryAdvanceToAsync(appended, record).ConfigureAwait(false))
            {
                continue;
            }

            if (count > alreadyWritten)
            {
                await producer.PostAsync(
                    plan.Name, record.Key, record.Value, record.Headers, number, record.Timestamp, cancellation)
                    .ConfigureAwait(false);
            }
            else if (count == alreadyWritten)
            {
                await CheckLastRecordAsync(record, cancellation).ConfigureAwait(false);
            }
        }

        if (count < alreadyWritten)
        {
            throw CreateForeignRecordsError();
        }

        await producer.FlushAsync(cancellation).ConfigureAwait(false);
        foreach (var group in pendingGroups)
        {
            groups.Add(group, _name, firstOffset + count);
        }

        return count;
    }

    private int ChooseBatchBytes()
    {
        var bytes = plan.IsIndexed ? IndexedBatchBytes : BatchBytes;
        var limit = plan.Existing?.FindSetting(RestoreSettings.MaxMessageBytes);
        return limit is null ? bytes : Math.Min(bytes, int.Parse(limit, CultureInfo.InvariantCulture));
    }

    /// <summary>Checks that no other producer has written since the interruption, which Kafka allows.</summary>
    private async Task CheckLastRecordAsync(SavedRecord expected, CancellationToken cancellation)
    {
        await foreach (var found in ReadExistingAsync(_existingEnd - 1, cancellation).ConfigureAwait(false))
        {
            if (!HasSameContent(found, expected))
            {
                throw CreateForeignRecordsError();
            }
        }
    }

    /// <summary>Looks for a record of the backup, passing over those of other producers.</summary>
    private static async ValueTask<bool> TryAdvanceToAsync(IAsyncEnumerator<SavedRecord> existing, SavedRecord record)
    {
        while (await existing.MoveNextAsync().ConfigureAwait(false))
        {
            if (existing.Current.Timestamp == record.Timestamp && HasSameContent(existing.Current, record))
            {
                return true;
            }
        }

        return false;
    }

    private static bool HasSameContent(SavedRecord found, SavedRecord expected) =>
        found.Key.AsSpan().SequenceEqual(expected.Key) && found.Value.AsSpan().SequenceEqual(expected.Value);

    /// <summary>Reads the records that the partition had before this run.</summary>
    private async IAsyncEnumerable<SavedRecord> ReadExistingAsync(
        long from, [EnumeratorCancellation] CancellationToken cancellation)
    {
        if (from == _existingEnd)
        {
            yield break;
        }

        await using var reader = new WindowReader(client, plan.Name, partitions: 1);
        var window = new Dictionary<int, (long, long)> { [number] = (from, _existingEnd) };
        await foreach (var (found, _) in reader.StreamAsync(window, _ => { }, cancellation).ConfigureAwait(false))
        {
            yield return found;
        }
    }

    private BackupException CreateForeignRecordsError() =>
        new($"The restore of {_name} cannot continue, because it has records that are not from this backup. "
            + "Delete the topic, and restore again.");
}
