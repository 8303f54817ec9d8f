using System.Collections.Concurrent;
using System.Globalization;
using Milena.Connect.Api;
using Milena.Connect.Runtime;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime.Plugins;

/// <summary>A source whose tasks each emit the numbers 1 to <c>count</c>, resuming from their stored offset.</summary>
public sealed class CountingSource : SourceConnector
{
    /// <summary>A value for <see cref="Faults"/> that makes a task or connector hang forever.</summary>
    public const string Hangs = "hangs";

    /// <summary>The maximum number of records that one poll returns.</summary>
    public const int BatchSize = 7;

    private static readonly TestSignal Arrivals = new();

    private IReadOnlyDictionary<string, string?> _settings = new Dictionary<string, string?>();

    /// <summary>
    /// Faults to inject. A task's key is "connector-index", and its value is an error message or <see cref="Hangs"/>.
    /// A connector's key is its name, and only <see cref="Hangs"/> applies.
    /// </summary>
    public static ConcurrentDictionary<string, string> Faults { get; } = [];

    /// <summary>The connectors and tasks that have begun to hang.</summary>
    public static Recorded<string> Hanging { get; } = [];

    /// <summary>The tasks that were told of a pause.</summary>
    public static Recorded<string> Paused { get; } = [];

    /// <summary>Called before each poll of a task, by connector and index.</summary>
    public static ConcurrentDictionary<string, Action> PollHooks { get; } = [];

    /// <summary>The <see cref="SourceTask.MaxPollTime"/> of a task, by connector and index.</summary>
    public static ConcurrentDictionary<string, TimeSpan?> MaxPollTimes { get; } = [];

    /// <summary>For each task, the last number whose delivery was acknowledged.</summary>
    public static ConcurrentDictionary<string, long> Arrived { get; } = [];

    /// <summary>For each task, its final offset, once the worker has confirmed that it is stored.</summary>
    public static ConcurrentDictionary<string, long> Stored { get; } = [];

    public override ConfigDefinition Config { get; } =
    [
        new("topic", ConfigType.String, "Where the numbers go.")
        {
            IsRequired = true,
            Importance = ConfigImportance.High,
        },
        new("count", ConfigType.Long, "The last number.")
        {
            Default = "10", FindProblem = value => (long)value < 0 ? "Write a number of at least 0" : null
        },
        new("task", ConfigType.Int, "The number of the task.") { Default = "0" },
        new("secret", ConfigType.Password, "Not used.") { Default = "" },
    ];

    /// <summary>Completes when the delivery of a greater number is acknowledged to the task.</summary>
    public static Task WhenArrivedAfterAsync(string task, long number) =>
        Arrivals.WhenAsync(() => Arrived.GetValueOrDefault(task) > number);

    /// <summary>Completes when a task knows that its last offset is stored.</summary>
    public static Task WhenStoredAsync(string task, long number) =>
        Arrivals.WhenAsync(() => Stored.GetValueOrDefault(task) == number);

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _settings = config.Settings;
        return Faults.GetValueOrDefault(context.ConnectorName) == Hangs
            ? HangAsync(context.ConnectorName)
            : Task.CompletedTask;
    }

    /// <summary>Gives each task a copy of the connector's settings, as most connectors do.</summary>
    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation) =>
        new(
            [
                .. Enumerable.Range(0, max)
                    .Select(
                        task => new Dictionary<string, string?>(_settings)
                        {
                            ["task"] = task.ToString(CultureInfo.InvariantCulture),
                        })
            ]);

    public override SourceTask CreateTask() => new CountingTask();

    /// <summary>Never completes, like a plug-in that ignores its cancellation token.</summary>
    private static Task HangAsync(string name)
    {
        Hanging.Add(name);
        return Task.Delay(Timeout.Infinite, CancellationToken.None);
    }

    private sealed class CountingTask : SourceTask
    {
        private string _name = "";
        private string _topic = "";
        private long _count;
        private long _last;
        private bool _hasEnded;
        private Dictionary<string, object?> _partition = [];

        public override TimeSpan? MaxPollTime => MaxPollTimes.GetValueOrDefault(_name);

        public override async Task StartAsync(
            ISourceTaskContext context, ConfigValues config, CancellationToken cancellation)
        {
            _topic = config.GetString("topic");
            _count = config.GetLong("count");
            _name = $"{context.ConnectorName}-{config.GetInt("task")}";
            _partition = new Dictionary<string, object?> { ["task"] = config.GetLong("task") };
            _last = (await context.FindOffsetAsync(_partition, cancellation))?["number"] as long? ?? 0;
            context.ReportStatus("start", $"It begins after {_last}.");
        }

        public override async ValueTask<IReadOnlyList<SourceRecord>> PollAsync(CancellationToken cancellation)
        {
            PollHooks.GetValueOrDefault(_name)?.Invoke();
            if (Faults.TryGetValue(_name, out var fault))
            {
                if (fault == Hangs)
                {
                    await HangAsync(_name);
                }

                throw new InvalidOperationException(fault);
            }

            if (_last >= _count && !_hasEnded)
            {
                _hasEnded = true;
                return [SourceRecord.OfOffset(_partition, new Dictionary<string, object?> { ["number"] = _last })];
            }

            if (_last >= _count)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(50), cancellation);
                return [];
            }

            // Return several records per poll, so that tests can check their order.
            var numbers = Enumerable.Range(1, (int)Math.Min(BatchSize, _count - _last))
                .Select(step => _last + step)
                .ToList();
            _last = numbers[^1];
            return
            [
                .. numbers.Select(number => new SourceRecord(
                    _partition, new Dictionary<string, object?> { ["number"] = number }, _topic, Schema.Int64, number,
                    Schema.String, _name,
                    Timestamp: DateTimeOffset.FromUnixTimeMilliseconds(1_700_000_000_000 + number))
                {
                    Headers = [new Header("square", Schema.Int64, number * number)],
                }),
            ];
        }

        public override ValueTask PausedAsync(CancellationToken cancellation)
        {
            Paused.Add(_name);
            return ValueTask.CompletedTask;
        }

        public override ValueTask ArrivedAsync(IReadOnlyList<SourceRecord> records, CancellationToken cancellation)
        {
            foreach (var record in records)
            {
                (record.IsOffsetAlone ? Stored : Arrived)[_name] = (long)record.SourceOffset["number"]!;
            }

            Arrivals.Notify();
            return ValueTask.CompletedTask;
        }
    }
}
