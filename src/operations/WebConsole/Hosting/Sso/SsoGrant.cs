using Milena.Security;

namespace Milena.WebConsole.Hosting.Sso;

/// <summary>
/// A session's user with a fixed set of groups. An open page keeps the permissions that it started with, so the page
/// is disconnected when its grant ends.
/// </summary>
internal sealed class SsoGrant(Principal user)
{
    public const string Claim = "grant";

    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>A random id. It is not a credential, but other sites cannot guess it.</summary>
    public string Id { get; } = Guid.NewGuid().ToString("N");

    public Principal User => user;

    public Task Ended => _ended.Task;

    public void End() => _ended.TrySetResult();
}
