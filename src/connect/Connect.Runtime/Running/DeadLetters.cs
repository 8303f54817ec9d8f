using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Milena.Client;
using Milena.Connect.Api;
using Milena.Security;

namespace Milena.Connect.Runtime;

/// <summary>
/// Writes the records that a sink skips to the topic in <c>errors.deadletterqueue.topic.name</c>, with their original
/// key, value and headers.
/// </summary>
internal sealed class DeadLetters : IAsyncDisposable
{
    public const string TopicName = "errors.deadletterqueue.topic.name";
    public const string Replicas = "errors.deadletterqueue.topic.replication.factor";
    public const string WithContext = "errors.deadletterqueue.context.headers.enable";

    private const string HeaderPrefix = "__connect.errors.";

    private readonly TaskSetup _setup;
    private readonly string _topic;
    private readonly int? _replicas;
    private readonly bool _hasContext;
    private readonly RecordForwarder _forwarder;
    private readonly CancellationTokenSource _closing = new();
    private ImmutableHashSet<Task> _sends = [];
    private bool _topicExists;

    /// <summary>
    /// Maps each converted record to the raw record that it came from, because a sink may reject a record long after
    /// receiving it. An entry is garbage-collected with its converted record.
    /// </summary>
    private readonly ConditionalWeakTable<SinkRecord, ConsumedRecord<byte[], byte[]>> _originals = [];

    private DeadLetters(TaskSetup setup, ConfigValues config, string topic, RecordForwarder forwarder)
    {
        _setup = setup;
        _topic = topic;
        _replicas = config.Find(Replicas) is null ? null : config.GetInt(Replicas);
        _hasContext = config.GetBoolean(WithContext);
        _forwarder = forwarder;
    }

    /// <returns>Null where no topic is named.</returns>
    public static DeadLetters? Create(
        TaskSetup setup, ConfigValues config, MilenaClient client, ProducerOptions options)
    {
        if (config.Find(TopicName) is not { Length: > 0 } topic)
        {
            return null;
        }

        // The task waits for its dead letters, so they must not linger.
        var forwarder = new RecordForwarder(client, options with { Linger = TimeSpan.Zero });
        return new DeadLetters(setup, config, topic, forwarder);
    }

    /// <summary>Remembers the original of a record for as long as the record is in use.</summary>
    public void TrackOriginal(SinkRecord record, ConsumedRecord<byte[], byte[]> original) =>
        _originals.AddOrUpdate(record, original);

    /// <exception cref="ConnectException">The record is not one that the sink was given.</exception>
    public ConsumedRecord<byte[], byte[]> GetOriginal(SinkRecord record)
    {
        if (!_originals.TryGetValue(record, out var original))
        {
            throw new ConnectException(
                $"The record at {record.Origin} cannot be rejected: it must be the same object that the task was given.");
        }

        return original;
    }

    /// <summary>Queues a record for writing. <see cref="FlushAsync"/> reports whether it was written.</summary>
    /// <exception cref="ClientException">The topic is missing and cannot be created.</exception>
    public async ValueTask AddAsync(
        ConsumedRecord<byte[], byte[]> record, RecordFailure failure, CancellationToken cancellation)
    {
        _setup.Owner.Require(Operation.Write, Resource.Topic(_topic));
        if (!_topicExists)
        {
            await DeadLetterTopic.CreateIfMissingAsync(_setup, _topic, _replicas, cancellation);
            _topicExists = true;
        }

        ConnectMetrics.CountDeadLetter(_setup);
        var letter = new ForwardedRecord(_topic, record.Key, record.Value, record.Headers)
        {
            Context = _hasContext ? [.. CreateContextHeaders(record, failure)] : [],
            Timestamp = record.Timestamp,
        };
        ImmutableInterlocked.Update(
            ref _sends, (sends, send) => sends.Add(send), _forwarder.SendAsync(letter, _closing.Token));
    }

    /// <summary>
    /// Completes when all queued records are written. Offsets past them must not be committed earlier.
    /// </summary>
    /// <exception cref="ClientException">A record could not be written.</exception>
    public async Task FlushAsync(CancellationToken cancellation)
    {
        var sends = _sends;
        try
        {
            await Task.WhenAll(sends).WaitAsync(cancellation);
        }
        catch (ClientException e)
        {
            ConnectMetrics.CountDeadLetterFailure(_setup);
            if (RecordForwarder.IsTooLarge(e.Code))
            {
                throw new ClientException(
                    e.Code, $"A record does not fit the dead letter queue {_topic}. Raise its max.message.bytes.", e);
            }

            throw;
        }
        finally
        {
            // A flush that was cancelled has reported nothing, so the next one must cover its records.
            if (!cancellation.IsCancellationRequested)
            {
                ImmutableInterlocked.Update(ref _sends, all => all.Except(sends));
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        // No offset was committed past an unflushed record, so its failure loses nothing.
        await _closing.CancelAsync();
        await Task.WhenAll(_sends).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _forwarder.DisposeAsync();
        _closing.Dispose();
    }

    private IEnumerable<KeyValuePair<string, byte[]?>> CreateContextHeaders(
        ConsumedRecord<byte[], byte[]> record, RecordFailure failure)
    {
        var redactor = _setup.Parts.Secrets.Of(new JobId(_setup.Connector, _setup.Index));
        (string Name, string Value)[] context =
        [
            ("topic", record.Topic),
            ("partition", record.Partition.ToString(CultureInfo.InvariantCulture)),
            ("offset", record.Offset.ToString(CultureInfo.InvariantCulture)),
            ("connector.name", _setup.Connector),
            ("task.id", _setup.Index.ToString(CultureInfo.InvariantCulture)),
            ("stage", failure.Stage),
            ("class.name", failure.ClassName),
            ("exception.class.name", JavaNames.Of(failure.Cause)),
            ("exception.message", redactor.HideKnown(failure.Cause.Message)),
            ("exception.stacktrace", redactor.HideKnown(failure.Cause.ToString())),
        ];
        return context.Select(
            entry => KeyValuePair.Create(HeaderPrefix + entry.Name, (byte[]?)Encoding.UTF8.GetBytes(entry.Value)));
    }
}
