using Microsoft.Extensions.Logging.Abstractions;
using Milena.Connect.Api;

namespace Milena.Connectors.S3;

/// <summary>Writes records into the objects of S3, or of a store that speaks its protocol.</summary>
[Plugin("io.confluent.connect.s3.S3SinkConnector")]
[Plugin("io.confluent.connect.s3.S3Connector")]
public sealed class S3SinkConnector : SinkConnector
{
    /// <summary>The timeout of the request to the store during validation.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private IReadOnlyDictionary<string, string?> _settings = new Dictionary<string, string?>();

    public override ConfigDefinition Config { get; } = SinkConfig.Definition();

    public override async ValueTask<IReadOnlyList<ConfigProblem>> FindProblemsAsync(ConfigValues config, CancellationToken cancellation)
    {
        var problems = ConfigCheck.FindProblems(config).ToList();
        if (problems.Count == 0)
        {
            using var store = new ObjectStore(config, NullLogger.Instance);
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            limit.CancelAfter(Patience);
            try
            {
                if (await store.Bucket.IsMissingAsync(limit.Token))
                {
                    problems.Add(new ConfigProblem(StoreConfig.Bucket, $"{store.Where} does not exist. Create it first."));
                }
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                // An unavailable store is no configuration error: the task waits for it.
            }
        }

        return problems;
    }

    public override Task StartAsync(IConnectorContext context, ConfigValues config, CancellationToken cancellation)
    {
        _settings = config.Settings;
        foreach (var (subject, sentence) in ConfigCheck.Describe(config))
        {
            context.Tell(subject, sentence);
        }

        return Task.CompletedTask;
    }

    public override ValueTask<IReadOnlyList<IReadOnlyDictionary<string, string?>>> DivideAsync(int max, CancellationToken cancellation) =>
        new([.. Enumerable.Repeat(_settings, max)]);

    public override SinkTask CreateTask() => new S3SinkTask(TimeProvider.System);
}
