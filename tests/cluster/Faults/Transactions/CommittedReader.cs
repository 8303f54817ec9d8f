using Milena.Client;
using Milena.Model;

namespace Milena.Faults.Transactions;

/// <summary>Reads all copies from the beginning, as consumers of committed records do.</summary>
internal sealed class CommittedReader : IAsyncDisposable
{
    private static readonly TimeSpan RetryBackoff = TimeSpan.FromMilliseconds(200);

    private readonly MilenaClient _client;
    private readonly Consumer<byte[], byte[]> _consumer;
    private readonly List<FoundCopy> _found = [];
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _reading;

    public CommittedReader(CopyTopics topics)
    {
        _client = MilenaClient.Connect(topics.Bootstrap, new ClientOptions { ClientId = "committed-reader" });
        _consumer = _client.CreateConsumer<byte[], byte[]>(
            options: new ConsumerOptions { ReadCommitted = true, OffsetReset = OffsetReset.None });
        _consumer.Assign(
            Enumerable.Range(0, topics.Partitions)
                .ToDictionary(partition => new TopicPartition(topics.Copy, partition), _ => 0L));
        _reading = Task.Run(ReadAsync);
    }

    /// <summary>Ends when it was given all that is committed by now.</summary>
    /// <exception cref="OperationCanceledException">It has not come so far in time.</exception>
    public async Task<IReadOnlyList<FoundCopy>> FinishAsync(CancellationToken cancellationToken)
    {
        var ends = await _consumer.EndOffsetsAsync(_consumer.Assignment, cancellationToken);
        while (ends.Any(end => _consumer.Position(end.Key) is not { } position || position < end.Value))
        {
            if (_reading.IsCompleted)
            {
                // Rethrows the error that ended the reader.
                await _reading;
            }

            await Task.Delay(RetryBackoff, cancellationToken);
        }

        await StopAsync();
        return _found;
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        await _consumer.DisposeAsync();
        await _client.DisposeAsync();
        _stopping.Dispose();
    }

    private async Task StopAsync()
    {
        await _stopping.CancelAsync();
        await _reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task ReadAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            // End the poll periodically so that the position advances when a partition ends with a transaction marker.
            using var pollTimeout = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
            pollTimeout.CancelAfter(RetryBackoff);
            try
            {
                foreach (var record in await _consumer.NextBatchAsync(pollTimeout.Token))
                {
                    _found.Add(new FoundCopy(record.Partition, record.Offset, CopiedRecord.From(record.Value)));
                }
            }
            catch (ClientException e) when (e.IsRetriable)
            {
                // Expected while nodes are being killed. Retry.
            }
            catch (OperationCanceledException)
            {
            }
        }
    }
}
