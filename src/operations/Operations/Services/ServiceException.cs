namespace Milena.Operations.Services;

/// <summary>Thrown when an HTTP service rejects a request. The message comes from the service.</summary>
/// <param name="code">
/// The service's error code, such as the registry's 40401 for an unknown subject; otherwise the HTTP status.
/// </param>
public sealed class ServiceException(int code, string message) : InvalidOperationException(message)
{
    public int Code { get; } = code;

    /// <summary>Whether there is no such subject, version or connector.</summary>
    public bool IsNotFound => Code is 404 or (>= 40400 and < 40500);
}
