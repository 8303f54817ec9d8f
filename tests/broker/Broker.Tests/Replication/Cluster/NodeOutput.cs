using System.Globalization;
using Akka.Actor;
using Akka.Event;
using Microsoft.Extensions.Logging;
using Milena.Support;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// Captures a node's log messages, so that a failed test can show the latest ones. Thread-safe.
/// </summary>
internal sealed class NodeOutput : ILogger
{
    private const int MaxLinesShown = 200;

    public Recorded<string> Lines { get; } = [];

    /// <summary>Also captures the warnings and errors of an actor system.</summary>
    public void SubscribeTo(ActorSystem system)
    {
        var listener = system.ActorOf(Props.Create(() => new Ear(this)), "ear");
        system.EventStream.Subscribe(listener, typeof(Warning));
        system.EventStream.Subscribe(listener, typeof(Error));
    }

    public bool IsEnabled(LogLevel logLevel) => true;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter) =>
        Add(exception is null ? formatter(state, exception) : $"{formatter(state, exception)} {exception}");

    public override string ToString() => string.Join('\n', Lines.TakeLast(MaxLinesShown).Select(line => $"    {line}"));

    private void Add(string line) =>
        Lines.Add(string.Create(CultureInfo.InvariantCulture, $"{TimeProvider.System.GetUtcNow():mm:ss.fff} {line}"));

    /// <summary>Forwards Akka log events to a <see cref="NodeOutput"/>.</summary>
    private sealed class Ear : ReceiveActor
    {
        public Ear(NodeOutput said) => Receive<LogEvent>(entry => said.Add($"{entry.Message} {entry.Cause}"));
    }
}
