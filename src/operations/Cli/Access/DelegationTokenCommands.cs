using System.CommandLine;
using Milena.Client;
using Milena.Model;

namespace Milena.Cli.Access;

/// <summary><c>milena delegation-token</c>: tokens with which a job authenticates without a password.</summary>
internal static class DelegationTokenCommands
{
    public static Command Create() =>
        new("delegation-token")
        {
            CreateCreateCommand(),
            CreateListCommand(),
            CreateRenewCommand(),
            CreateExpireCommand(),
        };

    private static ClusterCommand CreateCreateCommand()
    {
        var renewers = new Option<string[]>("--renewer")
        {
            HelpName = "USER",
            Description = "another user who may renew it and end it; may be repeated",
            DefaultValueFactory = _ => [],
        };
        return new ClusterCommand("create", "create a delegation token for your user", async session =>
        {
            string[] principals = [.. session.Get(renewers)!.Select(ToPrincipal)];
            var token = await ExplainDisabledTokensAsync(session.Admin.CreateDelegationTokenAsync(principals))
                .ConfigureAwait(false);
            session.Output.WriteDetails(
                ("token", token.Id),
                ("hmac", Convert.ToBase64String(token.Hmac.Span)),
                ("owner", token.Owner),
                ("expires", token.Expires),
                ("renewable until", token.ExpiresForGood));
        }, "The HMAC is the token's password.") { renewers };
    }

    private static ClusterCommand CreateListCommand() =>
        new("list", "list the delegation tokens that you may see", async session =>
            session.Output.WriteRows(
                await ListTokensAsync(session).ConfigureAwait(false),
                "There are no tokens.",
                new("token", token => token.Id),
                new("owner", token => token.Owner),
                new("renewers", token => token.Renewers),
                new("expires", token => token.Expires),
                new("renewable until", token => token.ExpiresForGood)));

    private static ClusterCommand CreateRenewCommand()
    {
        var id = new Argument<string>("TOKEN");
        return new ClusterCommand("renew", "extend the life of a delegation token", async session =>
        {
            var token = await FindTokenAsync(session, session.Get(id)).ConfigureAwait(false);
            var expires = await session.Admin.RenewDelegationTokenAsync(token.Hmac).ConfigureAwait(false);
            session.Output.WriteDetails(("token", token.Id), ("expires", expires));
        }) { id };
    }

    private static ClusterCommand CreateExpireCommand()
    {
        var id = new Argument<string>("TOKEN");
        var yes = Options.Yes();
        return new ClusterCommand("expire", "end a delegation token now", async session =>
        {
            var token = await FindTokenAsync(session, session.Get(id)).ConfigureAwait(false);
            session.Confirm(yes, $"Jobs can no longer authenticate with this token of {token.Owner}.");
            await session.Admin.ExpireDelegationTokenAsync(token.Hmac).ConfigureAwait(false);
            session.Output.WriteResult($"The token {token.Id} has expired.", ("token", token.Id));
        }) { id, yes };
    }

    private static string ToPrincipal(string user) =>
        user.StartsWith("User:", StringComparison.Ordinal) ? user : $"User:{user}";

    /// <summary>Requests name a token by its secret. Looking it up keeps the secret off the command line.</summary>
    private static async Task<DelegationToken> FindTokenAsync(Session session, string id)
    {
        var tokens = await ListTokensAsync(session).ConfigureAwait(false);
        return tokens.FirstOrDefault(token => token.Id == id)
            ?? throw new CommandException(
                $"There is no token '{id}' that you may see. 'milena delegation-token list' shows them.",
                ExitCodes.Failure);
    }

    private static Task<IReadOnlyList<DelegationToken>> ListTokensAsync(Session session) =>
        ExplainDisabledTokensAsync(session.Admin.DescribeDelegationTokensAsync());

    /// <summary>
    /// A Milena broker without the secret key does not serve the token APIs. Kafka returns an error code instead, and
    /// so does a Milena broker that has the key while another one lacks it.
    /// </summary>
    private static async Task<T> ExplainDisabledTokensAsync<T>(Task<T> call)
    {
        try
        {
            return await call.ConfigureAwait(false);
        }
        catch (ClientException e) when (e.Code is ErrorCode.UnsupportedVersion or ErrorCode.DelegationTokenAuthDisabled)
        {
            throw new CommandException(
                "A broker has delegation tokens turned off, or does not support them. To turn them on, set "
                    + "delegation.token.secret.key to the same random text on all nodes, and restart one at a time.",
                ExitCodes.Failure);
        }
    }
}
