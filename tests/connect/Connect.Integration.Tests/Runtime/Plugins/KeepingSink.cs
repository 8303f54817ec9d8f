using System.Collections.Concurrent;
using Milena.Connect.Api;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime.Plugins;

/// <summary>A sink that stores the records it receives in memory, by connector name.</summary>
/// <remarks>
/// All test classes share its records and hooks, so no two tests may give their connectors the same name.
/// </remarks>
public sealed class KeepingSink : SinkConnector
{
    private static readonly ConcurrentDictionary<string, Recorded<SinkRecord>> RecordsByConnector = [];

    /// <summary>Called before records are kept, by connector.</summary>
    public static ConcurrentDictionary<string, Func<ISinkTaskContext, IReadOnlyList<SinkRecord>, ValueTask>> Hooks { get; } = [];

    /// <summary>Called before offsets are committed, by connector.</summary>
    public static ConcurrentDictionary<string, Action> FlushHooks { get; } = [];

    /// <summary>The offset that a task seeks in each partition that it is given, by connector.</summary>
    public static ConcurrentDictionary<string, long> StoredOffsets { get; } = [];

    /// <summary>A log of the open and close calls, each with the connector name and the number of partitions.</summary>
    public static ConcurrentQueue<string> Events { get; } = [];

    public override ConfigDefinition Config { get; } = [];

    public static Recorded<SinkRecord> RecordsOf(string connector) => RecordsByConnector.GetOrAdd(connector, _ => []);

    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation) =>
        new([.. Enumerable.Range(0, max).Select(_ => new Dictionary<string, string?>())]);

    public override bool WritesExactlyOnce(ConfigValues config) => config.Settings.GetValueOrDefault("once") == "true";

    public override SinkTask CreateTask() => new KeepingTask();

    private sealed class KeepingTask : SinkTask
    {
        private ISinkTaskContext _context = null!;

        public override Task StartAsync(ISinkTaskContext context, ConfigValues config, CancellationToken cancellation)
        {
            _context = context;
            return Task.CompletedTask;
        }

        public override ValueTask OpenAsync(
            IReadOnlyCollection<SinkPartition> partitions, CancellationToken cancellation)
        {
            Events.Enqueue($"{_context.ConnectorName} open {partitions.Count}");
            if (StoredOffsets.TryGetValue(_context.ConnectorName, out var offset))
            {
                partitions.ToList().ForEach(partition => _context.Seek(partition, offset));
            }

            return ValueTask.CompletedTask;
        }

        public override async ValueTask PutAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
        {
            if (Hooks.TryGetValue(_context.ConnectorName, out var hook))
            {
                await hook(_context, records);
            }

            foreach (var record in records)
            {
                RecordsOf(_context.ConnectorName).Add(record);
            }
        }

        public override ValueTask FlushAsync(CancellationToken cancellation)
        {
            FlushHooks.GetValueOrDefault(_context.ConnectorName)?.Invoke();
            return ValueTask.CompletedTask;
        }

        public override ValueTask CloseAsync(
            IReadOnlyCollection<SinkPartition> partitions, bool areLost, CancellationToken cancellation)
        {
            Events.Enqueue($"{_context.ConnectorName} close {partitions.Count}");
            return ValueTask.CompletedTask;
        }
    }
}
