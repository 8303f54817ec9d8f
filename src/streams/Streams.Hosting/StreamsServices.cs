using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace Milena.Streams.Hosting;

/// <summary>Adds topologies that run with the host.</summary>
public static class StreamsServices
{
    /// <summary>
    /// Runs a topology while the host runs, and commits when the host stops. A client has to be among the services.
    /// </summary>
    /// <remarks>
    /// Services and controllers ask for the <see cref="StreamsApplication"/> in their constructor. If there are
    /// several, they name one by <see cref="FromKeyedServicesAttribute"/> with its id. The host starts without waiting
    /// for the cluster, and stops if the application fails. Wrong options are an
    /// <see cref="OptionsValidationException"/> when the host starts.
    /// </remarks>
    /// <param name="services">The services of the host.</param>
    /// <param name="applicationId">The name of the consumer group, and the prefix of the internal topics.</param>
    /// <param name="build">
    /// Describes the topology, once. It gets the root provider, so a step that needs a scoped service creates a scope.
    /// </param>
    /// <param name="configure">
    /// Gets the default options, with the host's logging and clock, and returns the options to use.
    /// </param>
    /// <exception cref="ArgumentException">The id is empty, or was added before.</exception>
    public static IServiceCollection AddMilenaStreams(
        this IServiceCollection services, string applicationId, Action<StreamsBuilder, IServiceProvider> build,
        Func<StreamsOptions, StreamsOptions>? configure = null)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(applicationId);
        if (services.Any(
            service => service.ServiceType == typeof(HostedStreams) && applicationId.Equals(service.ServiceKey)))
        {
            throw new ArgumentException(
                $"The application {applicationId} was added before. Describe its whole topology in one call.",
                nameof(applicationId));
        }

        // Register the defaults first, so that the application's own Configure calls override them.
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<MilenaStreamsOptions>>(
            provider => new ConfigureNamedOptions<MilenaStreamsOptions>(applicationId, options =>
            {
                var defaults = new StreamsOptions
                {
                    Logs = provider.GetService<ILoggerFactory>() ?? NullLoggerFactory.Instance,
                    Time = provider.GetService<TimeProvider>() ?? TimeProvider.System,
                };
                options.Streams = configure is null ? defaults : configure(defaults);
            })));
        services.AddOptions<MilenaStreamsOptions>(applicationId)
            .Validate(options => ValidateOrThrow(applicationId, options.Streams))
            .ValidateOnStart();
        services.AddKeyedSingleton(applicationId, (provider, _) => new HostedStreams(applicationId, build, provider));
        services.AddKeyedSingleton(
            applicationId, static (provider, id) => provider.GetRequiredKeyedService<HostedStreams>(id).Application);
        // AddHostedService would skip a second application as a duplicate.
        services.AddSingleton<IHostedService>(
            provider => provider.GetRequiredKeyedService<HostedStreams>(applicationId));
        services.AddSingleton(new AddedStreams(applicationId));
        services.TryAddSingleton(GetSingleApplication);
        return services;
    }

    /// <summary>Runs a topology while the host runs, with options from a configuration section.</summary>
    /// <remarks>Everything else is as in the overload without a section.</remarks>
    /// <exception cref="ArgumentException">The id is empty, or was added before.</exception>
    /// <param name="services">The services of the host.</param>
    /// <param name="applicationId">The name of the consumer group, and the prefix of the internal topics.</param>
    /// <param name="section">
    /// The properties of <see cref="StreamsOptions"/> by name. Read when the host starts; an unknown name is an error.
    /// </param>
    /// <param name="build">Describes the topology, once.</param>
    /// <param name="configure">Sets options that a configuration cannot express.</param>
    [RequiresUnreferencedCode("Properties are found by their names.")]
    [RequiresDynamicCode("Properties are found by their names.")]
    public static IServiceCollection AddMilenaStreams(
        this IServiceCollection services,
        string applicationId,
        IConfiguration section,
        Action<StreamsBuilder, IServiceProvider> build,
        Func<StreamsOptions, StreamsOptions>? configure = null)
    {
        return services.AddMilenaStreams(applicationId, build, defaults =>
        {
            var options = BindSection(defaults);
            return configure is null ? options : configure(options);
        });

        StreamsOptions BindSection(StreamsOptions options)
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

                throw CreateValidationError(
                    applicationId,
                    $"The configuration section '{(section as IConfigurationSection)?.Path}' is wrong. {e.Message}");
            }

            // The binder writes the producer's options back even if the section has none.
            var timeoutKey = $"{nameof(options.Producer)}:{nameof(options.Producer.TransactionTimeout)}";
            options = options with { HasGivenTransactionTimeout = section[timeoutKey] is not null };

            // The default of CommitInterval depends on ExactlyOnce. The binder reads that default and writes it back
            // as if the user had set it, so clear it again.
            if (section[nameof(StreamsOptions.CommitInterval)] is null)
            {
                return options with { GivenCommitInterval = null };
            }

            return options;
        }
    }

    private static StreamsApplication GetSingleApplication(IServiceProvider services)
    {
        var ids = services.GetServices<AddedStreams>().Select(added => added.ApplicationId).ToList();
        if (ids is not [var id])
        {
            throw new InvalidOperationException(
                $"There are several streams applications: {string.Join(", ", ids)}. Ask for one with [FromKeyedServices(\"{ids[0]}\")].");
        }

        return services.GetRequiredKeyedService<StreamsApplication>(id);
    }

    private static bool ValidateOrThrow(string applicationId, StreamsOptions options)
    {
        try
        {
            options.Validate();
            return true;
        }
        catch (ArgumentException e)
        {
            throw CreateValidationError(
                applicationId, $"The options of the application {applicationId} are wrong. {e.Message}");
        }
    }

    private static OptionsValidationException CreateValidationError(string applicationId, string message) =>
        new(applicationId, typeof(MilenaStreamsOptions), [message]);
}

/// <summary>Lists an application among the services without creating it.</summary>
internal sealed record AddedStreams(string ApplicationId);
