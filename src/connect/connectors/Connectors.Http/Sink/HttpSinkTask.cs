using System.Net;

namespace Milena.Connectors.Http;

/// <summary>
/// Sends records one request after the other, to keep each partition's order. Records that the service refuses are
/// rejected; while it is unavailable, the same records are retried.
/// </summary>
internal sealed class HttpSinkTask() : BatchSinkTask("service")
{
    private SinkSettings _settings = null!;
    private SinkRequests _requests = null!;
    private ServiceCaller _caller = null!;
    private int _consecutiveFailures;

    protected override string Destination => "the service";

    public override async ValueTask DisposeAsync()
    {
        _caller?.Dispose();
        await base.DisposeAsync();
    }

    protected override Task StartAsync(ConfigValues config, CancellationToken cancellation)
    {
        _settings = SinkSettings.From(config);
        _caller = SinkSettings.CreateCaller(config);
        _requests = new SinkRequests(_settings);
        return Task.CompletedTask;
    }

    protected override async Task WriteAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        foreach (var partition in records.GroupBy(
            record => new SinkPartition(record.Origin.Topic, record.Origin.Partition)))
        {
            await WritePartitionAsync(partition, cancellation);
        }
    }

    private async Task WritePartitionAsync(IEnumerable<SinkRecord> records, CancellationToken cancellation)
    {
        var batch = new List<Outgoing>();
        foreach (var record in records)
        {
            Outgoing? outgoing = null;
            DataException? problem = null;
            try
            {
                outgoing = _requests.CreateOutgoing(record);
            }
            catch (DataException e)
            {
                problem = e;
            }

            var needsOtherRequest = batch.Count > 0 && outgoing is not null && !batch[0].CanShareRequestWith(outgoing);
            var endsBatch = problem is not null || batch.Count == _settings.BatchSize || needsOtherRequest;
            if (batch.Count > 0 && endsBatch)
            {
                await SendBatchAsync(batch, cancellation);
                batch.Clear();
            }

            if (problem is not null)
            {
                await RejectAsync(record, problem, cancellation);
            }
            else if (outgoing is not null)
            {
                batch.Add(outgoing);
            }
            else
            {
                MarkDone(record);
            }
        }

        await SendBatchAsync(batch, cancellation);
    }

    private Task SendBatchAsync(IReadOnlyList<Outgoing> batch, CancellationToken cancellation) =>
        WriteBatchAsync(batch, outgoing => outgoing.Record, part => SendRequestAsync(part, cancellation), cancellation);

    private async Task SendRequestAsync(IReadOnlyList<Outgoing> batch, CancellationToken cancellation)
    {
        try
        {
            ThrowIfFailed(await _caller.SendAsync(_requests.ToCall(batch), cancellation));
        }
        catch (BatchRejectedException)
        {
            _consecutiveFailures = 0;
            throw;
        }
        catch (RetriableException e) when (_consecutiveFailures < (_settings.Retries ?? int.MaxValue))
        {
            _consecutiveFailures++;
            var backoff = HttpRetry.Backoff(_settings.Backoff, _consecutiveFailures);
            var delay = backoff > e.RetryAfter ? backoff : e.RetryAfter;
            throw new RetriableException(e.Message, e) { RetryAfter = delay };
        }
        catch (RetriableException e)
        {
            throw new ConnectException($"Tried {_settings.Retries + 1} times ({SinkKeys.Retries}): {e.Message}", e);
        }

        _consecutiveFailures = 0;
    }

    private void ThrowIfFailed(HttpResponse response)
    {
        if (response.IsSuccess)
        {
            return;
        }

        throw response.Status switch
        {
            var status when _settings.RejectCodes.Contains(status) => new BatchRejectedException($"{response}"),
            var status when _settings.RetryCodes.Contains(status) =>
                new RetriableException($"{response}") { RetryAfter = response.RetryAfter },
            var status when IsCausedByRecords(status) => new BatchRejectedException($"{response}"),
            >= 300 and < 400 => new ConnectException(
                $"{response.Service} redirects requests ({response.Status}). Records are not sent after it: set the new address in {SinkKeys.Url}."),
            _ => new ConnectException($"{response}"),
        };
    }

    /// <summary>Whether the status code rejects a part of the request that was built from record data.</summary>
    private bool IsCausedByRecords(int status) => (HttpStatusCode)status switch
    {
        HttpStatusCode.BadRequest or HttpStatusCode.Conflict => true,
        HttpStatusCode.RequestEntityTooLarge or HttpStatusCode.UnprocessableEntity => true,
        HttpStatusCode.NotFound or HttpStatusCode.Gone or HttpStatusCode.RequestUriTooLong =>
            _requests.HasDataInAddress,
        HttpStatusCode.PreconditionFailed or HttpStatusCode.RequestHeaderFieldsTooLarge => _requests.HasDataInHeaders,
        _ => false,
    };
}
