using Milena.Connect.Api;

namespace Compatibility.Connector;

/// <summary>Writes the numbers from 1 to <c>last</c> to the topic <c>numbers</c>, and continues after its stored offset.</summary>
public sealed class NumberSource : SourceConnector
{
    public override ConfigDefinition Config { get; } = [new("last", ConfigType.Int, "The last number to write.") { IsRequired = true }];

    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(int max, CancellationToken cancellation) =>
        new([new Dictionary<string, string?>()]);

    public override SourceTask CreateTask() => new NumberTask();

    private sealed class NumberTask : SourceTask
    {
        private static readonly Dictionary<string, object?> Partition = new() { ["counter"] = "numbers" };
        private static readonly Schema Row = Schema.OfStruct("Number", new Field("id", Schema.Int64), new Field("label", Schema.String));

        private int _last;
        private long _number;

        public override async Task StartAsync(ISourceTaskContext context, ConfigValues config, CancellationToken cancellation)
        {
            _last = config.GetInt("last");
            _number = await context.FindOffsetAsync(Partition, cancellation) is { } offset ? Convert.ToInt64(offset["number"]) : 0;
        }

        public override async ValueTask<IReadOnlyList<SourceRecord>> PollAsync(CancellationToken cancellation)
        {
            if (_number >= _last)
            {
                await Task.Delay(100, cancellation);
                return [];
            }

            _number++;
            var row = new Struct(Row) { ["id"] = _number, ["label"] = "live" };
            return [new SourceRecord(Partition, new Dictionary<string, object?> { ["number"] = _number }, "numbers", Row, row)];
        }
    }
}
