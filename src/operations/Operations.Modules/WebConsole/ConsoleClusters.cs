using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Milena.Client;
using Milena.Host.Configuration;
using Milena.WebConsole;
using Milena.Wire;

namespace Milena.Operations.Modules.WebConsole;

/// <summary>Connects the console to other clusters. Nothing of this node's identity is used there: no certificate, password or token.</summary>
internal static class ConsoleClusters
{
    /// <param name="connect">Makes a client from a transport, the brokers' addresses, and whether it is read-only.</param>
    /// <exception cref="StartupException">The trust store cannot be read.</exception>
    public static OtherCluster Of(ClusterFile file, ConsoleSettings settings, Func<ICarrier, string, bool, MilenaClient> connect)
    {
        var trusted = TrustedBy(file);
        var isReadOnly = settings.IsReadOnly || file.IsReadOnly;
        return new OtherCluster(file.Name, file.Security.Sasl is not null, login =>
        {
            var sasl = login is null ? null : file.Security.Sasl! with { User = login.UserName, Password = login.Password };
            var client = connect(new TcpCarrier(file.Security with { Sasl = sasl }), file.Brokers, isReadOnly);
            return new ClusterWays(client, file.Registry, file.Connect, file.Sql)
            {
                Handler = new LoginHandler(login, trusted),
                User = login?.UserName,
                IsReadOnly = isReadOnly,
                // The exceptions from masks name users of this cluster. The same name may be another user there.
                Masks = settings.Masks?.Rules,
            };
        });
    }

    /// <returns>Null for the certificates that the system trusts.</returns>
    private static X509Certificate2Collection? TrustedBy(ClusterFile file)
    {
        try
        {
            return file.Security.Tls is { } tls ? new CertificateStores(tls, TimeProvider.System).Current.Trusted : null;
        }
        catch (FormatException e)
        {
            throw new StartupException($"The cluster '{file.Name}' in {NodeKeys.ConsoleClusters} cannot be used: {e.Message}");
        }
    }

    private sealed class LoginHandler : DelegatingHandler
    {
        private readonly AuthenticationHeaderValue? _login;

        public LoginHandler(NetworkCredential? login, X509Certificate2Collection? trusted)
        {
            _login = login is null ? null : new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{login.UserName}:{login.Password}")));
            // Close the connection of an abandoned query at once, instead of reading its remaining rows.
            InnerHandler = new SocketsHttpHandler
            {
                AllowAutoRedirect = false,
                MaxResponseDrainSize = 0,
                PooledConnectionLifetime = TimeSpan.FromMinutes(5),
                SslOptions = { CertificateChainPolicy = trusted is null ? null : PeerCertificate.PolicyFor(trusted) },
            };
        }

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            request.Headers.Authorization = _login;
            return base.SendAsync(request, cancellationToken);
        }
    }
}
