using System.Net;
using System.Net.Sockets;
using Milena.Host.Configuration;

namespace Milena.Host.Commands.Secure;

/// <summary>Reads the hosts of nodes from an option.</summary>
internal static class HostNames
{
    /// <exception cref="StartupException">The list is empty, or has an entry that nothing can connect to.</exception>
    public static string[] Parse(string text, string option)
    {
        var entries = text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        var hosts = Array.ConvertAll(entries, NormalizeHost);
        if (hosts.Length == 0 || !hosts.All(IsConnectableHost))
        {
            throw new StartupException(
                $"{option} takes names or addresses of hosts that clients can reach, "
                    + $"with commas in between, not '{text}'.");
        }

        return hosts;
    }

    /// <summary>Accepts IPv6 addresses with or without brackets.</summary>
    private static string NormalizeHost(string host)
    {
        if (IPAddress.TryParse(host, out var address) && address.AddressFamily == AddressFamily.InterNetworkV6)
        {
            return address.ToString();
        }

        return host;
    }

    private static bool IsConnectableHost(string host)
    {
        var isMalformed = Uri.CheckHostName(host) is UriHostNameType.Unknown or UriHostNameType.Basic;
        var isWildcard = host is "0.0.0.0" or "::";
        return !isMalformed && !isWildcard;
    }
}
