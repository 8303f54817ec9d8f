using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace Milena.Client.Hosting;

/// <summary>A call of <c>Configure&lt;ClientOptions&gt;</c>, for the options with this name.</summary>
internal sealed record ClientOptionsChange(string Name, Func<ClientOptions, ClientOptions> Apply);

/// <summary>
/// The settings of an application's client. Further clients for the same cluster, such as the health check's, are
/// created from them too.
/// </summary>
/// <param name="name">The name of its <see cref="MilenaOptions"/>.</param>
/// <param name="configure">Applies the arguments of <c>AddMilenaClient</c> to the options.</param>
/// <param name="addressesKey">The configuration key of the addresses, for error messages.</param>
internal sealed class ClientFactory(string name, Action<MilenaOptions> configure, string addressesKey)
{
    public MilenaOptions GetOptions(IServiceProvider services) =>
        services.GetRequiredService<IOptionsMonitor<MilenaOptions>>().Get(name);

    public MilenaClient Connect(IServiceProvider services, Func<ClientOptions, ClientOptions>? change = null)
    {
        var options = GetOptions(services);
        return MilenaClient.Connect(options.Addresses, change is null ? options.Client : change(options.Client));
    }

    public void InitializeOptions(MilenaOptions options, IServiceProvider services)
    {
        options.Client = new ClientOptions
        {
            Logs = services.GetService<ILoggerFactory>() ?? NullLoggerFactory.Instance,
            Time = services.GetService<TimeProvider>() ?? TimeProvider.System,
            DefaultSerdes = services.GetService<ISerdeSource>(),
        };
        configure(options);
        // Copy the options, because Configure<ClientOptions>(section) modifies them in place, and the application may
        // use the instance that its callback returned elsewhere.
        options.Client = options.Client with { Producer = options.Client.Producer with { } };
        foreach (var binding in services.GetServices<IConfigureOptions<ClientOptions>>()
            .OfType<IConfigureNamedOptions<ClientOptions>>())
        {
            binding.Configure(name, options.Client);
        }

        foreach (var change in services.GetServices<ClientOptionsChange>().Where(change => change.Name == name))
        {
            options.Client = change.Apply(options.Client);
        }
    }

    /// <exception cref="OptionsValidationException">The addresses cannot be read.</exception>
    public bool ValidateAddresses(MilenaOptions options)
    {
        try
        {
            // This only parses the addresses. The client connects lazily, so it need not be disposed.
            _ = MilenaClient.Connect(options.Addresses ?? "");
            return true;
        }
        catch (FormatException e)
        {
            throw new OptionsValidationException(
                name, typeof(MilenaOptions), [$"The setting '{addressesKey}' is wrong. {e.Message}"]);
        }
    }
}
