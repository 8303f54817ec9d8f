using Milena.Platform;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Network;

/// <summary>One request of a client in this process, from its start to its response.</summary>
/// <remarks>
/// Either the caller gets the response, or it is released here because the caller has stopped waiting.
/// </remarks>
internal sealed class InProcessCall(RequestContext context, IRequestMessage request)
    : TaskCompletionSource<InProcessResponse>(TaskCreationOptions.RunContinuationsAsynchronously)
{
    public RequestContext Context { get; } = context;

    public IRequestMessage Request { get; } = request;

    /// <summary>The batches of a produce request; null for any other request.</summary>
    public HandedOverBatches? Batches { get; } = request is ProduceRequest produce
        ? new HandedOverBatches(produce)
        : null;

    /// <summary>
    /// Whether the request may wait long for other clients. Such a request does not delay later ones.
    /// </summary>
    public bool MayWaitLong => (ApiKey)Context.ApiKey is ApiKey.Fetch or ApiKey.JoinGroup or ApiKey.SyncGroup;

    /// <exception cref="TimeoutException">The response took too long.</exception>
    public async Task<InProcessResponse> WaitAsync(
        ResponseTimeouts timeouts, TimeSpan timeout, CancellationToken cancellation)
    {
        try
        {
            return await timeouts.WaitAsync(Task, timeout, cancellation).ConfigureAwait(false);
        }
        catch (Exception) when (!TrySetCanceled(CancellationToken.None) && Task.IsCompletedSuccessfully)
        {
            // The response arrived just as the wait ended. The caller will not see it, so release it here.
            Task.Result.Release();
            throw;
        }
    }

    public void OnResponse(in InProcessResponse response)
    {
        if (!TrySetResult(response))
        {
            response.Release();
        }
    }
}

/// <param name="Message">Null for a request that wants no response.</param>
/// <param name="Buffer">The buffer that holds the message's records; null if it has none.</param>
internal readonly record struct InProcessResponse(IResponseMessage? Message, byte[]? Buffer)
{
    public void Release()
    {
        if (Buffer is not null)
        {
            BytePool.Return(Buffer);
        }
    }
}
