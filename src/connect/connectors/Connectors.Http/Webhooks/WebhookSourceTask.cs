using System.Collections.Concurrent;
using System.Threading.Channels;

namespace Milena.Connectors.Http;

/// <summary>
/// Passes webhook requests to the worker as records, and completes each request once its record is written to the
/// topic.
/// </summary>
internal sealed class WebhookSourceTask : SourceTask
{
    private const int MaxBatchSize = 1000;

    /// <summary>
    /// The poll timeout while senders are waiting for responses. It is short because the worker reports written
    /// records only between polls.
    /// </summary>
    private static readonly TimeSpan ShortPoll = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan LongPoll = TimeSpan.FromSeconds(5);
    private static readonly Dictionary<string, object?> NoOffset = [];

    private readonly ConcurrentDictionary<string, IReadOnlyDictionary<string, object?>> _partitions = [];
    private readonly ConcurrentDictionary<SourceRecord, Delivery> _inFlight = new(ReferenceEqualityComparer.Instance);
    private readonly CancellationTokenSource _shutdown = new();
    private Channel<Delivery> _queue = null!;
    private WebhookServer? _server;

    public override async Task StartAsync(
        ISourceTaskContext context, ConfigValues config, CancellationToken cancellation)
    {
        var settings = WebhookSettings.From(config);
        _queue = Channel.CreateBounded<Delivery>(
            new BoundedChannelOptions(settings.MaxRequests) { SingleReader = true });
        _server = new WebhookServer(settings, context, DeliverAsync);
        await _server.StartAsync(cancellation);
        context.ReportStatus("webhook", $"Listens on {_server.Address.GetLeftPart(UriPartial.Authority)}.");
    }

    public override async ValueTask<IReadOnlyList<SourceRecord>> PollAsync(CancellationToken cancellation)
    {
        using var pollTimeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        pollTimeout.CancelAfter(_inFlight.IsEmpty ? LongPoll : ShortPoll);
        try
        {
            await _queue.Reader.WaitToReadAsync(pollTimeout.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return [];
        }

        var records = new List<SourceRecord>();
        while (records.Count < MaxBatchSize && _queue.Reader.TryRead(out var delivery))
        {
            if (delivery.IsGivenUp)
            {
                continue;
            }

            _inFlight[delivery.Record] = delivery;
            records.Add(delivery.Record);
        }

        return records;
    }

    public override ValueTask ArrivedAsync(IReadOnlyList<SourceRecord> records, CancellationToken cancellation)
    {
        foreach (var record in records)
        {
            if (_inFlight.TryRemove(record, out var delivery))
            {
                delivery.Arrived.TrySetResult();
            }
        }

        return ValueTask.CompletedTask;
    }

    /// <summary>
    /// Stops the server. Senders that are still waiting are notified that their records have not arrived.
    /// </summary>
    public override async ValueTask DisposeAsync()
    {
        await _shutdown.CancelAsync();
        if (_server is not null)
        {
            await _server.DisposeAsync();
        }

        _shutdown.Dispose();
        await base.DisposeAsync();
    }

    private async Task DeliverAsync(WebhookRequest request, CancellationToken cancellation)
    {
        var (schema, value, key) = request.Body;
        var partition = _partitions.GetOrAdd(
            request.Topic, topic => new Dictionary<string, object?> { ["topic"] = topic });
        var keySchema = key is null ? null : Schema.String;
        var record = new SourceRecord(
            partition, NoOffset, request.Topic, schema, value, keySchema, key, Timestamp: DateTimeOffset.UtcNow)
        {
            Headers = request.Headers
        };
        var delivery = new Delivery(record);
        using var linkedCancellation = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _shutdown.Token);
        try
        {
            await _queue.Writer.WriteAsync(delivery, linkedCancellation.Token);
            await delivery.Arrived.Task.WaitAsync(linkedCancellation.Token);
        }
        finally
        {
            // Drop a record whose sender was asked to retry, so that repeats do not pile up while the cluster is
            // unavailable.
            delivery.IsGivenUp = !delivery.Arrived.Task.IsCompleted;
        }
    }

    private sealed record Delivery(SourceRecord Record)
    {
        /// <summary>True if the request ended before the record was written, so the sender was told to retry.</summary>
        public volatile bool IsGivenUp;

        public TaskCompletionSource Arrived { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
