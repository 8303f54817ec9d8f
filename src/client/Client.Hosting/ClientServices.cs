using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Milena.Client.Hosting;

/// <summary>Registers clients for dependency injection.</summary>
/// <remarks>
/// A <see cref="MilenaClient"/> is a singleton. It is created at first use and disposed with the host, after the
/// services that depend on it. It uses the application's logging and <see cref="TimeProvider"/>, if registered. A
/// registered <see cref="ISerdeSource"/> becomes its <see cref="ClientOptions.DefaultSerdes"/>.
/// </remarks>
public static class ClientServices
{
    private const string Addresses = "Addresses";

    /// <summary>
    /// Adds a <see cref="MilenaClient"/>, and for it <see cref="IMilenaProducer"/>, <see cref="IMilenaConsumer"/> and
    /// <see cref="IMilenaAdmin"/>.
    /// </summary>
    /// <exception cref="FormatException">An address cannot be read.</exception>
    /// <param name="addresses">As for <see cref="MilenaClient.Connect(string, ClientOptions?)"/>.</param>
    /// <param name="configure">Gets the default options, and returns the options to use.</param>
    /// <param name="key">
    /// For one of several clients: services ask for it with <see cref="FromKeyedServicesAttribute"/>.
    /// </param>
    public static IServiceCollection AddMilenaClient(
        this IServiceCollection services,
        string addresses = "localhost:9092",
        Func<ClientOptions, ClientOptions>? configure = null,
        object? key = null)
    {
        // Report an invalid address now. The client connects lazily, so it need not be disposed.
        _ = MilenaClient.Connect(addresses);
        return RegisterClient(services, options => options.Addresses = addresses, configure, key, Addresses);
    }

    /// <summary>
    /// Adds a client from a configuration section with <c>Addresses</c> and the properties of
    /// <see cref="ClientOptions"/>, by name.
    /// </summary>
    /// <param name="configure">Sets options that a configuration cannot express.</param>
    /// <remarks>
    /// The section is read when the host starts, or the client is first used. An unknown name or a wrong value is then
    /// an <see cref="OptionsValidationException"/>.
    /// </remarks>
    [RequiresUnreferencedCode("Properties are found by their names.")]
    [RequiresDynamicCode("Properties are found by their names.")]
    public static IServiceCollection AddMilenaClient(
        this IServiceCollection services,
        IConfiguration section,
        Func<ClientOptions, ClientOptions>? configure = null,
        object? key = null)
    {
        var addressesKey = Addresses;
        if (section is IConfigurationSection subsection)
        {
            addressesKey = ConfigurationPath.Combine(subsection.Path, Addresses);
        }

        return RegisterClient(services, options => Bind(section, options, key), configure, key, addressesKey);
    }

    /// <summary>
    /// Adds a client whose addresses are a connection string, as Aspire's <c>WithReference</c> sets it. Other options
    /// come from the configuration section <c>Milena</c>.
    /// </summary>
    /// <param name="connectionName">The name in the section <c>ConnectionStrings</c>.</param>
    /// <param name="configure">Sets options that a configuration cannot express.</param>
    /// <param name="key">
    /// For one of several clients: services ask for it with <see cref="FromKeyedServicesAttribute"/>.
    /// </param>
    /// <returns>The builder's services.</returns>
    /// <remarks>
    /// A missing connection string or a wrong option fails the start with an <see cref="OptionsValidationException"/>.
    /// </remarks>
    [RequiresUnreferencedCode("Properties are found by their names.")]
    [RequiresDynamicCode("Properties are found by their names.")]
    public static IServiceCollection AddMilenaClient(
        this IHostApplicationBuilder builder,
        string connectionName,
        Func<ClientOptions, ClientOptions>? configure = null,
        object? key = null)
    {
        var path = ConfigurationPath.Combine("ConnectionStrings", connectionName);
        return RegisterClient(builder.Services, Read, configure, key, path);

        void Read(MilenaOptions options)
        {
            Bind(builder.Configuration.GetSection("Milena"), options, key);
            options.Addresses = builder.Configuration[path] ?? "";
        }
    }

    /// <summary>
    /// Changes a client's options: <c>Configure&lt;ClientOptions&gt;(options => options with { ClientId = "billing"
    /// })</c>.
    /// </summary>
    /// <remarks>
    /// The change is applied after the settings of <c>AddMilenaClient</c> and before any configuration of
    /// <see cref="MilenaOptions"/>, regardless of the order of the calls.
    /// </remarks>
    /// <typeparam name="TOptions">
    /// <see cref="ClientOptions"/>. They are immutable, so the function returns them.
    /// </typeparam>
    /// <param name="name">The client's key; null for the client without one.</param>
    public static IServiceCollection Configure<TOptions>(
        this IServiceCollection services, Func<ClientOptions, ClientOptions> change, string? name = null)
        where TOptions : IEquatable<ClientOptions> =>
        services.AddSingleton(new ClientOptionsChange(name ?? Options.DefaultName, change));

    internal static MilenaClient GetRequiredClient(IServiceProvider services, object? key)
    {
        if (key is null)
        {
            return services.GetService<MilenaClient>()
                ?? throw new InvalidOperationException(
                    "There is no Milena client among the services: add one with AddMilenaClient.");
        }

        return services.GetKeyedService<MilenaClient>(key)
            ?? throw new InvalidOperationException(
                $"There is no Milena client with the key '{key}' among the services.");
    }

    private static IServiceCollection RegisterClient(
        IServiceCollection services,
        Action<MilenaOptions> read,
        Func<ClientOptions, ClientOptions>? configure,
        object? key,
        string addressesKey)
    {
        // Different non-string keys may have the same string form, so generate a unique options name for them.
        var name = key switch
        {
            null => Options.DefaultName,
            string { Length: > 0 } text => text,
            _ => Guid.NewGuid().ToString(),
        };
        var factory = new ClientFactory(name, ConfigureOptions, addressesKey);

        // Register this configuration first, so that the application's own Configure calls override it. If several
        // clients have the same key, the last registration wins.
        services.Insert(
            0,
            ServiceDescriptor.Singleton<IConfigureOptions<MilenaOptions>>(
                provider => new ConfigureNamedOptions<MilenaOptions>(
                    name, options => GetFactory(provider).InitializeOptions(options, provider))));
        services.AddOptions<MilenaOptions>(name).Validate(factory.ValidateAddresses).ValidateOnStart();
        // A null key registers a non-keyed service. TryAdd lets a test double win, whether it was added before or
        // after.
        services.TryAddKeyedSingleton<IMilenaProducer>(
            key, (provider, _) => new ClientInterfaces(GetRequiredClient(provider, key)));
        services.TryAddKeyedSingleton<IMilenaConsumer>(
            key, (provider, _) => new ClientInterfaces(GetRequiredClient(provider, key)));
        services.TryAddKeyedSingleton<IMilenaAdmin>(
            key, (provider, _) => new ClientInterfaces(GetRequiredClient(provider, key)));
        if (key is null)
        {
            services.AddSingleton(factory);
            return services.AddSingleton(
                static provider => provider.GetRequiredService<ClientFactory>().Connect(provider));
        }

        services.AddKeyedSingleton(key, factory);
        return services.AddKeyedSingleton(
            key, static (provider, key) => provider.GetRequiredKeyedService<ClientFactory>(key).Connect(provider));

        void ConfigureOptions(MilenaOptions options)
        {
            read(options);
            if (configure is not null)
            {
                options.Client = configure(options.Client);
            }
        }

        ClientFactory GetFactory(IServiceProvider provider) =>
            key is null
                ? provider.GetRequiredService<ClientFactory>()
                : provider.GetRequiredKeyedService<ClientFactory>(key);
    }

    [RequiresUnreferencedCode("Properties are found by their names.")]
    [RequiresDynamicCode("Properties are found by their names.")]
    private static void Bind(IConfiguration section, MilenaOptions options, object? key)
    {
        options.Addresses = section[Addresses] ?? "";
        try
        {
            CopyWithoutKey(section, Addresses)
                .Bind(options.Client, static binder => binder.ErrorOnUnknownConfiguration = true);
        }
        catch (InvalidOperationException e)
        {
            // The binder wraps errors of nested sections, and the innermost of its exceptions names the key.
            while (e.InnerException is InvalidOperationException inner)
            {
                e = inner;
            }

            throw new OptionsValidationException(
                key as string ?? Options.DefaultName, typeof(MilenaOptions),
                [$"The configuration section '{(section as IConfigurationSection)?.Path}' is wrong. {e.Message}"]);
        }
    }

    private static IConfiguration CopyWithoutKey(IConfiguration section, string name) =>
        new ConfigurationBuilder().AddInMemoryCollection(section.AsEnumerable(makePathsRelative: true)
            .Where(pair => !pair.Key.Equals(name, StringComparison.OrdinalIgnoreCase))).Build();
}
