using Akka;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.DependencyInjection;
using Akka.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Milena.Client.Akka;

/// <summary>Gives the actors and streams of an actor system their client.</summary>
public static class ClientOfSystem
{
    /// <summary>
    /// Gives the actor system a client of its own, which is disposed with it, after the sources that use it have ended.
    /// </summary>
    /// <param name="addresses">As for <see cref="MilenaClient.Connect(string, ClientOptions?)"/>.</param>
    /// <param name="options">
    /// Without <see cref="ClientOptions.Logs"/>, the client logs where the application does.
    /// </param>
    public static AkkaConfigurationBuilder WithMilenaClient(
        this AkkaConfigurationBuilder builder, string addresses, ClientOptions? options = null) =>
        builder.AddSetup(new ClientSetup(addresses, options ?? new ClientOptions()));

    /// <summary>
    /// Gives the actor system one of the application's clients, such as a keyed service. It is not disposed with the
    /// system.
    /// </summary>
    public static AkkaConfigurationBuilder WithMilenaClient(
        this AkkaConfigurationBuilder builder, MilenaClient client) =>
        builder.AddSetup(new ClientSetup(client));

    /// <summary>
    /// The client that <c>WithMilenaClient</c> gave to this actor system; else the one among the services of the
    /// application; else one with the settings in <c>milena.client.kafka-clients</c>, which is disposed with the
    /// system.
    /// </summary>
    /// <exception cref="InvalidOperationException">There is none.</exception>
    /// <exception cref="ConfigurationException">
    /// The section has an unknown key or a wrong value, or lacks <c>bootstrap.servers</c>.
    /// </exception>
    public static MilenaClient GetMilenaClient(this ActorSystem system) =>
        system.WithExtension<ClientExtension, ClientExtensionProvider>().Client;

    private sealed class ClientSetup : Setup
    {
        public ClientSetup(string addresses, ClientOptions options)
        {
            Addresses = addresses;
            Options = options;
        }

        public ClientSetup(MilenaClient client) => Client = client;

        public MilenaClient? Client { get; }

        public string Addresses { get; } = "";

        public ClientOptions Options { get; } = new();
    }

    private sealed class ClientExtension(MilenaClient client) : IExtension
    {
        public MilenaClient Client => client;
    }

    private sealed class ClientExtensionProvider : ExtensionIdProvider<ClientExtension>
    {
        public override ClientExtension CreateExtension(ExtendedActorSystem system)
        {
            var setup = system.Settings.Setup.Get<ClientSetup>();
            if (setup.HasValue)
            {
                return new ClientExtension(setup.Value.Client ?? Connect(system, setup.Value));
            }

            var client = FindService<MilenaClient>(system) ?? Connect(system, ReadSetupFromConfig(system));
            return new ClientExtension(client);
        }

        private static ClientSetup ReadSetupFromConfig(ActorSystem system)
        {
            if (!system.Settings.Config.HasPath(HoconSection.Client))
            {
                throw new InvalidOperationException(
                    $"The actor system '{system.Name}' has no Milena client: add one with WithMilenaClient, to the services of the application, "
                        + $"or as the section {HoconSection.Client} of its configuration.");
            }

            return HoconSection.Read(system, HoconSection.Client, path: null, static section =>
            {
                var addresses = section.ReadKafkaSetting("bootstrap.servers")
                    ?? throw new ConfigurationException(
                        $"The setting {HoconSection.Client}.kafka-clients.bootstrap.servers is missing.");
                var options = section.Apply(KafkaSettings.ClientSetters, new ClientOptions()) with
                {
                    Security = section.ReadSecurityOptions(),
                    Producer = section.Apply(KafkaSettings.ProducerSetters, new ProducerOptions()),
                };
                return new ClientSetup(addresses, options);
            });
        }

        private static MilenaClient Connect(ExtendedActorSystem system, ClientSetup setup)
        {
            var options = setup.Options;
            if (options.Logs is NullLoggerFactory && FindService<ILoggerFactory>(system) is { } logs)
            {
                options = options with { Logs = logs };
            }

            var client = MilenaClient.Connect(setup.Addresses, options);
            CoordinatedShutdown.Get(system).AddTask(
                CoordinatedShutdown.PhaseBeforeActorSystemTerminate, "milena-client", async () =>
                {
                    await client.DisposeAsync().ConfigureAwait(false);
                    return Done.Instance;
                });
            return client;
        }

        private static T? FindService<T>(ActorSystem system)
            where T : class
        {
            var setup = system.Settings.Setup.Get<DependencyResolverSetup>();
            return setup.HasValue ? setup.Value.DependencyResolver.GetService<T>() : null;
        }
    }
}
