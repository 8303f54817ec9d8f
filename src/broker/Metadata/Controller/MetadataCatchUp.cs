using Milena.Protocol;

namespace Milena.Metadata.Controller;

/// <summary>
/// Brings this node's image up to all that the controller has decided so far, for requests that an older image would
/// serve wrongly.
/// </summary>
/// <remarks>
/// Safe for several threads. One request to the controller is under way at a time; callers that come meanwhile share
/// the next one.
/// </remarks>
public sealed class MetadataCatchUp(ControllerClient controller, TimeProvider time)
{
    /// <summary>Enough for the election of another controller.</summary>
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

        var began = time.GetTimestamp();
        TimeSpan Remaining() => controller.Timeouts.ForResponse(Timeout) - time.GetElapsedTime(began);
        for (var left = Remaining(); left > TimeSpan.Zero; left = Remaining())
        {
            try
            {
                // Every response arrives only after the earlier decisions are applied here. This request changes
                // nothing, and controllers of all versions accept it.
                await controller.RequestAsync<CreateTopicsResponse>(
                    new CreateTopicsRequest { ValidateOnly = true }, left);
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
