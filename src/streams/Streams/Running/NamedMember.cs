using Microsoft.Extensions.Logging;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams;

/// <summary>The name of a thread in its group. With <see cref="StreamsOptions.GivesUpPlace"/>, no member of that name outlives the thread.</summary>
/// <remarks>
/// A rebalance waits until the session of a dead member is over, and each new coordinator begins that time again: while nodes are killed one after
/// the other, it never ends. The old member is removed and not replaced, since a replacement causes no rebalance: tasks that the old member was
/// about to hand over would go to no thread.
/// </remarks>
/// <param name="thread">Its number, from 0 on.</param>
internal sealed partial class NamedMember(ApplicationSetup setup, int thread)
{
    /// <summary>Where all nodes stop at once, no coordinator is left to answer.</summary>
    private static readonly TimeSpan Farewell = TimeSpan.FromSeconds(3);

    /// <summary>Null where the instance has none.</summary>
    public string? Name { get; } =
        thread == 0 || setup.Options.InstanceId is null ? setup.Options.InstanceId : $"{setup.Options.InstanceId}-{thread + 1}";

    /// <summary>Called before the thread joins.</summary>
    /// <exception cref="ClientException">The group does not answer.</exception>
    public async Task RemoveAsync(CancellationToken cancellation)
    {
        if (Name is null || !setup.Options.GivesUpPlace)
        {
            return;
        }

        var removed = await setup.Client.Admin.RemoveMembersAsync(setup.ApplicationId, [Name], "Its thread has ended.", cancellation);
        if (removed.Errors.Values.FirstOrDefault(error => error.Code is not (ErrorCode.UnknownMemberId or ErrorCode.GroupIdNotFound)) is { } failure)
        {
            throw failure;
        }
    }

    /// <summary>Called when the thread's consumer is closed: one with a name does not leave by itself.</summary>
    public async Task LeaveAsync()
    {
        using var patience = new CancellationTokenSource(Farewell);
        try
        {
            await RemoveAsync(patience.Token);
        }
        catch (Exception e) when (e is ClientException or OperationCanceledException or ObjectDisposedException)
        {
            Stays(setup.Logger, Name!, setup.ApplicationId, e.Message);
        }
    }

    [LoggerMessage(Level = LogLevel.Debug, Message = "{Member} stays in the group {Group} until it comes back or its session ends: {Reason}")]
    private static partial void Stays(ILogger logger, string member, string group, string reason);
}
