using Microsoft.AspNetCore.Components.Authorization;
using Microsoft.AspNetCore.Components.Server;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Milena.Security;
using Milena.Support;
using Milena.WebConsole;
using Milena.WebConsole.Hosting;
using Milena.WebConsole.Hosting.Sso;

namespace Milena.Operations.Tests.Sso;

public sealed class SsoCircuitTests
{
    [Fact]
    public async Task A_circuit_rejects_activity_after_its_session_expires_even_without_HTTP_requests()
    {
        var time = new FakeTimeProvider();
        var user = Principal.User("ada");
        var settings =
            new SsoSettings(ProxiedConsole.Url, "https://id.example", "console", null, null, TimeSpan.FromMinutes(5));
        var provider = new SsoProvider(new SsoOptions(settings, new(), null!, null!, time), NullLogger.Instance);
        var session = new SsoSession(provider, new IdToken("", user, time.GetUtcNow().AddHours(1)), refreshToken: null);
        var sessions = new SsoSessions();
        sessions.Add(session);
        var authentication = new ServerAuthenticationStateProvider();
        authentication.SetAuthenticationState(
            Task.FromResult(new AuthenticationState(ClusterAccess.IdentityOf(new(user, ""), session.Grant))));
        var circuit = new SsoCircuit(sessions, authentication);
        var clicks = 0;
        var click = circuit.CreateInboundActivityHandler(_ => Task.FromResult(++clicks));
        await circuit.OnCircuitOpenedAsync(null!, default);
        await circuit.OnConnectionUpAsync(null!, default);
        await click(null!);

        time.Advance(TimeSpan.FromHours(2));
        await session.Grant.Ended.WaitAsync(Wait.Token());
        await click(null!);
        Assert.Equal(1, clicks);
        await circuit.OnConnectionDownAsync(null!, default);
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => circuit.OnConnectionUpAsync(null!, default));
    }
}
