using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>
/// Waits until this node's image contains all earlier decisions of the controller. Used for requests that a stale image
/// would answer incorrectly.
/// </summary>
/// <remarks>
/// Safe for several threads. One request to the controller is under way at a time; callers that come meanwhile share
/// the next one.
/// </remarks>
public sealed class MetadataCatchUp(ControllerClient controller, TimeProvider time)
{
    /// <summary>Long enough for a new controller to be elected.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    private readonly Lock _gate = new();
    private Task _running = Task.CompletedTask;
    private Task<bool>? _next;

    /// <returns>
    /// Whether the image holds all decisions from before the call; false when no controller has responded in time.
    /// </returns>
    public Task<bool> TryAsync()
    {
        if (controller.HasAppliedAllDecisions)
        {
            return Task.FromResult(true);
        }

        lock (_gate)
        {
            return _next ??= QueryAfterAsync(_running);
        }
    }

    private async Task<bool> QueryAfterAsync(Task earlier)
    {
        await earlier.ConfigureAwait(ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate)
        {
            _running = _next!;
            _next = null;
        }

        var startedAt = time.GetTimestamp();
        TimeSpan Remaining() => controller.Timeouts.ForResponse(Timeout) - time.GetElapsedTime(startedAt);
        for (var remaining = Remaining(); remaining > TimeSpan.Zero; remaining = Remaining())
        {
            try
            {
                // Every response arrives only after the earlier decisions are applied here. This request changes
                // nothing, and controllers of all versions accept it.
                await controller.RequestAsync<CreateTopicsResponse>(
                    new CreateTopicsRequest { ValidateOnly = true }, remaining);
                return true;
            }
            catch (Exception e) when (ControllerClient.IsNoResponse(e))
            {
                await Task.Delay(Pause, time);
            }
        }

        return false;
    }
}
