using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Milena.Host;
using Milena.Host.Configuration;

namespace Milena.Broker.Tests.BrokerSimulation;

/// <summary>Creates a broker's actor system with the node's own settings, but without threads of its own.</summary>
internal static class SimulatedActorSystem
{
    /// <summary>Every dispatcher runs on the thread pool, which the simulation has captured.</summary>
    private static readonly Config Overrides = ConfigurationFactory.ParseString($$"""
        akka.loggers = []
        akka.loglevel = INFO
        akka.scheduler.implementation = "{{typeof(SimulatedScheduler).AssemblyQualifiedName}}"
        akka.coordinated-shutdown.run-by-actor-system-terminate = off
        akka.actor.internal-dispatcher.executor = thread-pool-executor
        akka.persistence.dispatchers.default-plugin-dispatcher.type = Dispatcher
        akka.persistence.dispatchers.default-plugin-dispatcher.executor = thread-pool-executor
        akka.persistence.dispatchers.default-replay-dispatcher.executor = thread-pool-executor
        milena.journal-dispatcher.type = Dispatcher
        """);

    public static ActorSystem Create(NodeConfiguration configuration, ProcessLogger logger)
    {
        var system = ActorSystem.Create("milena", Overrides.WithFallback(AkkaSettings.WithoutCluster(configuration)));
        var listener = system.ActorOf(Props.Create(() => new LogListener(logger)), "log-listener");
        system.EventStream.Subscribe(listener, typeof(Info));
        system.EventStream.Subscribe(listener, typeof(Warning));
        system.EventStream.Subscribe(listener, typeof(Error));
        return system;
    }

    private sealed class LogListener : ReceiveActor
    {
        public LogListener(ProcessLogger logger) =>
            Receive<LogEvent>(entry => logger.WriteEntry($"{entry.Message}", entry.Cause));
    }
}
