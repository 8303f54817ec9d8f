using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Milena.Client.Hosting;

/// <summary>Puts clients among the services of an application.</summary>
/// <remarks>
/// A <see cref="MilenaClient"/> is a singleton, made at its first use and disposed with the host, after the services that were given it. It logs
/// where the application does, and takes its time from the application's <see cref="TimeProvider"/>, if there is one.
/// </remarks>
public static class ClientServices
{
    private const string Addresses = "Addresses";

    /// <param name="addresses">As for <see cref="MilenaClient.Connect(string, ClientOptions?)"/>.</param>
    /// <param name="configure">Gets the default options, and returns the options to use.</param>
    /// <param name="key">For one of several clients: services ask for it with <see cref="FromKeyedServicesAttribute"/>.</param>
    public static IServiceCollection AddMilenaClient(
        this IServiceCollection services, string addresses = "localhost:9092", Func<ClientOptions, ClientOptions>? configure = null,
        object? key = null) =>
        Add(services, new ClientFactory(addresses, configure ?? (static options => options)), key);

    /// <summary>
    /// Adds a client from a configuration section with <c>Addresses</c> and the properties of <see cref="ClientOptions"/>, by name.
    /// </summary>
    /// <param name="configure">Sets options that a configuration cannot express.</param>
    /// <exception cref="InvalidOperationException">
    /// A name or a value of the section is unknown. It is thrown here, before the application starts.
    /// </exception>
    [RequiresUnreferencedCode("Properties are found by their names.")]
    [RequiresDynamicCode("Properties are found by their names.")]
    public static IServiceCollection AddMilenaClient(
        this IServiceCollection services, IConfiguration section, Func<ClientOptions, ClientOptions>? configure = null, object? key = null)
    {
        var addresses = section[Addresses]
            ?? throw new InvalidOperationException($"The configuration of the Milena client has no '{Addresses}', such as localhost:9092.");
        var options = Without(section, Addresses);
        Bind(new ClientOptions());
        return Add(services, new ClientFactory(addresses, defaults => (configure ?? (static options => options))(Bind(defaults))), key);

        ClientOptions Bind(ClientOptions defaults)
        {
            // Bind to a copy, because the binder changes the instance in place.
            var bound = defaults with { Producer = defaults.Producer with { } };
            options.Bind(bound, static binder => binder.ErrorOnUnknownConfiguration = true);
            return bound;
        }
    }

    internal static MilenaClient ClientOf(IServiceProvider services, object? key) =>
        (key is null ? services.GetService<MilenaClient>() : services.GetKeyedService<MilenaClient>(key))
        ?? throw new InvalidOperationException(key is null
            ? "There is no Milena client among the services: add one with AddMilenaClient."
            : $"There is no Milena client with the key '{key}' among the services.");

    private static IServiceCollection Add(IServiceCollection services, ClientFactory factory, object? key)
    {
        // Report a bad address now, not when the client is first used.
        factory.Check();
        return key is null
            ? services.AddSingleton(factory).AddSingleton(static provider => provider.GetRequiredService<ClientFactory>().Connect(provider))
            : services.AddKeyedSingleton(key, factory)
                .AddKeyedSingleton(key, static (provider, key) => provider.GetRequiredKeyedService<ClientFactory>(key).Connect(provider));
    }

    private static IConfiguration Without(IConfiguration section, string name) =>
        new ConfigurationBuilder().AddInMemoryCollection(section.AsEnumerable(makePathsRelative: true)
            .Where(one => !one.Key.Equals(name, StringComparison.OrdinalIgnoreCase))).Build();
}
