using Microsoft.AspNetCore.Components.Authorization;
using Microsoft.AspNetCore.Components.Server.Circuits;

namespace Milena.WebConsole.Hosting.Sso;

/// <summary>
/// Prevents a browser from resuming a Blazor circuit with its old permissions after its <see cref="SsoGrant"/> has
/// ended. This is needed because a circuit outlives its connection.
/// </summary>
internal sealed class SsoCircuit(SsoSessions sessions, AuthenticationStateProvider authentication) : CircuitHandler
{
    private string? _grantId;
    private SsoGrant? _grant;
    private TaskCompletionSource? _disconnected;
    private Task _renewing = Task.CompletedTask;

    private bool HasEnded => _grantId is not null && _grant is not { Ended.IsCompleted: false };

    public override async Task OnCircuitOpenedAsync(Circuit circuit, CancellationToken cancellationToken)
    {
        var state = await authentication.GetAuthenticationStateAsync();
        _grantId = state.User.FindFirst(SsoGrant.Claim)?.Value;
    }

    /// <summary>The circuit renews its own session, because the connection may belong to another login.</summary>
    public override Task OnConnectionUpAsync(Circuit circuit, CancellationToken cancellationToken)
    {
        if (_grantId is null)
        {
            return Task.CompletedTask;
        }

        if (sessions.FindByGrant(_grantId) is not { Grant: { Ended.IsCompleted: false } grant } session
            || grant.Id != _grantId)
        {
            throw new UnauthorizedAccessException("The page belongs to a login that has ended.");
        }

        _grant = grant;
        _disconnected = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _renewing = session.RenewUntilAsync(Task.WhenAny(_disconnected.Task, grant.Ended));
        return Task.CompletedTask;
    }

    public override Task OnConnectionDownAsync(Circuit circuit, CancellationToken cancellationToken)
    {
        _disconnected?.TrySetResult();
        return _renewing;
    }

    /// <summary>Ignores input after the grant has ended, as a long-polling connection outlives its requests.</summary>
    public override Func<CircuitInboundActivityContext, Task> CreateInboundActivityHandler(
        Func<CircuitInboundActivityContext, Task> next) =>
        context => HasEnded ? Task.CompletedTask : next(context);
}
