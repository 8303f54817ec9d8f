using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Milena.Bench;

/// <summary>An admin connection to the broker under test. Creates and deletes the benchmark's topics.</summary>
internal sealed class Broker : IDisposable
{
    public const string TopicPrefix = "bench-";

    private readonly IAdminClient _admin;
    private readonly BenchOptions _options;

    private Broker(IAdminClient admin, BenchOptions options)
    {
        _admin = admin;
        _options = options;
    }

    /// <exception cref="BenchException">No broker responds, or the client rejects a setting.</exception>
    public static async Task<Broker> ConnectAsync(BenchOptions options)
    {
        var lastError = "";
        var admin = ClientSettings.Build(
            () => new AdminClientBuilder(ClientSettings.ApplyCommonSettings(new AdminClientConfig(), options))
                .SetLogHandler((_, _) => { })
                .SetErrorHandler(
                    (_, error) => lastError = error.Code == ErrorCode.Local_AllBrokersDown ? lastError : error.Reason)
                .Build());
        try
        {
            await admin.DescribeClusterAsync(new DescribeClusterOptions { RequestTimeout = options.Timeout });
            return new Broker(admin, options);
        }
        catch (KafkaException error)
        {
            admin.Dispose();
            var reason = lastError.Length > 0 ? lastError : error.Error.Reason;
            throw new BenchException(
                $"No broker responds at {options.Bootstrap} within {options.Timeout.TotalSeconds:0.#} s: {OneLine(reason)}",
                BenchException.Unusable);
        }
    }

    /// <summary>Runs <paramref name="use"/> with a new, uniquely named topic, and always deletes the topic.</summary>
    /// <param name="settings">The topic configs, or null for the broker's defaults.</param>
    public async Task WithTopicAsync(
        int partitions, Func<string, Task> use, Dictionary<string, string>? settings = null)
    {
        var topic = $"{TopicPrefix}{Guid.NewGuid():N}";
        await CreateAsync(topic, partitions, settings);
        try
        {
            await use(topic);
        }
        finally
        {
            await DeleteAsync(topic);
        }
    }

    /// <summary>Changes one setting of a topic.</summary>
    public async Task AlterAsync(string topic, string name, string value)
    {
        var resource = new ConfigResource { Type = ResourceType.Topic, Name = topic };
        var entry = new ConfigEntry { Name = name, Value = value, IncrementalOperation = AlterConfigOpType.Set };
        await _admin.IncrementalAlterConfigsAsync(
            new Dictionary<ConfigResource, List<ConfigEntry>> { [resource] = [entry] });
    }

    /// <summary>Deletes an empty group. A failure is only printed.</summary>
    public async Task DeleteGroupAsync(string group)
    {
        try
        {
            await _admin.DeleteGroupsAsync([group], new DeleteGroupsOptions { RequestTimeout = _options.Timeout });
        }
        catch (KafkaException error)
        {
            await Console.Error.WriteLineAsync(
                $"bench: The group {group} is left behind: {OneLine(error.Error.Reason)}");
        }
    }

    public void Dispose() => _admin.Dispose();

    public static string OneLine(string text) =>
        string.Join(
            ' ', text.Split(['\n', '\r'], StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries));

    public async Task CreateAsync(string topic, int partitions, Dictionary<string, string>? settings)
    {
        var specification = new TopicSpecification
        {
            Name = topic,
            NumPartitions = partitions,
            ReplicationFactor = _options.Replication,
            Configs = settings
        };
        try
        {
            var timeouts = new CreateTopicsOptions
            {
                RequestTimeout = _options.Timeout,
                OperationTimeout = _options.Timeout,
            };
            await _admin.CreateTopicsAsync([specification], timeouts);
        }
        catch (KafkaException error)
        {
            throw new BenchException(
                $"The topic {topic} could not be created: {DescribeError(error)}", BenchException.Failed);
        }
    }

    // A failure is only printed: an exception would hide why the run failed.
    private async Task DeleteAsync(string topic)
    {
        try
        {
            var timeouts = new DeleteTopicsOptions
            {
                RequestTimeout = _options.Timeout,
                OperationTimeout = _options.Timeout,
            };
            await _admin.DeleteTopicsAsync([topic], timeouts);
        }
        catch (KafkaException error)
        {
            await Console.Error.WriteLineAsync($"bench: The topic {topic} is left behind: {DescribeError(error)}");
        }
    }

    private static string DescribeError(KafkaException error) =>
        OneLine(error is CreateTopicsException { Results: [var result, ..] }
            ? result.Error.Reason
            : error.Error.Reason);
}
