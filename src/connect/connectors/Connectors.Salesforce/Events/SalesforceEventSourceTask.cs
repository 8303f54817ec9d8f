using System.Text.Json;

namespace Milena.Connectors.Salesforce;

/// <summary>Streams the events of one channel into a topic.</summary>
/// <param name="findChannel">Returns the channel's path and the name of its event type.</param>
internal sealed class SalesforceEventSourceTask(Func<ConfigValues, (string Path, string Name)> findChannel) : SourceTask
{
    private const string StatusSubject = "Salesforce";
    private const int ReplayNewEvents = -1;
    private const int ReplayAllEvents = -2;

    /// <summary>
    /// The longest wait within one poll. Salesforce's long poll takes minutes, and continues in the background
    /// meanwhile.
    /// </summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _stopping = new();
    private ISourceTaskContext _context = null!;
    private SalesforceClient _client = null!;
    private EventChannel _channel = null!;
    private EventRecords _records = null!;
    private IReadOnlyDictionary<string, object?> _offset = null!;
    private Task<IReadOnlyList<ChannelEvent>>? _pendingRead;
    private bool _isFailing;

    /// <summary>Null once the task has a replay id to continue from.</summary>
    private EventStart? _start;
    private SourceRecord? _unsentStartOffset;
    private bool _skipsToStart;

    public override async Task StartAsync(
        ISourceTaskContext context, ConfigValues config, CancellationToken cancellation)
    {
        var (path, name) = findChannel(config);
        var partition = new Dictionary<string, object?> { ["channel"] = path };
        _context = context;
        _client = new SalesforceClient(config);
        var storedOffset = await context.FindOffsetAsync(partition, cancellation);
        var stored = storedOffset?.GetValueOrDefault(EventRecords.ReplayName);
        var start = stored is null
            ? GetSpecialReplayId(config.GetString(EventKeys.Start))
            : JsonSerializer.SerializeToElement(stored);
        _offset = EventRecords.ToOffset(start);
        _channel = new EventChannel(_client, path, start, () => HandleExpiredReplayId(config));
        var entityList = config.Settings.GetValueOrDefault(EventKeys.Entities) ?? "";
        var entities = entityList.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        _records = new EventRecords(config, name, partition, entities);
        if (JsonElement.DeepEquals(start, EventChannel.CreateReplayId(ReplayNewEvents)))
        {
            _start = EventStart.FindIn(storedOffset);
            ReplayFromStart();
            _start ??= new EventStart(DateTimeOffset.UtcNow);
            _offset = _start.AddTo(_offset);
            _unsentStartOffset = _skipsToStart ? null : SourceRecord.OfOffset(partition, _offset);
        }
    }

    public override async ValueTask<IReadOnlyList<SourceRecord>> PollAsync(CancellationToken cancellation)
    {
        _pendingRead ??= _channel.ReadAsync(_stopping.Token);
        if (_unsentStartOffset is { } startOffset)
        {
            _unsentStartOffset = null;
            return [startOffset];
        }

        if (await Task.WhenAny(_pendingRead, Task.Delay(MaxWait, cancellation)) != _pendingRead)
        {
            cancellation.ThrowIfCancellationRequested();
            return [];
        }

        var reading = _pendingRead;
        _pendingRead = null;
        try
        {
            var records = ConvertEvents(await reading);
            if (_isFailing)
            {
                _isFailing = false;
                _context.ReportStatus(StatusSubject, null);
            }

            return records;
        }
        catch (RetriableException e)
        {
            ReplayFromStart();
            _isFailing = true;
            _context.ReportFailure(StatusSubject, $"Waits for Salesforce: {e.Message}");
            throw;
        }
    }

    public override async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        if (_pendingRead is not null)
        {
            await ((Task)_pendingRead).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        _client?.Dispose();
        _stopping.Dispose();
        await base.DisposeAsync();
    }

    /// <summary>After an interruption, a subscription to new events would miss those that came meanwhile.</summary>
    private void ReplayFromStart()
    {
        if (_start is not null && !_skipsToStart)
        {
            _skipsToStart = true;
            _channel.SetReplayId(ReplayAllEvents);
        }
    }

    private List<SourceRecord> ConvertEvents(IReadOnlyList<ChannelEvent> events)
    {
        var records = new List<SourceRecord>();
        foreach (var channelEvent in events)
        {
            var eventRecords = _records.Read(channelEvent, _offset);
            if (_skipsToStart && eventRecords.All(_start!.IsAfter))
            {
                continue;
            }

            _start = null;
            _skipsToStart = false;
            records.AddRange(eventRecords);
            _offset = EventRecords.ToOffset(channelEvent.ReplayId);
        }

        return records;
    }

    /// <returns>The replay id to continue with.</returns>
    private JsonElement HandleExpiredReplayId(ConfigValues config)
    {
        var behavior = config.GetString(EventKeys.InvalidReplay).ToLowerInvariant();
        var nextEvents = behavior == "all" ? "all that are kept" : "new ones";
        _context.ReportDataLoss(
            "replay",
            "Salesforce does not keep the last event any more. Events may be missing; it goes on with "
            + $"{nextEvents} ({EventKeys.InvalidReplay}).");
        return GetSpecialReplayId(behavior);
    }

    private static JsonElement GetSpecialReplayId(string start)
    {
        var replayId = start.Equals("all", StringComparison.OrdinalIgnoreCase) ? ReplayAllEvents : ReplayNewEvents;
        return EventChannel.CreateReplayId(replayId);
    }
}
