using Milena.Connect.Api;

namespace Milena.Connectors.Http;

/// <summary>
/// Sends records one request after the other, to keep each partition's order. Records that the service refuses are rejected; while it is unavailable,
/// the same records are retried.
/// </summary>
internal sealed class HttpSinkTask : SinkTask
{
    private const string Trouble = "service";

    /// <summary>
    /// For each partition, the offset after the last record that was sent or rejected, so that a retry of the batch skips these records.
    /// </summary>
    private readonly Dictionary<SinkPartition, long> _done = [];

    private ISinkTaskContext _context = null!;
    private SinkSettings _settings = null!;
    private SinkRequests _requests = null!;
    private ServiceCaller _caller = null!;
    private int _failures;

    public override Task StartAsync(ISinkTaskContext context, ConfigValues config, CancellationToken cancellation)
    {
        (_context, _settings, _caller) = (context, SinkSettings.From(config), SinkSettings.Connect(config));
        _requests = new SinkRequests(_settings);
        return Task.CompletedTask;
    }

    public override ValueTask OpenAsync(IReadOnlyCollection<SinkPartition> partitions, CancellationToken cancellation) => Forget(partitions);

    public override ValueTask CloseAsync(IReadOnlyCollection<SinkPartition> partitions, bool areLost, CancellationToken cancellation) =>
        Forget(partitions);

    public override async ValueTask PutAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        if (records.Count == 0)
        {
            return;
        }

        foreach (var partition in records.GroupBy(record => new SinkPartition(record.Origin.Topic, record.Origin.Partition)))
        {
            await PutAsync(partition.Key, partition, cancellation);
        }

        // Clear the offsets, which serve only a retry of the same records: a topic that is created again starts with lower offsets.
        _done.Clear();
    }

    public override async ValueTask DisposeAsync()
    {
        _caller?.Dispose();
        await base.DisposeAsync();
    }

    private ValueTask Forget(IReadOnlyCollection<SinkPartition> partitions)
    {
        foreach (var partition in partitions)
        {
            _done.Remove(partition);
        }

        return ValueTask.CompletedTask;
    }

    private async Task PutAsync(SinkPartition partition, IEnumerable<SinkRecord> records, CancellationToken cancellation)
    {
        var batch = new List<Outgoing>();
        foreach (var record in records)
        {
            if (_done.TryGetValue(partition, out var next) && record.Origin.Offset < next)
            {
                continue;
            }

            Outgoing? outgoing = null;
            DataException? problem = null;
            try
            {
                outgoing = _requests.Make(record);
            }
            catch (DataException e)
            {
                problem = e;
            }

            if (batch.Count > 0
                && (problem is not null || batch.Count == _settings.BatchSize || (outgoing is not null && !batch[0].FitsTo(outgoing))))
            {
                await SendAsync(partition, batch, cancellation);
                batch.Clear();
            }

            if (problem is not null)
            {
                await RejectAsync(partition, record, problem, cancellation);
            }
            else if (outgoing is not null)
            {
                batch.Add(outgoing);
            }
        }

        if (batch.Count > 0)
        {
            await SendAsync(partition, batch, cancellation);
        }
    }

    private async Task SendAsync(SinkPartition partition, IReadOnlyList<Outgoing> batch, CancellationToken cancellation)
    {
        HttpAnswer answer;
        try
        {
            answer = await _caller.SendAsync(_requests.ToCall(batch), cancellation);
        }
        catch (RetriableException e)
        {
            await FailAsync(partition, batch, e, cancellation);
            return;
        }

        if (answer.IsSuccess)
        {
            _done[partition] = batch[^1].Record.Origin.Offset + 1;
            if (_failures > 0)
            {
                _failures = 0;
                _context.Tell(Trouble, null);
            }
        }
        else if (_settings.RetryCodes.Contains(answer.Status))
        {
            await FailAsync(partition, batch, new RetriableException(answer.ToString()) { RetryAfter = answer.RetryAfter }, cancellation);
        }
        else if (!IsAboutRecords(answer.Status))
        {
            throw new ConnectException(
                answer.Status is >= 300 and < 400
                    ? $"{answer.Service} redirects requests ({answer.Status}). Records are not sent after it: set the new address in {SinkKeys.Url}."
                    : answer.ToString());
        }
        else if (batch.Count > 1)
        {
            // Split the batch: one record may be bad, or the batch may be too large.
            await SendAsync(partition, [.. batch.Take(batch.Count / 2)], cancellation);
            await SendAsync(partition, [.. batch.Skip(batch.Count / 2)], cancellation);
        }
        else
        {
            await RejectAsync(partition, batch[0].Record, new DataException(answer.ToString()), cancellation);
        }
    }

    /// <summary>
    /// Whether the status is caused by the records, so that others may succeed. A wrong password or address is not, and must not get
    /// every record rejected.
    /// </summary>
    private bool IsAboutRecords(int status) => status switch
    {
        400 or 406 or 409 or 411 or 412 or 413 or 414 or 415 or 422 or 424 or 431 or 451 => true,
        403 or 404 or 405 or 410 => _requests.HasOwnAddresses,
        401 or 402 or 407 or < 400 => false,
        _ => true,
    };

    /// <summary>Throws so that the same records are retried, or rejects them when the retries are used up.</summary>
    private async Task FailAsync(SinkPartition partition, IReadOnlyList<Outgoing> batch, RetriableException cause, CancellationToken cancellation)
    {
        if (_failures++ < (_settings.Retries ?? int.MaxValue))
        {
            var backoff = HttpRetry.Backoff(_settings.Backoff, _failures);
            _context.Tell(Trouble, $"Waits for the service: {cause.Message}");
            throw new RetriableException(cause.Message, cause) { RetryAfter = backoff > cause.RetryAfter ? backoff : cause.RetryAfter };
        }

        _failures = 0;
        _context.Tell(Trouble, null);
        var reason = new ConnectException($"Tried {_settings.Retries + 1} times ({SinkKeys.Retries}): {cause.Message}", cause);
        foreach (var one in batch)
        {
            await RejectAsync(partition, one.Record, reason, cancellation);
        }
    }

    private async Task RejectAsync(SinkPartition partition, SinkRecord record, Exception cause, CancellationToken cancellation)
    {
        await _context.RejectAsync(record, cause, cancellation);
        _done[partition] = record.Origin.Offset + 1;
    }
}
