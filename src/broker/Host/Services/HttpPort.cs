using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.Model;
using Milena.Platform;

namespace Milena.Host.Services;

/// <summary>Checks and binds the port of an optional API.</summary>
/// <param name="listen">Null if the API is disabled.</param>
internal sealed partial class HttpPort(ServicePort port, ServiceAddress? listen, ILogger logger)
{
    /// <summary>Null unless the node runs without the API, because its default address is taken.</summary>
    public ServiceWarning? Notice { get; private set; }

    /// <summary>Checks that an explicitly configured address is free.</summary>
    /// <exception cref="StartupException">The address cannot be bound.</exception>
    public void Check()
    {
        if (listen is null || listen.IsDefault)
        {
            return;
        }

        try
        {
            ListeningSockets.Bind(listen.Address.ToEndPoint()).Dispose();
        }
        catch (SocketException e)
        {
            throw CreateBindError(e);
        }
    }

    /// <returns>Null where the API is switched off, or its default address is taken.</returns>
    /// <exception cref="StartupException">A configured address cannot be listened on.</exception>
    public ListeningSockets? Bind()
    {
        if (listen is null)
        {
            return null;
        }

        try
        {
            // Windows and macOS allow binding a specific address while another program, such as a database, listens on
            // the wildcard address. This node would then receive that program's clients, so treat the port as in use.
            if (!port.IsHttp && !OperatingSystem.IsLinux() && IsTakenOnAllAddresses(listen.Address.Port))
            {
                throw new SocketException((int)SocketError.AddressAlreadyInUse);
            }

            return ListeningSockets.Bind(listen.Address.ToEndPoint());
        }
        catch (SocketException e) when (listen.IsDefault)
        {
            var reason = e.Message.TrimEnd('.');
            RunsWithout(logger, port.Noun, listen.Address, reason, port.Option);
            Notice = CreateNotice(listen.Address, reason);
            return null;
        }
        catch (SocketException e)
        {
            throw CreateBindError(e);
        }
    }

    private static bool IsTakenOnAllAddresses(int portNumber)
    {
        var listeners = IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners();
        return listeners.Any(listener => listener.Port == portNumber && IsWildcard(listener.Address));
    }

    private static bool IsWildcard(IPAddress address) =>
        address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);

    private ServiceWarning CreateNotice(HostPort address, string reason)
    {
        var problem = $"It runs without the {port.Noun}, because it could not listen on {address}: {reason}.";
        var remedy = $"Restart it once the port is free, with another address in {port.Option}, "
            + $"or with '{port.Option} {ServiceAddress.None}'.";
        return new ServiceWarning($"{port.Key} port", problem, remedy) { IsNotice = true };
    }

    private StartupException CreateBindError(Exception cause) =>
        new($"Cannot listen on {listen!.Address} for the {port.Noun}: {cause.Message.TrimEnd('.')}. "
            + $"Choose another address with {port.Option}, or '{port.Option} {ServiceAddress.None}'.",
            cause);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "This node runs without the {Api}, because it cannot listen on {Address}: {Reason}. Choose another address with {Option}, "
            + "or '{Option} none'")]
    private static partial void RunsWithout(ILogger log, string api, HostPort address, string reason, string option);
}
