using System.Buffers;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Model;

namespace Milena.Streams.Tests.Tasks;

/// <summary>
/// A foreign-key join in four tasks, whose messages to each other arrive in any order that topics allow.
/// </summary>
public sealed class ForeignKeyJoinTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_join_converges_for_any_delivery_order(bool isLeft)
    {
        for (var seed = 1; seed <= 300; seed++)
        {
            var random = new Random(seed);
            var tasks = new Tasks(BuildTopology(isLeft), random);
            var references = new Dictionary<string, string?>();
            var names = new Dictionary<string, string?>();
            for (var i = 0; i < 40; i++)
            {
                if (random.Next(2) == 0)
                {
                    tasks.Deliver();
                    continue;
                }

                var isReference = random.Next(2) == 0;
                var (topic, table, key) = isReference
                    ? ("a", references, $"a{random.Next(2)}")
                    : ("b", names, $"b{random.Next(3)}");
                string? value = null;
                if (random.Next(4) != 0)
                {
                    // A number behind the foreign key changes the value and not the key.
                    value = isReference ? $"{NextForeignKey(random)}/{random.Next(2)}" : $"{random.Next(3)}";
                }

                table[key] = value;
                tasks.Send(
                    topic,
                    null,
                    Encoding.UTF8.GetBytes(key),
                    value is null ? null : Encoding.UTF8.GetBytes(value),
                    sender: -1);
            }

            while (tasks.Deliver())
            {
            }

            var expected = references.Where(entry => entry.Value is not null)
                .Select(
                    entry => (entry.Key,
                        Value: Join(entry.Value!, names.GetValueOrDefault(KeyOf(entry.Value!) ?? ""), isLeft)))
                .Where(entry => entry.Value is not null);
            Assert.True(
                expected.Order()
                    .SequenceEqual(
                        tasks.Results.Where(entry => entry.Value is not null)
                            .Select(entry => (entry.Key, entry.Value))
                            .Order()),
                $"Seed {seed}: expected {string.Join(", ", expected.Order())}, and got {string.Join(", ", tasks.Results)}.");
        }
    }

    private static string NextForeignKey(Random random) => random.Next(3) == 0 ? "" : $"b{random.Next(4)}";

    private static string? KeyOf(string reference) => reference.Split('/')[0] is { Length: > 0 } key ? key : null;

    private static string? Join(string reference, string? name, bool isLeft) =>
        name is null && !isLeft ? null : $"{reference}+{name}";

    private static Topology BuildTopology(bool isLeft)
    {
        var builder = new StreamsBuilder();
        var a = builder.Table<string, string>("a");
        var b = builder.Table<string, string>("b");
        var joined = isLeft
            ? a.LeftJoin(b, KeyOf, (reference, name) => $"{reference}+{name}")
            : a.Join(b, KeyOf, (reference, name) => $"{reference}+{name}");
        joined.ToStream().To("out");
        return builder.Build();
    }

    /// <summary>
    /// Two tasks for each part of a topology. What one task sends to a partition stays in order; what several send
    /// mixes.
    /// </summary>
    private sealed class Tasks
    {
        private readonly List<StreamTask> _tasks = [];
        private readonly Dictionary<(string Topic, int Partition, int Sender), Queue<(byte[]? Key, byte[]? Value)>> _inFlight = [];
        private readonly Random _random;
        private long _sent;

        public Tasks(Topology topology, Random random)
        {
            _random = random;
            foreach (var part in Subtopology.SplitTopology(topology))
            {
                for (var partition = 0; partition < 2; partition++)
                {
                    var output = new Output(this, _tasks.Count);
                    var context = new TaskContext(
                        "test",
                        new TaskId(part.Id, partition),
                        output,
                        TimeProvider.System,
                        new Dictionary<string, IStateStore>(),
                        new DroppedRecords(NullLogger.Instance));
                    var task = new StreamTask(topology, part.Nodes, context, ErrorHandling.AlwaysFail);
                    task.Open();
                    _tasks.Add(task);
                }
            }
        }

        /// <summary>The last value of each key.</summary>
        public Dictionary<string, string?> Results { get; } = [];

        public void Send(string topic, int? partition, byte[]? key, byte[]? value, int sender)
        {
            if (topic == "out")
            {
                Results[Encoding.UTF8.GetString(key!)] = value is null ? null : Encoding.UTF8.GetString(value);
                return;
            }

            var route = (topic, partition ?? (key is null ? 0 : key[^1] % 2), sender);
            if (!_inFlight.TryGetValue(route, out var queue))
            {
                _inFlight[route] = queue = new Queue<(byte[]?, byte[]?)>();
            }

            queue.Enqueue((key, value));
        }

        /// <summary>Brings one record to its task.</summary>
        /// <returns>False when none is on its way.</returns>
        public bool Deliver()
        {
            var pendingRoutes = _inFlight.Where(way => way.Value.Count > 0).ToList();
            if (pendingRoutes.Count == 0)
            {
                return false;
            }

            var ((topic, partition, _), queue) = pendingRoutes[_random.Next(pendingRoutes.Count)];
            var (key, value) = queue.Dequeue();
            var task = _tasks.Single(task => task.Id.Partition == partition && task.Reads(topic));
            task.AddPartition(new TopicPartition(topic, partition));
            task.Add(
                new ConsumedRecord<byte[], byte[]>(
                    topic, partition, _sent++, DateTimeOffset.UnixEpoch, key, value, []));
            while (task.Process())
            {
            }

            return true;
        }
    }

    private sealed class Output(Tasks tasks, int sender) : IOutput
    {
        public int PartitionsOf(string topic) => 2;

        public void Send<TKey, TValue>(
            string topic, int? partition, in Record<TKey, TValue> record, ISerde<TKey> keys, ISerde<TValue> values) =>
            tasks.Send(topic, partition, BytesOf(record.MaybeKey, keys), BytesOf(record.MaybeValue, values), sender);

        public void Log(
            string topic,
            int partition,
            ReadOnlyMemory<byte> key,
            ReadOnlyMemory<byte>? value,
            long timestampMs,
            IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
        {
        }

        private static byte[]? BytesOf<T>(Maybe<T> value, ISerde<T> serde)
        {
            if (!value.Has)
            {
                return null;
            }

            var writer = new ArrayBufferWriter<byte>();
            serde.Write(value.Value, writer);
            return writer.WrittenSpan.ToArray();
        }
    }
}
