using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Milena.Platform;

namespace Milena.Host.Configuration;

/// <summary>A host name or address, and a port.</summary>
public sealed record HostPort(string Host, int Port)
{
    /// <summary>
    /// True if the host is a default and was not configured. Equality ignores this flag, so that explicitly configuring
    /// the default address does not count as a change.
    /// </summary>
    internal bool IsDefaultHost { get; init; }

    public static HostPort Parse(string text, string setting)
    {
        var colon = text.LastIndexOf(':');
        if (colon < 0
            || !int.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            || port > IPEndPoint.MaxPort)
        {
            throw new StartupException($"'{text}' is no value for {setting}: it takes HOST:PORT.");
        }

        // Normalize IPv6 addresses, so that two nodes write the same address as the same string.
        var host = text[..colon].Trim('[', ']');
        if (IPAddress.TryParse(host, out var address) && address.AddressFamily == AddressFamily.InterNetworkV6)
        {
            host = address.ToString();
        }

        return new HostPort(host, port);
    }

    /// <summary>
    /// Returns the endpoint to bind. An empty host binds all addresses, including IPv6 if available, while 0.0.0.0
    /// binds only IPv4. The default host and localhost bind both the IPv4 and the IPv6 loopback. An explicitly
    /// configured 127.0.0.1 binds only that address, as in Kafka.
    /// </summary>
    /// <exception cref="StartupException">The name has no address.</exception>
    public IPEndPoint ToEndPoint()
    {
        if (Host is "" or "*")
        {
            var anyAddress = Socket.OSSupportsIPv6 ? IPAddress.IPv6Any : IPAddress.Any;
            return new IPEndPoint(anyAddress, Port);
        }

        var isDefaultLoopback = IsDefaultHost && Host == "127.0.0.1";
        if (isDefaultLoopback || Host.Equals("localhost", StringComparison.OrdinalIgnoreCase))
        {
            return new BothLoopbacksEndPoint(Port);
        }

        if (IPAddress.TryParse(Host, out var address))
        {
            return new IPEndPoint(address, Port);
        }

        try
        {
            var addresses = Dns.GetHostAddresses(Host);
            var ipv4Address = addresses.FirstOrDefault(
                candidate => candidate.AddressFamily == AddressFamily.InterNetwork);
            return new IPEndPoint(ipv4Address ?? addresses[0], Port);
        }
        catch (SocketException e)
        {
            throw new StartupException($"The host name '{Host}' cannot be resolved: {e.Message}", e);
        }
    }

    public bool IsWildcard => Host is "" or "*" or "0.0.0.0" or "::";

    public bool Equals(HostPort? other) => other is not null && Host == other.Host && Port == other.Port;

    public override int GetHashCode() => HashCode.Combine(Host, Port);

    public override string ToString() =>
        Host.Contains(':', StringComparison.Ordinal) ? $"[{Host}]:{Port}" : $"{Host}:{Port}";
}
