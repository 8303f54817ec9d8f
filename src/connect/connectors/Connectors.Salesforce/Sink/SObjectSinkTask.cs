using Microsoft.Extensions.Logging;
using Milena.Connect.Api;

namespace Milena.Connectors.Salesforce;

/// <summary>
/// Writes records in order, with up to 200 of one operation per request. Records that Salesforce refuses are rejected individually.
/// </summary>
internal sealed partial class SObjectSinkTask : SinkTask
{
    private const string Trouble = "Salesforce";

    /// <summary>The records of the current batch that are already written or rejected, so that a retry skips them.</summary>
    private readonly HashSet<RecordOrigin> _done = [];

    private ISinkTaskContext _context = null!;
    private SObjectSinkSettings _settings = null!;
    private SalesforceClient _client = null!;
    private SObjectRecords? _records;
    private SObjectWriter _writer = null!;
    private bool _isInTrouble;

    public override Task StartAsync(ISinkTaskContext context, ConfigValues config, CancellationToken cancellation)
    {
        (_context, _settings, _client) = (context, SObjectSinkSettings.From(config), new SalesforceClient(config));
        return Task.CompletedTask;
    }

    public override async ValueTask PutAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        if (records.Count == 0)
        {
            return;
        }

        try
        {
            await WriteAsync(records.Where(record => !_done.Contains(record.Origin)), cancellation);
            _done.Clear();
            if (_isInTrouble)
            {
                _isInTrouble = false;
                _context.Tell(Trouble, null);
            }
        }
        catch (RetriableException e)
        {
            _isInTrouble = true;
            _context.Tell(Trouble, $"Waits for Salesforce: {e.Message}");
            throw;
        }
    }

    /// <summary>Forgets the progress in these partitions, because they may come back with other records at the same offsets.</summary>
    public override ValueTask CloseAsync(IReadOnlyCollection<SinkPartition> partitions, bool areLost, CancellationToken cancellation)
    {
        _done.RemoveWhere(one => partitions.Contains(new SinkPartition(one.Topic, one.Partition)));
        return ValueTask.CompletedTask;
    }

    public override async ValueTask DisposeAsync()
    {
        _client?.Dispose();
        await base.DisposeAsync();
    }

    private async Task WriteAsync(IEnumerable<SinkRecord> records, CancellationToken cancellation)
    {
        if (_records is null)
        {
            var type = await ObjectType.DescribeAsync(_client, _settings.Object, cancellation);
            (_writer, _records) = (new SObjectWriter(_client, _settings, type), new SObjectRecords(_settings, type));
        }

        var batch = new List<SObjectChange>();
        var ids = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        foreach (var record in records)
        {
            SObjectChange change;
            try
            {
                change = _records.Make(record);
            }
            catch (DataException e)
            {
                await RejectAsync(record, e, cancellation);
                continue;
            }

            // Salesforce refuses a request that has the same record twice.
            if (batch.Count > 0
                && (batch.Count == SObjectWriter.MostChanges || batch[0].Operation != change.Operation
                    || (change.Id is not null && ids.Contains(change.Id))))
            {
                await SendAsync(batch, cancellation);
                batch.Clear();
                ids.Clear();
            }

            batch.Add(change);
            ids.Add(change.Id ?? "");
        }

        if (batch.Count > 0)
        {
            await SendAsync(batch, cancellation);
        }
    }

    private async Task SendAsync(IReadOnlyList<SObjectChange> batch, CancellationToken cancellation)
    {
        var errors = await _writer.WriteAsync(batch, cancellation);
        SalesforceException? passing = null;
        for (var i = 0; i < batch.Count; i++)
        {
            if (errors[i] is { IsPassing: true } error)
            {
                passing = error;
            }
            else if (errors[i] is { } refusal)
            {
                await RejectAsync(batch[i].Record, refusal, cancellation);
            }
            else
            {
                _done.Add(batch[i].Record.Origin);
            }
        }

        if (passing is not null)
        {
            throw new RetriableException(passing.Message, passing);
        }
    }

    private async Task RejectAsync(SinkRecord record, Exception cause, CancellationToken cancellation)
    {
        if (_settings.OnErrors == "fail" || cause is not SalesforceException)
        {
            await _context.RejectAsync(record, cause, cancellation);
        }
        else if (_settings.OnErrors == "log")
        {
            Refused(_context.Logger, record.Origin, cause.Message);
        }

        _done.Add(record.Origin);
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "{Origin} is passed over: {Reason}")]
    private static partial void Refused(ILogger log, RecordOrigin origin, string reason);
}
