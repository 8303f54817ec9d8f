namespace Milena.Connect.Api;

/// <summary>
/// Writes a batch, and isolates its bad records by halving it. Only a batch of which nothing was written is halved.
/// </summary>
public static class BatchSplitter
{
    /// <summary>Writes the items in their order.</summary>
    /// <param name="write">
    /// Writes a part of the batch. The type of its exception decides what follows.
    /// <see cref="BatchRejectedException"/>: the part is halved. <see cref="DataException"/>: a single item is
    /// rejected, and a larger part fails the task. All other exceptions reach the caller.
    /// </param>
    /// <param name="reject">Called for an item that fails with a data error even when written on its own.</param>
    public static async Task WriteAsync<T>(
        IReadOnlyList<T> batch, Func<IReadOnlyList<T>, Task> write, Func<T, DataException, ValueTask> reject)
    {
        if (batch.Count == 0)
        {
            return;
        }

        try
        {
            await write(batch).ConfigureAwait(false);
        }
        catch (DataException e) when (batch.Count == 1)
        {
            await reject(batch[0], e).ConfigureAwait(false);
        }
        catch (BatchRejectedException)
        {
            await WriteAsync([.. batch.Take(batch.Count / 2)], write, reject).ConfigureAwait(false);
            await WriteAsync([.. batch.Skip(batch.Count / 2)], write, reject).ConfigureAwait(false);
        }
    }
}
