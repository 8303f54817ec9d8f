using System.Data.Common;
using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.Extensions.DependencyInjection;

namespace Milena.Client.EntityFrameworkCore;

/// <summary>
/// Wakes the outbox relay when a context commits outbox records. This interceptor misses some commits, such as those of
/// a TransactionScope. The relay finds their records at its next poll.
/// </summary>
internal abstract class CommitSignal(IServiceProvider services, object? clientKey)
    : SaveChangesInterceptor, IDbTransactionInterceptor
{
    private static readonly ConditionalWeakTable<DbContext, object?> ContextsWithRecords = [];

    private readonly Channel<bool> _commits =
        Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

    /// <summary>
    /// The relay's client. A context can reach it here, because its options contain this interceptor.
    /// </summary>
    public MilenaClient Client =>
        clientKey is null
            ? services.GetRequiredService<MilenaClient>()
            : services.GetRequiredKeyedService<MilenaClient>(clientKey);

    public static void ExpectCommit(DbContext context) => ContextsWithRecords.AddOrUpdate(context, null);

    /// <summary>
    /// Waits for a commit, until <paramref name="maxWait"/> elapses or the host stops. Returns at once if there was
    /// a commit since the previous call. Never throws.
    /// </summary>
    public async Task WaitAsync(TimeSpan maxWait, TimeProvider time, CancellationToken stopping)
    {
        using var timeout = new CancellationTokenSource(maxWait, time);
        using var timeoutOrStop = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, stopping);
        await ((Task)_commits.Reader.ReadAsync(timeoutOrStop.Token).AsTask())
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
    }

    public override int SavedChanges(SaveChangesCompletedEventData eventData, int result)
    {
        if (eventData.Context?.Database.CurrentTransaction is null)
        {
            SignalCommit(eventData.Context);
        }

        return result;
    }

    public override ValueTask<int> SavedChangesAsync(
        SaveChangesCompletedEventData eventData, int result, CancellationToken cancellationToken) =>
        new(SavedChanges(eventData, result));

    public void TransactionCommitted(DbTransaction transaction, TransactionEndEventData eventData) =>
        SignalCommit(eventData.Context);

    public Task TransactionCommittedAsync(
        DbTransaction transaction, TransactionEndEventData eventData, CancellationToken cancellationToken)
    {
        SignalCommit(eventData.Context);
        return Task.CompletedTask;
    }

    private void SignalCommit(DbContext? context)
    {
        if (context is not null && ContextsWithRecords.Remove(context))
        {
            _commits.Writer.TryWrite(true);
        }
    }
}

/// <summary>The signal of one type of context.</summary>
internal sealed class CommitSignal<TContext>(IServiceProvider services, object? clientKey)
    : CommitSignal(services, clientKey);
