using System.Runtime.CompilerServices;
using System.Text.Json;
using Milena.Client;
using Milena.Model;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Streams;

namespace Milena.Sql.Server.Running;

/// <summary>Serves <c>SELECT * FROM view EMIT CHANGES</c>: the current rows, and then their changes.</summary>
/// <remarks>
/// The view's topic is read directly. A regular push query would first emit every old version of each row that
/// compaction has not removed yet.
/// </remarks>
/// <param name="view">A table whose topic is written only by the view's query.</param>
/// <param name="reserve">Reserves memory for the buffered rows. A negative amount releases memory.</param>
internal sealed class ViewFollower(MilenaClient client, Source view, ConsumerOptions options, Action<long> reserve)
{
    private readonly RowFormat _keyFormat = view.CreateKeyFormat();
    private readonly RowFormat _valueFormat = view.CreateValueFormat();

    /// <summary>
    /// The current rows, buffered until the initial end of the topic is reached. For a view without key columns they
    /// are kept after that, because retracting a row requires its old values, which a tombstone does not contain.
    /// </summary>
    private readonly Dictionary<SqlKey, byte[]> _rows = [];

    /// <param name="ranges">The offset ranges of the records that existed when the query started.</param>
    /// <returns>Rows with the columns of <see cref="PushPlan.Columns"/>.</returns>
    public async IAsyncEnumerable<ResultRow> ReadAsync(
        Dictionary<TopicPartition, (long From, long End)> ranges,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        await using var consumer = client.CreateConsumer<byte[], byte[]>(
            null, options with { OffsetReset = OffsetReset.Earliest });
        consumer.Assign(ranges.ToDictionary(range => range.Key, range => range.Value.From));
        var deadline = new TombstoneDeadline(client.Admin, TimeProvider.System, [.. ranges.Keys]);
        while (ranges.Any(range => (consumer.Position(range.Key) ?? range.Value.From) < range.Value.End))
        {
            foreach (var record in await PollAsync())
            {
                ReplaceRow(record.Key ?? [], record.Value);
            }
        }

        var hasKeys = view.Keys.Count > 0;
        foreach (var (key, value) in _rows)
        {
            yield return DecodeRow((byte[])key.Values[0]!, value, copies: 1);
        }

        if (hasKeys)
        {
            reserve(-_rows.Sum(row => EstimateSize((byte[])row.Key.Values[0]!, row.Value)));
            _rows.Clear();
            _rows.TrimExcess();
        }

        while (true)
        {
            foreach (var record in await PollAsync())
            {
                var key = record.Key ?? [];
                if (hasKeys)
                {
                    yield return DecodeRow(key, record.Value, copies: 1);
                    continue;
                }

                // Without key columns, a change retracts the old row and adds the new one.
                var oldValue = ReplaceRow(key, record.Value);
                if (oldValue is not null)
                {
                    yield return DecodeRow([], oldValue, copies: -1);
                }

                if (record.Value is not null)
                {
                    yield return DecodeRow(key, record.Value, copies: 1);
                }
            }
        }

        async Task<IReadOnlyList<ConsumedRecord<byte[], byte[]>>> PollAsync()
        {
            var records = await consumer.PollAsync(cancellation);
            await deadline.ThrowIfPassedAsync(partition => consumer.Position(partition) ?? 0, cancellation);
            return records;
        }
    }

    private static long EstimateSize(byte[] key, byte[]? value) =>
        value is null ? 0 : (3L * Sizes.Entry) + key.Length + value.Length;

    /// <returns>The key's previous value, if any.</returns>
    private byte[]? ReplaceRow(byte[] key, byte[]? value)
    {
        var id = new SqlKey([key]);
        _rows.Remove(id, out var old);
        reserve(EstimateSize(key, value) - EstimateSize(key, old));
        if (value is not null)
        {
            _rows[id] = value;
        }

        return old;
    }

    /// <param name="copies">
    /// 1 for an added row and -1 for a retracted row. A view without key columns reports this as its last column.
    /// </param>
    private ResultRow DecodeRow(byte[] key, byte[]? value, long copies)
    {
        try
        {
            var values = value is null ? new object?[view.Values.Count] : _valueFormat.Read(value);
            object?[] columns = view.Keys.Count > 0 ? [.. _keyFormat.Read(key), .. values] : [.. values, copies];
            return new ResultRow(columns, IsGone: value is null);
        }
        catch (Exception e) when (e is FormatException or JsonException)
        {
            throw new SqlException(
                $"The topic {view.Topic} has a record that the query of {view.Name} has not written: {e.Message}", e);
        }
    }
}
