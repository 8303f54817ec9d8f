namespace Milena.Security.Authentication;

/// <summary>
/// The password, token or certificate that a session has logged in with. Each interface checks its sessions on a timer,
/// and ends those whose credential is no longer valid.
/// </summary>
/// <param name="isValid">Must be thread-safe and quick: it neither hashes a password nor waits for a server.</param>
public sealed class SessionCredential(Func<bool> isValid)
{
    /// <summary>How often an interface checks its sessions.</summary>
    public static TimeSpan CheckInterval { get; } = TimeSpan.FromSeconds(1);

    /// <summary>A credential that cannot change while the process runs.</summary>
    public static SessionCredential Permanent { get; } = new(() => true);

    public bool IsValid => isValid();

    /// <summary>A credential that expires. A later change of the system clock does not move its end.</summary>
    public static SessionCredential Until(DateTimeOffset end, TimeProvider time)
    {
        var start = time.GetTimestamp();
        var lifetime = end - time.GetUtcNow();
        return new(() => time.GetElapsedTime(start) < lifetime);
    }

    /// <summary>A credential whose check is slow. The check runs in the background, and only while in use.</summary>
    public static SessionCredential Rechecked(Func<Task<bool>> checkAsync, TimeSpan interval, TimeProvider time) =>
        new(new BackgroundCheck(checkAsync, interval, time).Poll);

    /// <summary>A credential that ends with the first of the two.</summary>
    public SessionCredential And(SessionCredential other) =>
        this == Permanent ? other : new(() => IsValid && other.IsValid);
}
