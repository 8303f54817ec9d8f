using System.Globalization;
using Akka.Actor;
using Akka.Event;
using Microsoft.Extensions.Logging;
using Milena.Support;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace Milena.Broker.Tests.Replication;

/// <summary>
/// What a node's program log would hold: the last lines of it tell why a test failed. Safe for several threads.
/// </summary>
internal sealed class NodeOutput : ILogger
{
    private const int Shown = 200;

    public Recorded<string> Lines { get; } = [];

    /// <summary>Takes up what the actors of a system log as warnings and errors.</summary>
    public void SubscribeTo(ActorSystem system)
    {
        var ear = system.ActorOf(Props.Create(() => new Ear(this)), "ear");
        system.EventStream.Subscribe(ear, typeof(Warning));
        system.EventStream.Subscribe(ear, typeof(Error));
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

    public override string ToString() => string.Join('\n', Lines.TakeLast(Shown).Select(line => $"    {line}"));

    private void Add(string line) =>
        Lines.Add(string.Create(CultureInfo.InvariantCulture, $"{TimeProvider.System.GetUtcNow():mm:ss.fff} {line}"));

    private sealed class Ear : ReceiveActor
    {
        public Ear(NodeOutput said) => Receive<LogEvent>(entry => said.Add($"{entry.Message} {entry.Cause}"));
    }
}
