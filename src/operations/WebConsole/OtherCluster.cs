using System.Net;

namespace Milena.WebConsole;

/// <summary>A further cluster that the console shows, below <c>/clusters/NAME/</c>.</summary>
/// <param name="Name">Letters, digits, dots, dashes and underscores.</param>
/// <param name="NeedsLogin">Whether each user logs in there. The console has no password of its own for it.</param>
/// <param name="Connect">
/// Creates a client and service addresses for a login, or for none. The console disposes the client.
/// </param>
public sealed record OtherCluster(string Name, bool NeedsLogin, Func<NetworkCredential?, ClusterClients> Connect)
{
    internal string PathBase => $"/clusters/{Name}";
}
