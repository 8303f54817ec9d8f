using System.Diagnostics;
using BitFaster.Caching.Lru;
using Milena.Client;
using Milena.Http;
using Milena.Sql.Execution;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Status;

/// <summary>
/// Finds the tables whose topics have lost records to retention. A running view keeps such rows, and a new one lacks
/// them. Thread-safe.
/// </summary>
/// <remarks>Readers share one check of each topic. Without readers, there is none.</remarks>
internal sealed class ExpiredRows(AdminClient admin, CancellationToken stopping)
{
    private const int MaxTopics = 10_000;

    private static readonly TimeSpan CacheTime = TimeSpan.FromSeconds(10);

    /// <summary>A view must stay readable while a partition of its table has no leader.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private readonly ConcurrentLru<string, Check> _checks = new(MaxTopics);

    /// <returns>Null if no table of the view is known to have lost records.</returns>
    public async ValueTask<Source?> FindTableAsync(Plan view, CancellationToken cancellation)
    {
        foreach (var table in view.Sources.Where(TableRetention.AppliesTo))
        {
            if (await GetOrStartCheck(table.Topic).Known.WaitAsync(cancellation))
            {
                return table;
            }
        }

        return null;
    }

    private static async Task<bool> WaitBrieflyAsync(Task<bool> result)
    {
        await ((Task)result).WaitAsync(MaxWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return result is { IsCompletedSuccessfully: true, Result: true };
    }

    private Check GetOrStartCheck(string topic)
    {
        using var _ = _lock.EnterScope();
        var isKnown = _checks.TryGet(topic, out var last);
        if (isKnown && (!last!.Result.IsCompleted || Stopwatch.GetElapsedTime(last.StartedAt) < CacheTime))
        {
            return last;
        }

        var result = Task.Run(() => HasLostRecordsAsync(topic), CancellationToken.None);
        var check = new Check(Stopwatch.GetTimestamp(), result, WaitBrieflyAsync(result));
        _checks.AddOrUpdate(topic, check);
        return check;
    }

    /// <returns>False also if the cluster does not tell. A missing or silent input has warnings of its own.</returns>
    private async Task<bool> HasLostRecordsAsync(string topic)
    {
        try
        {
            var starts = await admin.ListOffsetsAsync(topic, OffsetSpec.Earliest, cancellation: stopping);
            return starts.Values.Any(start => start.Offset > 0)
                && (await TableRetention.FindExpiringTopicsAsync(admin, [ConfigResource.Topic(topic)], stopping)).Any();
        }
        catch (Exception e) when (e is ClientException or OperationCanceledException)
        {
            return false;
        }
    }

    /// <param name="Early">The result if it comes within <see cref="MaxWait"/>, and otherwise false.</param>
    private sealed record Check(long StartedAt, Task<bool> Result, Task<bool> Early)
    {
        public Task<bool> Known => Result.IsCompleted ? Result : Early;
    }
}
