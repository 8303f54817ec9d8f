using Milena.Client;

namespace Milena.Cli.Records;

/// <summary>Follows records in the order of their lines, and remembers the first that the cluster refuses.</summary>
internal sealed class SentRecords
{
    /// <summary>More would only take memory: the producer itself bounds what is under way.</summary>
    private const int MostOpen = 50_000;

    private readonly Queue<(long Line, Task<RecordPosition> Writing)> _open = new();

    /// <summary>How many the cluster has taken.</summary>
    public long Written { get; private set; }

    /// <summary>Null while there is none.</summary>
    public (long Line, ClientException Reason)? Refused { get; private set; }

    /// <summary>How many stood before <see cref="Refused"/>, all of which are written.</summary>
    public long WrittenBefore { get; private set; }

    public async ValueTask AddAsync(long line, Task<RecordPosition> writing)
    {
        _open.Enqueue((line, writing));
        while (_open.Count > MostOpen || (_open.TryPeek(out var first) && first.Writing.IsCompleted))
        {
            await SettleFirstAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Completes when each record is written or refused.</summary>
    public async Task SettleAsync()
    {
        while (_open.Count > 0)
        {
            await SettleFirstAsync().ConfigureAwait(false);
        }
    }

    private async Task SettleFirstAsync()
    {
        var (line, writing) = _open.Dequeue();
        try
        {
            await writing.ConfigureAwait(false);
            Written++;
        }
        catch (ClientException e)
        {
            if (Refused is null)
            {
                (Refused, WrittenBefore) = ((line, e), Written);
            }
        }
    }
}
