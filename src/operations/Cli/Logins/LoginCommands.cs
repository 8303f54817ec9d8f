using System.CommandLine;
using Milena.Operations.Oidc;
using Milena.Wire;

namespace Milena.Cli.Logins;

/// <summary><c>milena login</c> and <c>milena logout</c>.</summary>
internal static class LoginCommands
{
    public const string LoginSummary = "log in to a cluster by single sign-on, in a browser on any machine";
    public const string LogoutSummary = "delete the tokens of a login, and revoke them at the identity provider";

    public static Command CreateLogin()
    {
        var options = new LoginOptions();
        var command = new ClusterCommand(
            "login",
            LoginSummary,
            session => LogInAsync(session, options.Read(session, LoginStore.ForCurrentUser.Find(session.Server))),
            "Later commands use the login only at the brokers and services that are named here.");
        options.All.ToList().ForEach(command.Add);
        return command;
    }

    public static Command CreateLogout()
    {
        var all = new Option<bool>("--all") { Description = "log out of all clusters" };
        return new ClusterCommand("logout", LogoutSummary, session => LogOutAsync(session, session.Get(all))) { all };
    }

    private static async Task LogInAsync(Session session, SavedLogin pendingLogin)
    {
        try
        {
            var flow = new DeviceFlow(pendingLogin.CreateClient(), session.Terminal.Errors, Task.Delay);
            var tokens = await flow.RunAsync(pendingLogin.Scopes, session.Stopped).ConfigureAwait(false);
            var login = pendingLogin.With(tokens, TimeProvider.System.GetUtcNow());
            await VerifyAtBrokersAsync(session, login).ConfigureAwait(false);
            await LoginStore.ForCurrentUser.SaveAsync(login).ConfigureAwait(false);
            if (login.RefreshToken is null)
            {
                session.Terminal.Errors.WriteLine(
                    $"The identity provider gave no refresh token, so the login ends at {login.ExpiresAt:u}.");
            }

            var account = FindAccount(tokens["id_token"] ?? login.Token);
            var addresses = string.Join(
                ", ", login.Brokers.Concat(login.Services.Select(service => service.AbsoluteUri)));
            var asAccount = account is null ? "" : $" as {account}";
            session.Output.WriteResult(
                SafeText.Line($"Logged in{asAccount} for {addresses}"), ("account", account), ("server", $"{login}"));
        }
        catch (OidcException e)
        {
            throw new CommandException(e.Message, e.Error is null ? ExitCodes.Unreachable : ExitCodes.Failure);
        }
    }

    /// <summary>
    /// Checks that a broker accepts the token before the login is saved. A rejected login would break all later
    /// commands.
    /// </summary>
    private static async Task VerifyAtBrokersAsync(Session session, SavedLogin login)
    {
        var options = session.Settings.Client;
        var failure = "";
        foreach (var broker in login.Brokers.Select(LoginOptions.ParseBrokerAddress))
        {
            try
            {
                await using var transport =
                    new TcpTransport(session.Settings.CreateOAuthSecurity(login.HasTls, _ => new(login.Token)));
                await using var connection = await transport
                    .ConnectAsync(
                        broker.IdnHost, broker.Port, options.ClientId, options.RequestTimeout, session.Stopped)
                    .ConfigureAwait(false);
                return;
            }
            catch (LoginRefusedException e)
            {
                var hint = DescribeRejectedToken(login.Token);
                throw new CommandException(
                    $"{login.CreateClient().Hide(e.Message, login.Token)}\n{hint}", ExitCodes.Unreachable);
            }
            catch (Exception e) when (e is IOException or TimeoutException or InvalidDataException or FormatException)
            {
                failure = e.Message;
            }
        }

        throw new CommandException(
            $"The login is not saved, because no broker at {login} can be asked: {failure}", ExitCodes.Unreachable);
    }

    private static string DescribeRejectedToken(string token)
    {
        if (SavedLogin.ClaimsOf(token) is not { } claims)
        {
            return "The provider's access token is opaque. Try --token-type id.";
        }

        var audiences = string.Join(',', claims.Audiences.DefaultIfEmpty("(none)"));
        return $"The token has the issuer {claims.Issuer} and the audience {audiences}.";
    }

    private static string? FindAccount(string token)
    {
        if (SavedLogin.ClaimsOf(token) is not { } claims)
        {
            return null;
        }

        string[] names = ["preferred_username", "email", "sub"];
        return names.Select(name => claims.TryGetPayloadValue<string>(name, out var value) ? value : null)
            .FirstOrDefault(value => !string.IsNullOrEmpty(value));
    }

    private static async Task<int> LogOutAsync(Session session, bool all)
    {
        var removed =
            await LoginStore.ForCurrentUser.RemoveAsync(login => all || login.IsFor(session.Server))
                .ConfigureAwait(false);
        if (removed is [] && !all)
        {
            throw new CommandException(
                $"There is no login for {session.Server}. Name the cluster with --server, or add --all.",
                ExitCodes.Failure);
        }

        var exitCode = ExitCodes.Success;
        foreach (var login in removed)
        {
            try
            {
                await login.CreateClient().RevokeAsync(login.RefreshToken).ConfigureAwait(false);
                session.Output.WriteResult($"Logged out of {login}.", ("server", $"{login}"));
            }
            catch (OidcException e)
            {
                session.Terminal.Errors.WriteLine(
                    SafeText.Line($"The tokens for {login} are deleted, but not revoked. {e.Message}"));
                exitCode = ExitCodes.Failure;
            }
        }

        return exitCode;
    }
}
