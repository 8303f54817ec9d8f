using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Milena.Model;
using Milena.Host.Configuration;

namespace Milena.Host.Services;

/// <summary>The address of an API that a node can do without.</summary>
/// <param name="listen">Null where the API is switched off.</param>
/// <param name="api">Its name in messages, such as <c>schema registry</c>.</param>
/// <param name="option">Chooses the address on the command line.</param>
internal sealed partial class HttpPort(ServiceAddress? listen, string api, string option, ILogger logger)
{
    /// <summary>Looks whether a configured address is free, in less time than a web host takes to start.</summary>
    /// <exception cref="StartupException">It is not.</exception>
    public void Check()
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
            RunsWithout(logger, api, listen.Address, e.Message.TrimEnd('.'), option);
            return null;
        }
        catch (IOException e)
        {
            throw Taken(e);
        }
    }

    private StartupException Taken(Exception e) =>
        new($"Cannot listen on {listen!.Address} for the {api}: {e.Message.TrimEnd('.')}. "
            + $"Choose another address with {option}, or '{option} {ServiceAddress.None}'.");

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "This node runs without the {Api}, because it cannot listen on {Address}: {Reason}. Choose another address with {Option}, "
            + "or '{Option} none'")]
    private static partial void RunsWithout(ILogger log, string api, HostPort address, string reason, string option);
}
