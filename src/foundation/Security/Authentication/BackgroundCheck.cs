namespace Milena.Security.Authentication;

/// <summary>Repeats the slow check of a credential until it fails. Its callers never wait. Thread-safe.</summary>
internal sealed class BackgroundCheck(Func<Task<bool>> checkAsync, TimeSpan interval, TimeProvider time)
{
    private readonly Lock _gate = new();
    private long _checkedAt = time.GetTimestamp();
    private Task<bool>? _running;
    private bool _isValid = true;

    /// <summary>Returns the last result, and starts a check if one is due.</summary>
    /// <remarks>A check that threw has failed. Its exception reaches the next caller.</remarks>
    public bool Poll()
    {
        lock (_gate)
        {
            if (_running is { IsCompleted: true } finished)
            {
                _running = null;
                _isValid = finished is { IsCompletedSuccessfully: true, Result: true };
                finished.GetAwaiter().GetResult();
            }

            if (_isValid && _running is null && time.GetElapsedTime(_checkedAt) >= interval)
            {
                _checkedAt = time.GetTimestamp();
                _running = Task.Run(checkAsync);
            }

            return _isValid;
        }
    }
}
