using Akka;
using Akka.Actor;
using Akka.Streams;

namespace Milena.Client.Akka;

/// <summary>The sources that run in an actor system. They leave their groups in order before it ends, so that the next reader need not wait until they are missed.</summary>
internal sealed class RunningSources : IExtension
{
    // A phase of the shutdown takes 5 s at the most unless it is configured.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    private readonly HashSet<IConsumerControl> _running = [];

    private RunningSources(ExtendedActorSystem system) =>
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseServiceStop, "milena-sources", StopAllAsync);

    public static RunningSources Of(IMaterializer materializer) => ((ActorMaterializer)materializer).System.WithExtension<RunningSources, Provider>();

    public async void Add(IConsumerControl source)
    {
        lock (_running)
        {
            _running.Add(source);
        }

        await source.IsShutdown.ConfigureAwait(false);
        lock (_running)
        {
            _running.Remove(source);
        }
    }

    private async Task<Done> StopAllAsync()
    {
        List<IConsumerControl> running;
        lock (_running)
        {
            running = [.. _running];
        }

        await Task.WhenAll(running.Select(async source =>
        {
            await source.StopAsync().ConfigureAwait(false);
            await Task.WhenAny(source.IsShutdown, Task.Delay(Patience)).ConfigureAwait(false);
            await source.ShutdownAsync().ConfigureAwait(false);
        })).ConfigureAwait(false);
        return Done.Instance;
    }

    private sealed class Provider : ExtensionIdProvider<RunningSources>
    {
        public override RunningSources CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
