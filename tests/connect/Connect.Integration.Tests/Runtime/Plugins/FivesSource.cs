using System.ComponentModel;
using Milena.Connect.Api;

namespace Milena.Connect.Integration.Tests.Runtime.Plugins;

/// <summary>
/// A source that emits consecutive numbers and defines its own transactions of five numbers each. It aborts the
/// transaction with the numbers 6 to 10.
/// </summary>
[DisplayName("Fives")]
[Description("Counts in fives.")]
public sealed class FivesSource : SourceConnector
{
    private IReadOnlyDictionary<string, string?> _settings = new Dictionary<string, string?>();

    public override ConfigDefinition Config { get; } =
    [
        new("topic", ConfigType.String, "Where the numbers go.") { IsRequired = true },
        new("count", ConfigType.Long, "The last number.") { IsRequired = true }
    ];

    public override bool? IsExactlyOnce(ConfigValues config) => config.GetLong("count") < 1000;

    public override bool DefinesTransactions(ConfigValues config) => true;

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _settings = config.Settings;
        return Task.CompletedTask;
    }

    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation) =>
        new([_settings]);

    public override SourceTask CreateTask() => new FivesTask();

    private sealed class FivesTask : SourceTask
    {
        private const int BatchSize = 3;
        private const int TransactionSize = 5;

        private static readonly Dictionary<string, object?> Partition = new() { ["of"] = "all" };

        private ISourceTransactions _transactions = null!;
        private string _topic = "";
        private long _count;
        private long _last;

        public override async Task StartAsync(
            ISourceTaskContext context, ConfigValues config, CancellationToken cancellation)
        {
            _transactions = context.Transactions
                ?? throw new ConnectException("The worker decides about transactions.");
            _topic = config.GetString("topic");
            _count = config.GetLong("count");
            _last = (await context.FindOffsetAsync(Partition, cancellation))?["number"] as long? ?? 0;
        }

        public override async ValueTask<IReadOnlyList<SourceRecord>> PollAsync(CancellationToken cancellation)
        {
            if (_last >= _count)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(50), cancellation);
                return [];
            }

            var records = new List<SourceRecord>();
            while (records.Count < BatchSize && _last < _count)
            {
                _last++;
                records.Add(
                    new SourceRecord(
                        Partition,
                        new Dictionary<string, object?> { ["number"] = _last },
                        _topic,
                        Schema.Int64,
                        _last));
                if (_last == 2 * TransactionSize)
                {
                    _transactions.Abort(records[^1]);
                }
                else if (_last % TransactionSize == 0)
                {
                    _transactions.Commit(records[^1]);
                }
            }

            return records;
        }
    }
}
