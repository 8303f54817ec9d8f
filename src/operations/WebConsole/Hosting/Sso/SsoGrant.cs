using Milena.Security;

namespace Milena.WebConsole.Hosting.Sso;

/// <summary>
/// A session's user with one set of groups. An open page keeps the rights that it began with, so it ends with its
/// grant.
/// </summary>
internal sealed class SsoGrant(Principal user)
{
    public const string Claim = "grant";

    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>No credential, but unknown to other sites.</summary>
    public string Id { get; } = Guid.NewGuid().ToString("N");

    public Principal User => user;

    public Task Ended => _ended.Task;

    public void End() => _ended.TrySetResult();
}
