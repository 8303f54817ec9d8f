using Milena.Model;
using Milena.Protocol;

namespace Milena.Network;

/// <summary>One request of a client in this process, from its start to its answer.</summary>
/// <remarks>Either the caller gets the answer, or it is released here because the caller has stopped waiting.</remarks>
internal sealed class InProcessCall(RequestContext context, IRequestMessage request) : TaskCompletionSource<InProcessAnswer>(TaskCreationOptions.RunContinuationsAsynchronously)
{
    public RequestContext Context { get; } = context;

    public IRequestMessage Request { get; } = request;

    /// <summary>What a produce request carries; null for any other.</summary>
    public HandedOverBatches? Batches { get; } = request is ProduceRequest produce ? new HandedOverBatches(produce) : null;

    /// <summary>Waits for others than its own client, perhaps for long: it holds nothing up that comes after it.</summary>
    public bool IsParked => (ApiKey)Context.ApiKey is ApiKey.Fetch or ApiKey.JoinGroup or ApiKey.SyncGroup;

    /// <exception cref="TimeoutException">The answer took too long.</exception>
    public async Task<InProcessAnswer> WaitAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        try
        {
            return await Task.WaitAsync(timeout, cancellation).ConfigureAwait(false);
        }
        catch (Exception) when (!TrySetCanceled(CancellationToken.None) && Task.IsCompletedSuccessfully)
        {
            // It has come at the same moment.
            Task.Result.Release();
            throw;
        }
    }

    public void Answered(in InProcessAnswer answer)
    {
        if (!TrySetResult(answer))
        {
            answer.Release();
        }
    }
}

/// <param name="Message">Null for a request that wants no answer.</param>
/// <param name="Buffer">What the message's records lie in; null where it has none.</param>
internal readonly record struct InProcessAnswer(IResponseMessage? Message, byte[]? Buffer)
{
    public void Release()
    {
        if (Buffer is not null)
        {
            BytePool.Return(Buffer);
        }
    }
}
