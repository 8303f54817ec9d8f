using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.Model;

namespace Milena.Host.Services;

/// <summary>The address of an API that a node can do without.</summary>
/// <param name="listen">Null where the API is switched off.</param>
public sealed partial class HttpPort(ServicePort port, ServiceAddress? listen, ILogger logger)
{
    /// <summary>Looks whether a configured address is free, in less time than a web host takes to start.</summary>
    /// <exception cref="StartupException">It is not.</exception>
    internal void Check()
    {
        if (listen is not { IsDefault: false, Address: var address })
        {
            return;
        }

        try
        {
            ListeningSockets.Bind(address.ToEndPoint()).Dispose();
        }
        catch (SocketException e)
        {
            throw Taken(e);
        }
    }

    /// <param name="bind">Throws an <see cref="IOException"/> where the address cannot be listened on.</param>
    /// <returns>Null where the API is switched off, or its default address is taken.</returns>
    /// <exception cref="StartupException">A configured address cannot be listened on.</exception>
    public async Task<T?> BindAsync<T>(Func<IPEndPoint, Task<T>> bind)
        where T : class
    {
        if (listen is null)
        {
            return null;
        }

        try
        {
            return await bind(listen.Address.ToEndPoint());
        }
        catch (IOException e) when (listen.IsDefault)
        {
            RunsWithout(logger, port.Noun, listen.Address, e.Message.TrimEnd('.'), port.Option);
            return null;
        }
        catch (IOException e)
        {
            throw Taken(e);
        }
    }

    private StartupException Taken(Exception e) =>
        new($"Cannot listen on {listen!.Address} for the {port.Noun}: {e.Message.TrimEnd('.')}. "
            + $"Choose another address with {port.Option}, or '{port.Option} {ServiceAddress.None}'.");

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "This node runs without the {Api}, because it cannot listen on {Address}: {Reason}. Choose another address with {Option}, "
            + "or '{Option} none'")]
    private static partial void RunsWithout(ILogger log, string api, HostPort address, string reason, string option);
}
