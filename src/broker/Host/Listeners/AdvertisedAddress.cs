using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;

namespace Milena.Host;

/// <summary>Checks that the address from which other brokers fetch is reachable.</summary>
/// <remarks>
/// The check sees only this machine's view. A name that does not resolve here is assumed not to resolve elsewhere. An
/// address that does not respond here only causes a warning: it may be a load balancer that does not route back to its
/// own backends.
/// </remarks>
internal static class AdvertisedAddress
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    /// <param name="bound">All listeners of this node and their ports.</param>
    /// <param name="listenerName">The name of the inter-broker listener.</param>
    /// <exception cref="StartupException">
    /// There is no such listener, or its advertised host name has no address.
    /// </exception>
    public static async Task CheckAsync(
        IReadOnlyList<(Listener Listener, int Port)> bound, string listenerName, ILogger logger, TimeProvider time)
    {
        var (listener, port) = bound.FirstOrDefault(entry => entry.Listener.Name == listenerName);
        if (listener is null)
        {
            throw new StartupException(
                $"Other brokers fetch from the listener {listenerName}, and listeners has none of that name. "
                    + "Name one of it in inter.broker.listener.name.");
        }

        var address = listener.AdvertisedWith(port);
        var ipAddresses = await ResolveHostAsync(address);
        var reason = await FindConnectErrorAsync(address, ipAddresses, time);
        if (reason is not null)
        {
            NodeLog.AdvertisedInVain(logger, address.ToString(), reason);
        }
    }

    private static async Task<IPAddress[]> ResolveHostAsync(HostPort address)
    {
        try
        {
            return await Dns.GetHostAddressesAsync(address.Host);
        }
        catch (SocketException e)
        {
            throw new StartupException(
                $"Other brokers cannot reach this one: its advertised host name '{address.Host}' has no address ({e.Message}). "
                    + "Set advertised.listeners to one that they can resolve.",
                e);
        }
    }

    private static async Task<string?> FindConnectErrorAsync(HostPort address, IPAddress[] addresses, TimeProvider time)
    {
        using var timeout = new CancellationTokenSource(Timeout, time);
        using var client = new TcpClient();
        try
        {
            await client.ConnectAsync(addresses, address.Port, timeout.Token);
            return null;
        }
        catch (SocketException e)
        {
            return e.Message;
        }
        catch (OperationCanceledException)
        {
            return $"no response within {Timeout.TotalSeconds} s";
        }
    }
}
