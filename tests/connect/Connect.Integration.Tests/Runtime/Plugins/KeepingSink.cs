using System.Collections.Concurrent;
using Milena.Connect.Api;

namespace Milena.Connect.Integration.Tests.Runtime.Plugins;

/// <summary>Keeps what it gets, by connector.</summary>
public sealed class KeepingSink : SinkConnector
{
    private static readonly ConcurrentDictionary<string, ConcurrentQueue<SinkRecord>> Kept = [];
    private static TaskCompletionSource _nextPut = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Called before records are kept, by connector.</summary>
    public static ConcurrentDictionary<string, Func<ISinkTaskContext, IReadOnlyList<SinkRecord>, ValueTask>> Hooks { get; } = [];

    /// <summary>Called before offsets are committed, by connector.</summary>
    public static ConcurrentDictionary<string, Action> FlushHooks { get; } = [];

    /// <summary>What happened besides: partitions that came and went.</summary>
    public static ConcurrentQueue<string> Events { get; } = [];

    public override ConfigDefinition Config { get; } = [];

    public static ConcurrentQueue<SinkRecord> RecordsOf(string connector) => Kept.GetOrAdd(connector, _ => []);

    /// <summary>Completes when the connector has kept this many records.</summary>
    public static async Task WhenKeptAsync(string connector, int count)
    {
        // The task is read before the count, so that a put between the two is not missed.
        for (var put = Volatile.Read(ref _nextPut).Task; RecordsOf(connector).Count < count; put = Volatile.Read(ref _nextPut).Task)
        {
            await put;
        }
    }

    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(int max, CancellationToken cancellation) =>
        new([.. Enumerable.Range(0, max).Select(_ => new Dictionary<string, string?>())]);

    public override SinkTask CreateTask() => new KeepingTask();

    private sealed class KeepingTask : SinkTask
    {
        private ISinkTaskContext _context = null!;

        public override Task StartAsync(ISinkTaskContext context, ConfigValues config, CancellationToken cancellation)
        {
            _context = context;
            return Task.CompletedTask;
        }

        public override ValueTask OpenAsync(IReadOnlyCollection<SinkPartition> partitions, CancellationToken cancellation)
        {
            Events.Enqueue($"{_context.ConnectorName} open {partitions.Count}");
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
                RecordsOf(_context.ConnectorName).Enqueue(record);
            }

            Interlocked.Exchange(ref _nextPut, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
        }

        public override ValueTask FlushAsync(CancellationToken cancellation)
        {
            FlushHooks.GetValueOrDefault(_context.ConnectorName)?.Invoke();
            return ValueTask.CompletedTask;
        }

        public override ValueTask CloseAsync(IReadOnlyCollection<SinkPartition> partitions, bool areLost, CancellationToken cancellation)
        {
            Events.Enqueue($"{_context.ConnectorName} close {partitions.Count}");
            return ValueTask.CompletedTask;
        }
    }
}
