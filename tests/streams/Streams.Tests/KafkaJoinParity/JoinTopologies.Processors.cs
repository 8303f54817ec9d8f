namespace Milena.Streams.Tests.KafkaJoinParity;

/// <content>Topologies with processors.</content>
internal static partial class JoinTopologies
{
    private static Dictionary<string, Func<Topology>> Processors() => new()
    {
        ["by-hand"] = () => new Topology()
            .AddSource<string, string>("from", ["a", "b"])
            .AddProcessor("count", () => new Counter(2000), "from")
            .AddStateStore<string, long>("counts", "count")
            .AddProcessor("sign", () => new Sign(), "count")
            .AddSink<string, long>("totals", "out", ["count"])
            .AddSink<string, string>("signs", "out-2", ["sign"]),
        ["processor"] = () =>
            Build(
                b => Stream(b.AddKeyValueStore<string, long>("counts"), "a")
                    .Process(() => new Counter(1500), ["counts"], "counting")
                    .To("out")),
    };

    /// <summary>Counts records by key, and periodically emits all counts as negative numbers.</summary>
    private sealed class Counter(int interval) : Processor<string, string, string, long>
    {
        private IKeyValueStore<string, long> _counts = null!;

        public override void Open()
        {
            _counts = Context.KeyValueStore<string, long>("counts");
            Context.Schedule(Ms(interval), PunctuationTime.Stream, now =>
            {
                foreach (var (key, count) in _counts.All())
                {
                    Context.Forward(new Record<string, long>(key, -count, now));
                }
            });
        }

        public override void Process(Record<string, string> record)
        {
            if (!record.HasKey)
            {
                return;
            }

            _counts.Put(record.Key, _counts.TryGet(record.Key, out var before) ? before + 1 : 1);
            if (Number(record.Value) > 7)
            {
                Context.Forward(record.WithValue(_counts.TryGet(record.Key, out var now) ? now : 0));
            }
        }
    }

    private sealed class Sign : Processor<string, long, string, string>
    {
        public override void Process(Record<string, long> record) =>
            Context.Forward(record.WithValue(record.Value < 0 ? "-" : "+"));
    }
}
