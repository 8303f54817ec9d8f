using Milena.Platform;

namespace Milena.Host;

/// <summary>Why a node ended by itself.</summary>
/// <param name="StartAgain">
/// True if the process is healthy and should restart the node, because the cluster has continued without it.
/// </param>
/// <param name="IsMisconfigured">Another start would end in the same way until the configuration is changed.</param>
public sealed record NodeExit(string Reason, bool StartAgain, bool IsMisconfigured = false)
{
    /// <summary>A resource is short, so the next start should not follow at once.</summary>
    internal bool IsShortage { get; init; }
}

/// <summary>
/// Lets any component end the node by reporting why it cannot continue. Only the first reason is kept. Thread-safe.
/// </summary>
internal sealed class NodeTerminator
{
    private readonly TaskCompletionSource<NodeExit> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _cancellation = new();

    /// <summary>Completes with the first reason.</summary>
    public Task<NodeExit> Ended => _ended.Task;

    public bool HasEnded => _ended.Task.IsCompleted;

    /// <summary>Cancelled when the node has to end, which aborts any waits during startup.</summary>
    public CancellationToken Token => _cancellation.Token;

    /// <summary>Ends the process with a failure.</summary>
    public void Fail(string reason) => SignalExit(new NodeExit(reason, StartAgain: false));

    /// <summary>
    /// Like <see cref="Fail(string)"/>, but if a resource has run out, the node restarts once it is available again.
    /// </summary>
    public void Fail(string reason, Exception cause)
    {
        if (cause.IsShortage())
        {
            SignalExit(new NodeExit($"A shortage keeps it from writing its files: {cause.Message}", StartAgain: true)
            {
                IsShortage = true,
            });
        }
        else
        {
            Fail(reason);
        }
    }

    /// <summary>Ends the process because of a configuration error, which a restart would not fix.</summary>
    public void FailAsMisconfigured(string reason) =>
        SignalExit(new NodeExit(reason, StartAgain: false, IsMisconfigured: true));

    /// <summary>The node must restart within its process, because the cluster has continued without it.</summary>
    public void RequestRestart(string reason) => SignalExit(new NodeExit(reason, StartAgain: true));

    private void SignalExit(NodeExit exit)
    {
        if (_ended.TrySetResult(exit))
        {
            _cancellation.Cancel();
        }
    }
}
