using System.Runtime.ExceptionServices;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Milena.Client.Hosting;

namespace Milena.Client.EntityFrameworkCore;

/// <summary>Runs one call of a group's hosted handler in the inbox's transaction.</summary>
/// <remarks>
/// Inner middleware may catch the handler's exception. A savepoint then undoes the handler's changes, and keeps those
/// of the middleware. If they cannot be told apart, the whole call fails.
/// </remarks>
internal sealed class InboxMiddleware<TContext>(IServiceProvider scope, string group)
    : IConsumerMiddleware, IHandlerGuard
    where TContext : DbContext
{
    private const string Savepoint = "MilenaHandler";

    /// <summary>The failure of a handler whose changes are still in the transaction.</summary>
    private ExceptionDispatchInfo? _failure;

    public Task InvokeAsync(HandlerContext context, Func<Task> next, CancellationToken stopping)
    {
        if (context.Group != group)
        {
            return next();
        }

        var database = scope.GetRequiredService<TContext>();
        return context.SerializedRecords is { } serialized
            ? InboxTransaction.RunAsync(database, serialized, group, HandleAsync, stopping)
            : InboxTransaction.RunAsync(database, context.Records, group, HandleAsync, stopping);

        async Task HandleAsync()
        {
            _failure = null;
            await next().ConfigureAwait(false);
            _failure?.Throw();
        }
    }

    public Task GuardHandlerAsync(string handlerGroup, Func<Task> handle, CancellationToken stopping) =>
        handlerGroup == group ? RunWithSavepointAsync(handle, stopping) : handle();

    private async Task RunWithSavepointAsync(Func<Task> handle, CancellationToken stopping)
    {
        var database = scope.GetRequiredService<TContext>();
        var transaction = database.Database.CurrentTransaction;
        var canUndo = transaction is { SupportsSavepoints: true } && !database.ChangeTracker.Entries().Any();
        if (canUndo)
        {
            await transaction!.CreateSavepointAsync(Savepoint, stopping).ConfigureAwait(false);
        }

        try
        {
            await handle().ConfigureAwait(false);
        }
        catch (Exception e) when (_failure is null)
        {
            _failure = ExceptionDispatchInfo.Capture(e);
            if (canUndo)
            {
                await transaction!.RollbackToSavepointAsync(Savepoint, CancellationToken.None).ConfigureAwait(false);
                database.ChangeTracker.Clear();
                _failure = null;
            }

            throw;
        }
    }
}
