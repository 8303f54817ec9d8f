using System.Text.Json;

namespace Milena.Connectors.Http;

/// <summary>
/// Polls a service for records, pausing between requests. Each poll sends at most one request.
/// </summary>
internal sealed class HttpSourceTask : SourceTask
{
    /// <summary>The longest wait within one poll, because the worker may need the task meanwhile.</summary>
    private const long MaxWaitMs = 5000;
    private const string FailureSubject = "service";

    private ISourceTaskContext _context = null!;
    private ServiceCaller _caller = null!;
    private RequestTemplate _request = null!;
    private ResponseReader _reader = null!;
    private RecordMapper _mapper = null!;
    private Progress _progress = null!;
    private Pages _pages = null!;
    private StatusCodes _processCodes = null!;
    private StatusCodes _skipCodes = null!;
    private TimeSpan _interval;
    private TimeSpan _catchUpInterval;
    private bool _isFailing;
    private long _nextRequestAtMs;

    public override async Task StartAsync(
        ISourceTaskContext context, ConfigValues config, CancellationToken cancellation)
    {
        _context = context;
        _request = new RequestTemplate(config);
        _reader = new ResponseReader(config);
        _pages = new Pages(config);
        _mapper = new RecordMapper(
            config.GetString(SourceKeys.Topic), SourceKeys.GetClassName(config, SourceKeys.Mapper));
        _processCodes = StatusCodes.Parse(config.GetString(SourceKeys.ProcessCodes));
        _skipCodes = StatusCodes.Parse(config.GetString(SourceKeys.SkipCodes));
        _interval = config.GetMs(SourceKeys.Interval);
        var hasFixedInterval = SourceKeys.GetClassName(config, SourceKeys.Timer) == "FixedIntervalTimer";
        _catchUpInterval = hasFixedInterval ? _interval : config.GetMs(SourceKeys.CatchUpInterval);
        var filter = SourceKeys.GetClassName(config, SourceKeys.Filter) switch
        {
            "PassthroughRecordFilterFactory" => SeenFilter.None,
            "OffsetTimestampRecordFilterFactory" => SeenFilter.Time,
            _ => SeenFilter.Offset,
        };
        var order = config.GetString(SourceKeys.Order).ToUpperInvariant() switch
        {
            "ASC" => ListOrder.Ascending,
            "DESC" => ListOrder.Descending,
            _ => ListOrder.Implicit,
        };
        var stored = await context.FindOffsetAsync(RecordMapper.SourcePartition, cancellation);
        var position = stored is { Count: > 0 } ? Position.From(stored) : ReadInitialPosition(config);
        _progress = new Progress(position, filter, order);
        _caller = SourceConnection.Create(config);

        string? warning = null;
        var sendsOffsetInRequest = _reader.HasProperties && _request.UsesOffset;
        if (!_reader.HasTimestamps && !sendsOffsetInRequest && filter != SeenFilter.None)
        {
            warning = $"All records of each response are sent: without a timestamp in {SourceKeys.OffsetPointers}, new ones are not known.";
        }

        context.ReportStatus("records", warning);
    }

    /// <exception cref="ConfigException">The initial offset is invalid.</exception>
    public static Position ReadInitialPosition(ConfigValues config)
    {
        try
        {
            var pairs = PairList.Parse(SourceKeys.InitialOffset, config.GetString(SourceKeys.InitialOffset));
            return Position.From(pairs.ToDictionary(pair => pair.Key, pair => (object?)pair.Value));
        }
        catch (ConnectException e) when (e is not ConfigException)
        {
            throw new ConfigException($"{SourceKeys.InitialOffset}: {e.Message}", e);
        }
    }

    public override async ValueTask<IReadOnlyList<SourceRecord>> PollAsync(CancellationToken cancellation)
    {
        var waitMs = _nextRequestAtMs - Environment.TickCount64;
        if (waitMs > 0)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(Math.Min(waitMs, MaxWaitMs)), cancellation);
            return [];
        }

        try
        {
            var response = await _caller.SendAsync(
                _request.CreateCall(_progress.Properties, _pages.Link, _pages.Params), cancellation);
            var records = ReadResponse(response);
            if (_isFailing)
            {
                _isFailing = false;
                _context.ReportStatus(FailureSubject, null);
            }

            return records;
        }
        catch (RetriableException e)
        {
            _isFailing = true;
            _context.ReportFailure(FailureSubject, $"Waits for the service: {e.Message}");
            throw;
        }
    }

    public override async ValueTask DisposeAsync()
    {
        _caller?.Dispose();
        await base.DisposeAsync();
    }

    private List<SourceRecord> ReadResponse(HttpResponse response)
    {
        if (!_processCodes.Contains(response.Status))
        {
            if (_skipCodes.Contains(response.Status))
            {
                ScheduleNextListing(_interval);
                return [];
            }

            throw response.ToError();
        }

        if (response.Body.Length == 0)
        {
            return ProcessPage(response, default, []);
        }

        using var json = response.ReadJson();
        return ProcessPage(response, json.RootElement, _reader.Read(json.RootElement));
    }

    private List<SourceRecord> ProcessPage(HttpResponse response, JsonElement json, IReadOnlyList<Item> items)
    {
        var hasMore = _pages.MoveNext(response, json, items);
        var previousTime = _progress.Time;
        var records = _progress.TakeNewItems(items, hasMore, out var isComplete)
            .Select(item => _mapper.Map(item.Item, item.Offset))
            .ToList();
        if (hasMore && !isComplete)
        {
            _nextRequestAtMs = 0;
            return records;
        }

        // If the newest record is old, the source is behind: the service returns only part of its backlog each time.
        var isBehind = _progress.Time is { } newest
            && newest != previousTime
            && newest < DateTimeOffset.UtcNow - _interval;
        ScheduleNextListing(isBehind ? _catchUpInterval : _interval);
        return records;
    }

    private void ScheduleNextListing(TimeSpan pause)
    {
        _pages.Restart();
        _progress.Restart();
        _nextRequestAtMs = Environment.TickCount64 + (long)pause.TotalMilliseconds;
    }
}
