using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Milena.Schemas.Serdes;

/// <summary>
/// The settings of the injected registry client, for <c>services.Configure&lt;MilenaRegistryOptions&gt;(…)</c>.
/// </summary>
/// <remarks>
/// <c>AddMilenaSchemaRegistry</c> sets the initial values. Changes override them, and are validated when the host
/// starts.
/// </remarks>
public sealed class MilenaRegistryOptions
{
    /// <summary>The URLs of the registry's servers, separated by commas.</summary>
    public string Urls { get; set; } = "";

    /// <summary>
    /// The format for types that have no built-in serde. Classes that protoc has generated are written as Protobuf in
    /// any case.
    /// </summary>
    public SchemaFormat Format { get; set; } = SchemaFormat.Avro;

    /// <summary>The login, timeouts and retries.</summary>
    public SchemaRegistryOptions Client { get; set; } = new();

    /// <summary>How schemas are registered and looked up.</summary>
    public SchemaSerdeOptions Serdes { get; set; } = new();
}

/// <summary>Registers a schema registry's client for dependency injection.</summary>
/// <remarks>
/// Inject <see cref="ISchemaRegistry"/> to use the registry. Clients added by <c>AddMilenaClient</c>, and their hosted
/// consumers and topologies, serialize application types with schemas unless a call specifies its own serde.
/// </remarks>
public static class RegistryServices
{
    private const string NeedsReflection = "Schemas and settings follow from the members of types.";

    /// <summary>
    /// Adds the registry. A wrong URL is an <see cref="OptionsValidationException"/> when the host starts.
    /// </summary>
    /// <param name="urls">The URLs of the registry's servers, separated by commas.</param>
    /// <param name="format">As <see cref="MilenaRegistryOptions.Format"/>.</param>
    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    public static IServiceCollection AddMilenaSchemaRegistry(
        this IServiceCollection services,
        string urls = "http://localhost:8081",
        SchemaFormat format = SchemaFormat.Avro)
    {
        return AddRegistryServices(services, ApplyArguments, nameof(MilenaRegistryOptions.Urls));

        void ApplyArguments(MilenaRegistryOptions options)
        {
            options.Urls = urls;
            options.Format = format;
        }
    }

    /// <summary>
    /// Adds the registry from a configuration section with the properties of <see cref="MilenaRegistryOptions"/>, by
    /// name.
    /// </summary>
    /// <remarks>
    /// The section is read when the host starts. An unknown name or a wrong value is then an
    /// <see cref="OptionsValidationException"/>.
    /// </remarks>
    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    public static IServiceCollection AddMilenaSchemaRegistry(this IServiceCollection services, IConfiguration section)
    {
        var path = (section as IConfigurationSection)?.Path;
        return AddRegistryServices(
            services, BindSection, $"{path}:{nameof(MilenaRegistryOptions.Urls)}".TrimStart(':'));

        void BindSection(MilenaRegistryOptions options)
        {
            try
            {
                section.Bind(options, static binder => binder.ErrorOnUnknownConfiguration = true);
            }
            catch (InvalidOperationException e)
            {
                // The binder wraps errors of nested sections, and the innermost of its exceptions names the key.
                while (e.InnerException is InvalidOperationException inner)
                {
                    e = inner;
                }

                throw CreateValidationError($"The configuration section '{path}' is wrong. {e.Message}");
            }
        }
    }

    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    private static IServiceCollection AddRegistryServices(
        IServiceCollection services, Action<MilenaRegistryOptions> configure, string urlsKey)
    {
        // If several registries are added, the last one counts.
        var earlierSetup = services.FirstOrDefault(
            service => !service.IsKeyedService && service.ImplementationInstance is InitialSetup);
        if (earlierSetup is not null)
        {
            services.Remove(earlierSetup);
        }

        // The setup runs before the application's own Configure calls, so that they override it.
        var setup = new InitialSetup(configure);
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<MilenaRegistryOptions>>(setup));
        services.AddOptions<MilenaRegistryOptions>().Validate(ValidateUrls).ValidateOnStart();
        return services
            .AddSingleton<ISchemaRegistry>(
                static provider =>
                    new SchemaRegistryClient(GetRegistryOptions(provider).Urls, GetRegistryOptions(provider).Client))
            .AddSingleton(static provider =>
                provider.GetRequiredService<ISchemaRegistry>()
                    .AllTypes(GetRegistryOptions(provider).Format, GetRegistryOptions(provider).Serdes));

        bool ValidateUrls(MilenaRegistryOptions options)
        {
            try
            {
                new SchemaRegistryClient(options.Urls ?? "", options.Client).Dispose();
                return true;
            }
            catch (FormatException e)
            {
                throw CreateValidationError($"The setting '{urlsKey}' is wrong. {e.Message}");
            }
        }
    }

    private static MilenaRegistryOptions GetRegistryOptions(IServiceProvider services) =>
        services.GetRequiredService<IOptions<MilenaRegistryOptions>>().Value;

    private static OptionsValidationException CreateValidationError(string message) =>
        new(Options.DefaultName, typeof(MilenaRegistryOptions), [message]);

    private sealed class InitialSetup(Action<MilenaRegistryOptions> configure)
        : ConfigureOptions<MilenaRegistryOptions>(configure);
}
