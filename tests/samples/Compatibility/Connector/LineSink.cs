using Milena.Connect.Api;

namespace Compatibility.Connector;

/// <summary>Appends the key and the value of each record to a file, as one line.</summary>
public sealed class LineSink : SinkConnector
{
    public override ConfigDefinition Config { get; } = [new("file", ConfigType.String, "The file to append to.") { IsRequired = true }];

    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(int max, CancellationToken cancellation) =>
        new([new Dictionary<string, string?>()]);

    public override SinkTask CreateTask() => new LineTask();

    private sealed class LineTask : SinkTask
    {
        private string _file = "";

        public override Task StartAsync(ISinkTaskContext context, ConfigValues config, CancellationToken cancellation)
        {
            _file = config.GetString("file");
            return Task.CompletedTask;
        }

        public override async ValueTask PutAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation) =>
            await File.AppendAllLinesAsync(_file, records.Select(record => $"{record.Key} {record.Value}"), cancellation);
    }
}
