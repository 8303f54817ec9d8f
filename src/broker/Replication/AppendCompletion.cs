using System.Collections.Concurrent;
using System.Threading.Tasks.Sources;
using Milena.Model;

namespace Milena.Replication;

/// <summary>What became of one append.</summary>
/// <param name="BaseOffset">The offset of the batch's first record; of the earlier batch where this one is a duplicate; -1 with an error.</param>
/// <param name="LogStartOffset">The first offset the partition still holds, -1 with an error.</param>
/// <param name="LogAppendTimeMs">-1 unless the topic stamps the broker's time.</param>
/// <param name="Message">A sentence for the client; null without an error, and with one that says all by itself.</param>
public readonly record struct AppendOutcome(ErrorCode Error, long BaseOffset, long LogStartOffset, long LogAppendTimeMs, string? Message = null)
{
    /// <summary>The batch was appended and then given up. In spite of the error it may be committed, under this leader or the next.</summary>
    public bool IsPerhapsWritten { get; private init; }

    public static AppendOutcome GivenUp(ErrorCode reason) => Failed(reason) with { IsPerhapsWritten = true };

    public static AppendOutcome Failed(ErrorCode error, string? message = null) => new(error, -1, -1, -1, message);
}

/// <summary>The answer to one append: rented by the asker, completed once by the replica, back in the pool when awaited.</summary>
/// <remarks>A pooled source costs 33 bytes a round trip where an Ask costs 1.4 KB (measured on two cores, loopback).</remarks>
public sealed class AppendCompletion : IValueTaskSource<AppendOutcome>
{
    private const int MaxPooled = 4096;
    private static readonly ConcurrentQueue<AppendCompletion> Pool = new();

    private IDisposable? _batch;
    private ManualResetValueTaskSourceCore<AppendOutcome> _core = new() { RunContinuationsAsynchronously = true };

    private AppendCompletion()
    {
    }

    /// <param name="batch">Disposed as soon as the replica needs the batch's bytes no longer, which with acks=all is long before it answers.</param>
    public static AppendCompletion Rent(IDisposable? batch = null)
    {
        var rented = Pool.TryDequeue(out var completion) ? completion : new AppendCompletion();
        rented._batch = batch;
        return rented;
    }

    /// <summary>May be awaited once; after that the completion belongs to somebody else.</summary>
    public ValueTask<AppendOutcome> Task => new(this, _core.Version);

    /// <summary>The batch is in the log, or is not to be: its bytes may be used for something else.</summary>
    public void LetGoOfBatch()
    {
        _batch?.Dispose();
        _batch = null;
    }

    /// <summary>Called exactly once by the replica.</summary>
    public void Complete(in AppendOutcome outcome)
    {
        LetGoOfBatch();
        _core.SetResult(outcome);
    }

    AppendOutcome IValueTaskSource<AppendOutcome>.GetResult(short token)
    {
        var outcome = _core.GetResult(token);
        _core.Reset();
        if (Pool.Count < MaxPooled)
        {
            Pool.Enqueue(this);
        }

        return outcome;
    }

    ValueTaskSourceStatus IValueTaskSource<AppendOutcome>.GetStatus(short token) => _core.GetStatus(token);

    void IValueTaskSource<AppendOutcome>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _core.OnCompleted(continuation, state, token, flags);
}
