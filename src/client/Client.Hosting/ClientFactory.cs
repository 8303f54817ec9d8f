using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Milena.Client.Hosting;

/// <summary>
/// The settings of an application's client. Further clients for the same cluster, such as the health check's, are created from them too.
/// </summary>
internal sealed class ClientFactory(string addresses, Func<ClientOptions, ClientOptions> configure)
{
    public string Addresses => addresses;

    public MilenaClient Connect(IServiceProvider services, Func<ClientOptions, ClientOptions>? change = null)
    {
        var defaults = new ClientOptions
        {
            Logs = services.GetService<ILoggerFactory>() ?? NullLoggerFactory.Instance,
            Time = services.GetService<TimeProvider>() ?? TimeProvider.System,
        };
        var options = configure(defaults);
        return MilenaClient.Connect(addresses, change is null ? options : change(options));
    }

    /// <exception cref="FormatException">The addresses cannot be read.</exception>
    public void Check()
    {
        // Nothing is connected before the first call, and so there is nothing to dispose of.
        _ = MilenaClient.Connect(addresses);
    }
}
