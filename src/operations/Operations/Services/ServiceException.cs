namespace Milena.Operations.Services;

/// <summary>A service of the cluster refused a request. The message is the service's own.</summary>
/// <param name="code">
/// As the service numbers it, such as 40401 of a schema registry for an unknown subject; else the status of the
/// response.
/// </param>
public sealed class ServiceException(int code, string message) : InvalidOperationException(message)
{
    public int Code { get; } = code;

    /// <summary>Whether there is no such subject, version or connector.</summary>
    public bool IsNotFound => Code is 404 or (>= 40400 and < 40500);
}
