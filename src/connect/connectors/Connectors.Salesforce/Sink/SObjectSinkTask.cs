using Microsoft.Extensions.Logging;

namespace Milena.Connectors.Salesforce;

/// <summary>
/// Writes records in order, with up to 200 of one operation per request. Records that Salesforce refuses are rejected
/// individually.
/// </summary>
internal sealed partial class SObjectSinkTask() : BatchSinkTask("Salesforce")
{
    private SObjectSinkSettings _settings = null!;
    private SalesforceClient _client = null!;
    private SObjectRecords? _records;
    private SObjectWriter _writer = null!;

    protected override string Destination => "Salesforce";

    public override async ValueTask DisposeAsync()
    {
        _client?.Dispose();
        await base.DisposeAsync();
    }

    protected override Task StartAsync(ConfigValues config, CancellationToken cancellation)
    {
        _settings = SObjectSinkSettings.From(config);
        _client = new SalesforceClient(config);
        return Task.CompletedTask;
    }

    protected override async Task WriteAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        if (_records is null)
        {
            var type = await ObjectType.DescribeAsync(_client, _settings.Object, cancellation);
            _writer = new SObjectWriter(_client, _settings, type);
            _records = new SObjectRecords(_settings, type);
        }

        var batch = new List<SObjectChange>();
        var ids = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        foreach (var record in records)
        {
            SObjectChange change;
            try
            {
                change = _records.CreateChange(record);
            }
            catch (DataException e)
            {
                await RejectAsync(record, e, cancellation);
                continue;
            }

            // Salesforce refuses a request that has the same record twice.
            var isDuplicate = change.Id is not null && ids.Contains(change.Id);
            var changesOperation = batch.Count > 0 && batch[0].Operation != change.Operation;
            if (batch.Count == SObjectWriter.MaxChanges || changesOperation || isDuplicate)
            {
                await SendBatchAsync(batch, cancellation);
                batch.Clear();
                ids.Clear();
            }

            batch.Add(change);
            ids.Add(change.Id ?? "");
        }

        await SendBatchAsync(batch, cancellation);
    }

    protected override ValueTask RejectAsync(SinkRecord record, DataException cause, CancellationToken cancellation)
    {
        if (_settings.OnErrors == "fail" || cause.InnerException is not SalesforceException)
        {
            return base.RejectAsync(record, cause, cancellation);
        }

        if (_settings.OnErrors == "log")
        {
            Refused(Context.Logger, record.Origin, cause.Message);
        }

        Drop(record, cause.Message);
        return ValueTask.CompletedTask;
    }

    private Task SendBatchAsync(IReadOnlyList<SObjectChange> batch, CancellationToken cancellation) =>
        WriteBatchAsync(batch, change => change.Record, part => SendAsync(part, cancellation), cancellation);

    private async Task SendAsync(IReadOnlyList<SObjectChange> batch, CancellationToken cancellation)
    {
        List<(SinkRecord Record, SalesforceException? Error)> results;
        try
        {
            results = [.. batch.Select(change => change.Record).Zip(await _writer.WriteAsync(batch, cancellation))];
        }
        catch (SalesforceException e) when (e.IsDataError)
        {
            // A value that cannot be parsed fails the whole request.
            throw new BatchRejectedException(e.Message, e);
        }

        foreach (var (record, error) in results)
        {
            if (error is null)
            {
                MarkDone(record);
            }
        }

        foreach (var (record, error) in results)
        {
            if (error is { IsDataError: true })
            {
                await RejectAsync(record, new DataException(error.Message, error), cancellation);
            }
            else if (error is not null)
            {
                throw error.IsTransient ? error.ToRetriable() : error;
            }
        }
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "{Origin} is passed over: {Reason}")]
    private static partial void Refused(ILogger log, RecordOrigin origin, string reason);
}
