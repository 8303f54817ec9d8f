using System.Collections.Concurrent;
using Milena.Connect.Api;
using Milena.Support;

namespace Milena.Connect.Integration.Tests.Runtime.Plugins;

/// <summary>Throws the exception that a test has set for the record's topic.</summary>
public sealed class Throwing : Transform
{
    public static ConcurrentDictionary<string, Exception> Errors { get; } = [];

    public override ConfigDefinition Config { get; } = [];

    public override void Start(ConfigValues config)
    {
    }

    public override ConnectRecord? Apply(ConnectRecord record) => throw Errors[record.Topic];
}

/// <summary>A sink that rejects any batch containing the value 5, and writes all other batches.</summary>
public sealed class PickySink : SinkConnector
{
    public static Recorded<long> Written { get; } = [];

    public override ConfigDefinition Config { get; } = [];

    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(
        int max, CancellationToken cancellation) =>
        new([new Dictionary<string, string?>()]);

    public override SinkTask CreateTask() => new PickyTask();

    private sealed class PickyTask() : BatchSinkTask("list")
    {
        protected override string Destination => "the list";

        protected override Task StartAsync(ConfigValues config, CancellationToken cancellation) => Task.CompletedTask;

        protected override Task WriteAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation) =>
            WriteBatchAsync(records, record => record, AppendAsync, cancellation);

        private static Task AppendAsync(IReadOnlyList<SinkRecord> records)
        {
            List<long> values = [.. records.Select(record => (long)record.Value!)];
            if (values.Contains(5))
            {
                throw new BatchRejectedException("5 is not taken.");
            }

            values.ForEach(Written.Add);
            return Task.CompletedTask;
        }
    }
}
