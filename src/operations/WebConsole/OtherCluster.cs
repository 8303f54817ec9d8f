using System.Net;

namespace Milena.WebConsole;

/// <summary>An additional cluster that the console shows under <c>/clusters/NAME/</c>.</summary>
/// <param name="Name">The cluster's name, made of letters, digits, dots, dashes and underscores.</param>
/// <param name="NeedsLogin">Whether each user must log in to that cluster. The console stores no credentials.</param>
/// <param name="Connect">
/// Creates a client and service addresses for a login, or for none. The console disposes the client.
/// </param>
public sealed record OtherCluster(string Name, bool NeedsLogin, Func<NetworkCredential?, ClusterClients> Connect)
{
    internal string PathBase => $"/clusters/{Name}";
}
