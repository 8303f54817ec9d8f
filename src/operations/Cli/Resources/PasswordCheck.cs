using Milena.Client;
using Milena.Model;
using Milena.Operations.Access;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Cli.Resources;

/// <summary>Compares a password with the stored one by logging in, because brokers reveal no hash.</summary>
internal sealed class PasswordCheck(Session session)
{
    /// <returns>False also if the listener does not offer the mechanism.</returns>
    /// <exception cref="ClientException">No broker responds.</exception>
    public async Task<bool> IsRefusedAsync(
        string user, ScramMechanism mechanism, string password, CancellationToken cancellation)
    {
        if (session.Settings.Security.Sasl is null || session.Server.Contains("://", StringComparison.Ordinal))
        {
            return false;
        }

        var login = new SaslOptions
        {
            Mechanism = AccessAdministration.NameOf(mechanism),
            User = user,
            Password = password,
        };
        var cluster = await session.Admin.DescribeClusterAsync(cancellation: cancellation);
        Exception? failure = null;
        foreach (var broker in cluster.Brokers)
        {
            try
            {
                return await IsRefusedByAsync(broker, login, cancellation);
            }
            catch (Exception e) when (e is IOException or TimeoutException)
            {
                failure = e;
            }
        }

        throw new ClientException(
            ErrorCode.NetworkException, $"No broker checks the password of {user}: {failure?.Message}", failure);
    }

    private async Task<bool> IsRefusedByAsync(
        BrokerDescription broker, SaslOptions login, CancellationToken cancellation)
    {
        var options = session.Settings.Client;
        await using var transport = new TcpTransport(session.Settings.Security with { Sasl = null });
        await using var connection = await transport.ConnectAsync(
            broker.Host, broker.Port, options.ClientId, options.RequestTimeout, cancellation);
        var hasSentCredentials = false;
        try
        {
            await SaslClient.LogInAsync(login, RequestAsync, cancellation);
            return false;
        }
        catch (LoginRefusedException)
        {
            return hasSentCredentials;
        }

        // The responses are not disposed, because the login reads their bytes later.
        async Task<IResponseMessage> RequestAsync(ApiKey key, IRequestMessage request)
        {
            hasSentCredentials |= key == ApiKey.SaslAuthenticate;
            var response =
                await connection.AskAsync<IResponseMessage>(key, request, options.RequestTimeout, cancellation);
            return response.Message;
        }
    }
}
