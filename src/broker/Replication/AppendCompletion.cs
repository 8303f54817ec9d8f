using System.Threading.Tasks.Sources;
using Milena.Model;

namespace Milena.Replication;

/// <summary>The result of one append.</summary>
/// <param name="BaseOffset">
/// The offset of the batch's first record; for a duplicate, that of the original batch; -1 with an error.
/// </param>
/// <param name="LogStartOffset">The first offset the partition still holds, -1 with an error.</param>
/// <param name="LogAppendTimeMs">-1 unless the topic stamps the broker's time.</param>
/// <param name="Message">A sentence for the client; null without an error, or if the error code says enough.</param>
public readonly record struct AppendOutcome(
    ErrorCode Error, long BaseOffset, long LogStartOffset, long LogAppendTimeMs, string? Message = null)
{
    /// <summary>
    /// The batch was appended, but the leader stopped waiting for its commit. Despite the error it may still be
    /// committed, under this leader or the next.
    /// </summary>
    public bool MayBeWritten { get; private init; }

    /// <summary>The outcome of a batch that was appended, but whose commit the leader no longer waits for.</summary>
    public static AppendOutcome GivenUp(ErrorCode reason) => Failed(reason) with { MayBeWritten = true };

    public static AppendOutcome Failed(ErrorCode error, string? message = null) =>
        new(error, BaseOffset: -1, LogStartOffset: -1, LogAppendTimeMs: -1, message);
}

/// <summary>The response to one append, which the replica completes once.</summary>
/// <remarks>
/// Used instead of Akka's Ask, which would allocate 1.4 KB per append. Instances are not pooled, because contention
/// between processors would cost more than the pool saves.
/// </remarks>
public sealed class AppendCompletion : IValueTaskSource<AppendOutcome>
{
    private IDisposable? _batch;
    private ManualResetValueTaskSourceCore<AppendOutcome> _core;

    /// <param name="batch">
    /// Disposed as soon as the replica no longer needs the batch's bytes. With acks=all, that is long before the
    /// response.
    /// </param>
    /// <param name="continuesInline">
    /// True if the sender's continuation is so short that the replica's actor may run it.
    /// </param>
    public AppendCompletion(IDisposable? batch = null, bool continuesInline = false)
    {
        _batch = batch;
        _core.RunContinuationsAsynchronously = !continuesInline;
    }

    /// <summary>May be awaited only once.</summary>
    public ValueTask<AppendOutcome> Task => new(this, _core.Version);

    /// <summary>Releases the batch's bytes for reuse, once the batch is appended or rejected.</summary>
    public void ReleaseBatch()
    {
        _batch?.Dispose();
        _batch = null;
    }

    /// <summary>Called exactly once by the replica.</summary>
    public void Complete(in AppendOutcome outcome)
    {
        ReleaseBatch();
        _core.SetResult(outcome);
    }

    AppendOutcome IValueTaskSource<AppendOutcome>.GetResult(short token) => _core.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<AppendOutcome>.GetStatus(short token) => _core.GetStatus(token);

    void IValueTaskSource<AppendOutcome>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _core.OnCompleted(continuation, state, token, flags);
}
