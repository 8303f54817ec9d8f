using Milena.Client;
using Milena.Host;
using Milena.Host.Configuration;
using Milena.WebConsole;
using Milena.Wire;

namespace Milena.Operations.Modules.Consoles;

/// <summary>
/// Connects the console to other clusters. Nothing of this node's identity is used there: no certificate, password or
/// token.
/// </summary>
internal static class ConsoleClusters
{
    /// <param name="connect">
    /// Makes a client from a transport, the brokers' addresses, and whether it is read-only.
    /// </param>
    /// <exception cref="StartupException">The trust store cannot be read.</exception>
    public static OtherCluster Of(
        ClusterFile file, ConsoleSettings settings, Func<ITransport, string, bool, MilenaClient> connect)
    {
        var trusted = LoadTrustedCertificates(file);
        var isReadOnly = settings.IsReadOnly || file.IsReadOnly;
        return new OtherCluster(file.Name, file.Security.Sasl is not null, login =>
        {
            var sasl = login is null
                ? null
                : file.Security.Sasl! with { User = login.UserName, Password = login.Password };
            var client = connect(new TcpTransport(file.Security with { Sasl = sasl }), file.Brokers, isReadOnly);
            var credentials = login is null ? null : $"{login.UserName}:{login.Password}";
            return new ClusterClients(client, file.Registry, file.Connect, file.Sql)
            {
                Handler = new BasicLoginHandler(credentials, trusted),
                User = login?.UserName,
                IsReadOnly = isReadOnly,
                // Apply the masks to everyone. The exemptions name local users, and the same name may belong to a
                // different user in another cluster.
                Masks = settings.Masks?.Rules,
            };
        });
    }

    /// <returns>The trusted certificates, or null to use the system's trust store.</returns>
    private static CertificateStores? LoadTrustedCertificates(ClusterFile file)
    {
        try
        {
            return file.Security.Tls is { } tls ? new CertificateStores(tls, TimeProvider.System) : null;
        }
        catch (FormatException e)
        {
            throw new StartupException(
                $"The cluster '{file.Name}' in {ConsoleSettings.ClustersKey} cannot be used: {e.Message}");
        }
    }
}
