using System.Globalization;
using System.Text;
using Milena.Model;

namespace Milena.Client;

public sealed partial class Producer
{
    /// <summary>
    /// Sends one record to a schedule topic, from which the cluster delivers it to that topic's target at a given time.
    /// </summary>
    /// <param name="topic">A topic with the setting <c>milena.schedule.target</c>.</param>
    /// <param name="keys">
    /// Writes the key. Both serdes are called with the name of the target topic.
    /// </param>
    /// <param name="deliverAt">
    /// The delivery time, at most 366 days ahead. A past time delivers the record immediately. It overrides any
    /// delivery time in the headers.
    /// </param>
    /// <param name="id">The schedule's id; null to use the key. A pending schedule with this id is replaced.</param>
    /// <returns>The record's position in the schedule topic, once it is acknowledged.</returns>
    /// <exception cref="ClientException">
    /// The topic is not a schedule topic, or the cluster refused the record or did not respond in time.
    /// </exception>
    public ValueTask<RecordPosition> ScheduleAsync<TKey, TValue>(
        string topic,
        TKey? key,
        TValue value,
        ISerde<TKey> keys,
        ISerde<TValue> values,
        DateTimeOffset deliverAt,
        string? id = null,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers = null,
        CancellationToken cancellation = default)
    {
        if (value is null)
        {
            throw new ArgumentNullException(
                nameof(value), "A record without a value cannot be scheduled, because it cancels a schedule.");
        }

        var dueMs = Math.Max(Schedules.ToDueMs(deliverAt), Schedules.MinEpochMs);
        headers =
        [
            // A forwarded record may already have a delivery time header, and the broker rejects a record with two.
            .. headers?.Where(header => header.Key is not (Schedules.AtHeader or Schedules.AfterHeader)) ?? [],
            new(Schedules.AtHeader, Encoding.ASCII.GetBytes(dueMs.ToString(CultureInfo.InvariantCulture))),
        ];
        return SendToScheduleTopicAsync(topic, key, value, keys, values, id, headers, cancellation);
    }

    /// <summary>Cancels a waiting schedule. Nothing happens if there is none, or if it was delivered.</summary>
    /// <param name="key">
    /// The key of a schedule without an id. For one with an id, use <see cref="CancelScheduleByIdAsync"/>.
    /// </param>
    /// <exception cref="ClientException">
    /// The topic is no schedule topic, or the cluster refused the record or did not respond in time.
    /// </exception>
    public ValueTask<RecordPosition> CancelScheduleAsync<TKey>(
        string topic, TKey key, ISerde<TKey> keys, CancellationToken cancellation = default) =>
        SendToScheduleTopicAsync(
            topic, key, value: null, keys, Serdes.For<byte[]>(), id: null, headers: null, cancellation);

    /// <summary>
    /// Cancels the waiting schedule that was given this id. Nothing happens if there is none, or if it was delivered.
    /// </summary>
    /// <exception cref="ClientException">
    /// The topic is no schedule topic, or the cluster refused the record or did not respond in time.
    /// </exception>
    public ValueTask<RecordPosition> CancelScheduleByIdAsync(
        string topic, string id, CancellationToken cancellation = default) =>
        CancelScheduleAsync(topic, Encoding.UTF8.GetBytes(id), Serdes.For<byte[]>(), cancellation);

    /// <exception cref="ClientException">The topic is no schedule topic, or the cluster does not respond.</exception>
    internal Task<string> FindScheduleTargetAsync(string topic, CancellationToken cancellation) =>
        _scheduleTargets.FindAsync(topic, cancellation);

    private ValueTask<RecordPosition> SendToScheduleTopicAsync<TKey, TValue>(
        string topic, TKey? key, TValue? value, ISerde<TKey> keys, ISerde<TValue> values, string? id,
        IReadOnlyList<KeyValuePair<string, byte[]?>>? headers, CancellationToken cancellation)
    {
        var accumulator = GetAccumulatorForSend(topic);
        var activity = StartSendActivity(topic, ref headers);
        var sending = AppendAndWaitAsync(accumulator, CreateScheduleRecordAsync(), cancellation);
        return TrackSendActivity(activity, new ValueTask<RecordPosition>(sending));

        async Task<OwnedRecord> CreateScheduleRecordAsync()
        {
            var target = await _scheduleTargets.FindAsync(topic, cancellation).ConfigureAwait(false);
            var preparing = PrepareSerdes(target, key, value, keys, values, headers, cancellation)
                ?? Task.CompletedTask;
            var record = await SerializeWhenPreparedAsync(
                preparing, target, key, value, keys, values, headers, partition: null, ResolveTimestampMs(null),
                isPosted: false)
                .ConfigureAwait(false);
            if (id is not null)
            {
                // The id becomes the key in the schedule topic, and the record's own key moves to a header.
                record = record with
                {
                    Key = Encoding.UTF8.GetBytes(id),
                    Headers = [.. record.Headers!, new(Schedules.KeyHeader, record.Key)],
                };
            }

            return record;
        }
    }
}
