using Microsoft.Extensions.Logging;
using Milena.RestProxy.Records;

namespace Milena.RestProxy.V2;

/// <summary>A consumer that HTTP clients read with. It serves one request at a time, and expires when idle.</summary>
internal sealed class ConsumerInstance
{
    private readonly InstanceReader _reader;
    private readonly string _group;
    private readonly InstanceSettings _settings;
    private readonly RestOptions _options;
    private readonly SemaphoreSlim _mutex = new(1);
    private readonly CancellationTokenSource _ending = new();
    private readonly ITimer _expiry;
    private readonly IDisposable? _clientLease;
    private CancellationTokenSource _stopIdling = new();
    private Task _idling = Task.CompletedTask;
    private long _usedAt;
    private bool _isClosed;

    /// <param name="expired">Called after <see cref="RestOptions.InstanceTimeout"/> without a request.</param>
    /// <param name="share">The lease on the client, which is disposed when this instance closes.</param>
    public ConsumerInstance(
        MilenaClient client,
        string group,
        InstanceSettings settings,
        RestOptions options,
        ILogger logger,
        Action<ConsumerInstance> expired,
        IDisposable? share)
    {
        _group = group;
        _settings = settings;
        _options = options;
        _clientLease = share;
        _reader = new InstanceReader(client, group, settings, options.Time, logger);
        _usedAt = options.Time.GetTimestamp();
        _expiry = options.Time.CreateTimer(_ => expired(this), null, options.InstanceTimeout, Timeout.InfiniteTimeSpan);
    }

    public EmbeddedFormat Format => _settings.Format;

    /// <summary>Runs <paramref name="work"/> with exclusive access to the consumer.</summary>
    /// <exception cref="RejectedException">The instance is closed, or its state does not allow the work.</exception>
    public async Task UseAsync(Func<InstanceReader, Task> work, CancellationToken cancellation)
    {
        await _mutex.WaitAsync(cancellation);
        try
        {
            if (_isClosed)
            {
                throw V2Errors.InstanceNotFound(_group, _settings.Name);
            }

            _expiry.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            await StopIdlingAsync();
            await work(_reader);
        }
        catch (InvalidOperationException e) when (e is not ObjectDisposedException)
        {
            // The consumer's message names the conflict, such as a subscription together with an assignment.
            throw V2Errors.IllegalState(e.Message, e);
        }
        finally
        {
            if (!_isClosed)
            {
                _usedAt = _options.Time.GetTimestamp();
                _expiry.Change(_options.InstanceTimeout, Timeout.InfiniteTimeSpan);
                _stopIdling = new CancellationTokenSource();
                _idling = _reader.IdleAsync(_stopIdling.Token);
            }

            _mutex.Release();
        }
    }

    /// <summary>Adds records to a response until it has enough or the time is over.</summary>
    /// <param name="timeout">Null for the instance's timeout, which is also the upper limit.</param>
    /// <exception cref="RejectedException">
    /// The next record cannot be shown in the instance's format. The next request continues after it.
    /// </exception>
    public Task ReadAsync(RecordsResponse response, TimeSpan? timeout, CancellationToken cancellation) => UseAsync(
        async reader =>
        {
            await reader.BeginReadAsync(cancellation);
            if (timeout is null)
            {
                await reader.WaitForGroupAsync(cancellation);
            }

            var wait = _settings.ReadTimeout ?? _options.ReadTimeout;
            if (timeout is { } requested && requested < wait)
            {
                wait = requested;
            }

            await FillResponseAsync(reader, response, wait, cancellation);
        },
        cancellation);

    /// <summary>Leaves the group. A pending read returns the records that it has collected so far.</summary>
    /// <param name="isDone">
    /// Whether the client deleted the instance, which means that it has processed the records that it received.
    /// </param>
    public async Task CloseAsync(bool isDone)
    {
        await _ending.CancelAsync();
        await _reader.CancelJoinWaitAsync();
        await _mutex.WaitAsync();
        try
        {
            await CloseReaderAsync(isDone);
        }
        finally
        {
            _mutex.Release();
        }
    }

    /// <returns>False if a request has used the instance since the expiry timer fired.</returns>
    public async Task<bool> TryExpireAsync()
    {
        await _mutex.WaitAsync();
        try
        {
            if (!_isClosed && _options.Time.GetElapsedTime(_usedAt) < _options.InstanceTimeout)
            {
                return false;
            }

            await CloseReaderAsync(isDone: false);
            return true;
        }
        finally
        {
            _mutex.Release();
        }
    }

    private async Task CloseReaderAsync(bool isDone)
    {
        if (_isClosed)
        {
            return;
        }

        _isClosed = true;
        await _expiry.DisposeAsync();
        await StopIdlingAsync();
        if (isDone)
        {
            _reader.Progress.MarkProcessed();
        }

        try
        {
            await _reader.DisposeAsync();
        }
        finally
        {
            _clientLease?.Dispose();
        }
    }

    private async Task StopIdlingAsync()
    {
        await _stopIdling.CancelAsync();
        await _idling;
    }

    private async Task FillResponseAsync(
        InstanceReader reader, RecordsResponse response, TimeSpan timeout, CancellationToken cancellation)
    {
        var start = _options.Time.GetTimestamp();
        var addedRecords = new List<ConsumedRecord<byte[], byte[]>>();
        try
        {
            while (true)
            {
                if (!reader.TryTake(out var record))
                {
                    var remaining = timeout - _options.Time.GetElapsedTime(start);
                    var wait = response.GetFetchWait(remaining, _settings.MinBytes);
                    var hasFetched = await reader.FetchAsync(wait, _ending.Token, cancellation);
                    if (hasFetched)
                    {
                        continue;
                    }

                    break;
                }

                if (!await TryAddRecordAsync(reader, response, record, cancellation))
                {
                    break;
                }

                addedRecords.Add(record);
            }

            // A short response is not sent before this point, so sending it can still fail here.
            await response.EndAsync(cancellation);
            cancellation.ThrowIfCancellationRequested();
        }
        catch
        {
            // The client gets no complete response, so the next request returns these records again.
            reader.Progress.PutBack(addedRecords);
            throw;
        }

        reader.EndRead(addedRecords);
    }

    /// <returns>
    /// False if the response is full, or if the record is unreadable and the next request will report its error.
    /// </returns>
    private static async ValueTask<bool> TryAddRecordAsync(
        InstanceReader reader,
        RecordsResponse response,
        ConsumedRecord<byte[], byte[]> record,
        CancellationToken cancellation)
    {
        try
        {
            if (response.HasCapacityFor(record))
            {
                await response.AddAsync(record, cancellation);
                return true;
            }
        }
        catch (RejectedException) when (response.Count > 0)
        {
            // Return the earlier records first. The next request reports this one.
        }
        catch (RejectedException e) when (!DataErrors.IsTransient(e))
        {
            // The record is permanently unreadable: report the error once, and skip the record.
            reader.Progress.MarkDelivered([record]);
            throw new RejectedException(
                e.ErrorCode,
                $"{record.TopicPartition}, offset {record.Offset}: {e.Message} The next request goes on behind it.",
                e);
        }
        catch
        {
            reader.Progress.PutBack([record]);
            throw;
        }

        reader.Progress.PutBack([record]);
        return false;
    }
}
