using System.Text.Json;

namespace Milena.Connectors.Salesforce;

/// <summary>
/// Queries changed records in order of modification time. Each poll reads one page of the result.
/// </summary>
internal sealed class SalesforceQuerySourceTask : SourceTask
{
    private const long MaxWaitMs = 5000;
    private const string StatusSubject = "Salesforce";
    private const int UriTooLong = 414;
    private const int HeadersTooLarge = 431;

    private ISourceTaskContext _context = null!;
    private ConfigValues _config = null!;
    private SalesforceClient _client = null!;
    private IReadOnlyDictionary<string, object?> _partition = null!;
    private RecordReader? _reader;
    private QueryPosition? _position;
    private DateTimeOffset? _readUntil;
    private DateTimeOffset _queryUpperBound;
    private string? _nextPage;
    private long _nextQueryAtMs;
    private bool _isFailing;

    public static IReadOnlyDictionary<string, object?> CreateSourcePartition(ConfigValues config) =>
        new Dictionary<string, object?> { ["sobject"] = config.GetString(SalesforceKeys.Object) };

    public override async Task StartAsync(
        ISourceTaskContext context, ConfigValues config, CancellationToken cancellation)
    {
        _context = context;
        _config = config;
        _client = new SalesforceClient(config);
        _partition = CreateSourcePartition(config);
        _position = QueryPosition.From(await context.FindOffsetAsync(_partition, cancellation));
        _readUntil = _position?.Time;
        if (_position is null && config.Find(QueryKeys.Since) is { } since)
        {
            _position = QueryPosition.From(new Dictionary<string, object?> { ["SystemModstamp"] = since });
        }
    }

    public override async ValueTask<IReadOnlyList<SourceRecord>> PollAsync(CancellationToken cancellation)
    {
        var waitMs = _nextQueryAtMs - Environment.TickCount64;
        if (waitMs > 0)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(Math.Min(waitMs, MaxWaitMs)), cancellation);
            return [];
        }

        try
        {
            var records = await ReadPageAsync(cancellation);
            if (_isFailing)
            {
                _isFailing = false;
                _context.ReportStatus(StatusSubject, null);
            }

            return records;
        }
        catch (RetriableException e)
        {
            _isFailing = true;
            _context.ReportFailure(StatusSubject, $"Waits for Salesforce: {e.Message}");
            throw;
        }
    }

    public override async ValueTask DisposeAsync()
    {
        _client?.Dispose();
        await base.DisposeAsync();
    }

    private async Task<IReadOnlyList<SourceRecord>> ReadPageAsync(CancellationToken cancellation)
    {
        if (_reader is null)
        {
            var type = await ObjectType.DescribeAsync(_client, _config.GetString(SalesforceKeys.Object), cancellation);
            _reader = new RecordReader(_config, type, _partition);
        }

        JsonDocument response;
        if (_nextPage is null)
        {
            _queryUpperBound = _client.ServerTime - _config.GetMs(QueryKeys.Delay);
            response = await QueryAsync(_reader.BuildQueryPath(_position, _queryUpperBound), cancellation);
        }
        else
        {
            try
            {
                response = await _client.SendAsync(HttpMethod.Get, _nextPage, body: null, cancellation);
            }
            catch (SalesforceException e) when (e.Code == "INVALID_QUERY_LOCATOR")
            {
                // Salesforce keeps the rest of a result only for a while. Query the remaining records again.
                _nextPage = null;
                return [];
            }
        }

        using (response)
        {
            var records = response.RootElement.GetProperty("records")
                .EnumerateArray()
                .Select(record => _reader.Read(record, _readUntil))
                .ToList();
            if (records.Count > 0)
            {
                _position = QueryPosition.From(records[^1].SourceOffset);
            }

            _nextPage = response.RootElement.TryGetProperty("nextRecordsUrl", out var next) ? next.GetString() : null;
            if (_nextPage is null)
            {
                _readUntil = _queryUpperBound;
                _nextQueryAtMs = Environment.TickCount64 + _config.GetLong(QueryKeys.PollIntervalMs);
            }

            return records;
        }
    }

    private async Task<JsonDocument> QueryAsync(string path, CancellationToken cancellation)
    {
        try
        {
            return await _client.CallAsync(HttpMethod.Get, path, body: null, cancellation);
        }
        catch (SalesforceException e) when (e.Status is UriTooLong or HeadersTooLarge)
        {
            throw new ConnectException(
                $"{_config.GetString(SalesforceKeys.Object)} has more fields than fit into a query. Name those that you need: {QueryKeys.Fields}.",
                e);
        }
        catch (SalesforceException e)
            when (e.Code == "INVALID_FIELD" && _config.GetList(QueryKeys.Fields).All(text => text.Length == 0))
        {
            // A field has been removed since the description was read.
            _reader = null;
            throw new RetriableException(e.Message, e);
        }
    }
}
