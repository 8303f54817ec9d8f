using Milena.Client;

namespace Milena.Cli.Records;

/// <summary>
/// Tracks sent records in the order of their lines, and remembers the first that the cluster refuses.
/// </summary>
internal sealed class SentRecords
{
    /// <summary>
    /// A higher limit would only use more memory, because the producer itself limits records in flight.
    /// </summary>
    private const int MaxPending = 50_000;

    private readonly Queue<(long Line, Task<RecordPosition> Writing)> _pending = new();

    /// <summary>How many records the cluster has acknowledged.</summary>
    public long WrittenCount { get; private set; }

    /// <summary>The first refused record; null while there is none.</summary>
    public (long Line, ClientException Reason)? FirstRejection { get; private set; }

    /// <summary>How many records came before <see cref="FirstRejection"/>. All of them were written.</summary>
    public long WrittenBeforeRejection { get; private set; }

    public async ValueTask AddAsync(long line, Task<RecordPosition> writing)
    {
        _pending.Enqueue((line, writing));
        while (_pending.Count > MaxPending || IsOldestCompleted())
        {
            await WaitForOldestAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Completes when each record is written or refused.</summary>
    public async Task WaitForAllAsync()
    {
        while (_pending.Count > 0)
        {
            await WaitForOldestAsync().ConfigureAwait(false);
        }
    }

    private bool IsOldestCompleted() => _pending.TryPeek(out var oldest) && oldest.Writing.IsCompleted;

    private async Task WaitForOldestAsync()
    {
        var (line, writing) = _pending.Dequeue();
        try
        {
            await writing.ConfigureAwait(false);
            WrittenCount++;
        }
        catch (ClientException e)
        {
            if (FirstRejection is null)
            {
                FirstRejection = (line, e);
                WrittenBeforeRejection = WrittenCount;
            }
        }
    }
}
