using Milena.Schemas;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Postgres;
using Milena.Sql.PullQueries;
using Milena.Streams;
using Milena.Streams.Testing;

namespace Milena.Sql.Testing;

internal sealed record TestRecord(
    string Topic,
    byte[]? Key,
    byte[]? Value,
    long TimestampMs,
    IReadOnlyList<KeyValuePair<string, byte[]?>> Headers,
    bool IsInput);

/// <summary>
/// An in-memory host for tests. Queries run synchronously and process each record completely before the next.
/// </summary>
internal sealed class TestHost : IStreamHost, ITopicReader, IDisposable
{
    private readonly Dictionary<string, int> _topics = [];
    private readonly List<TestRecord> _records = [];
    private readonly List<(Plan Plan, TopologyTestDriver Driver)> _queries = [];

    /// <summary>The records that wait for paused queries, by query id.</summary>
    private readonly Dictionary<string, List<TestRecord>> _backlogs = [];

    public TestSchemas Schemas { get; } = new();

    ISchemaRegistry? IStreamHost.Schemas => Schemas;

    /// <summary>
    /// All topics, including the internal topics that queries would create on a cluster. These have as many partitions
    /// as the query's sources.
    /// </summary>
    public IEnumerable<KeyValuePair<string, int>> Topics => _topics.Concat(ListInternalTopics());

    /// <summary>All records written to any topic, in order.</summary>
    public IReadOnlyList<TestRecord> Records => _records;

    /// <summary>An engine on this host, with both dialects.</summary>
    public Engine CreateEngine(
        IReadOnlyDictionary<string, string>? settings = null, FunctionCatalog? functions = null) =>
        new(this, settings ?? new Dictionary<string, string>(), functions, PostgresViews.Instance);

    public int? PartitionsOf(string topic) => _topics.TryGetValue(topic, out var partitions) ? partitions : null;

    public void CreateTopic(string topic, int partitions) => _topics[topic] = partitions;

    void IStreamHost.CreateTopic(
        string topic, int partitions, int? replicas, IReadOnlyDictionary<string, string> settings) =>
        CreateTopic(topic, partitions);

    public void DeleteTopic(string topic)
    {
        _topics.Remove(topic);
        Schemas.Delete($"{topic}-key");
        Schemas.Delete($"{topic}-value");
        _records.RemoveAll(record => record.Topic == topic);
    }

    public void Start(Plan plan)
    {
        if (plan.View is not null && _records.Exists(record => record.Topic == plan.Sink.Topic))
        {
            throw ViewCreation.CreateTopicNotEmptyError(plan.Sink);
        }

        var serviceId = plan.Settings["ksql.service.id"] ?? "default_";
        var applicationId = $"_confluent-ksql-{serviceId}query_{plan.Id}";
        var driver = new TopologyTestDriver(plan.Topology, DateTimeOffset.UnixEpoch, applicationId)
        {
            OnUnreadable = _ => ErrorResponse.Continue
        };
        _queries.Add((plan, driver));
        // A query may have results before its first record, such as a count of 0.
        ForwardResults(plan, driver);
        var topics = plan.Sources.Select(source => source.Topic).ToHashSet();
        foreach (var record in _records.Where(record => topics.Contains(record.Topic)).ToList())
        {
            ProcessRecord(plan, driver, record);
        }
    }

    public void Stop(string query)
    {
        foreach (var (plan, driver) in _queries.Where(entry => entry.Plan.Id == query).ToList())
        {
            driver.Dispose();
            _queries.Remove((plan, driver));
        }

        _backlogs.Remove(query);
    }

    public void Pause(string query) => _backlogs[query] = [];

    public void Resume(Plan plan)
    {
        _backlogs.Remove(plan.Id, out var waiting);
        var (_, driver) = _queries.Find(query => query.Plan.Id == plan.Id);
        waiting?.ForEach(record => ProcessRecord(plan, driver, record));
    }

    public void Write(string topic, byte[]? key, byte[]? value, long timestampMs) =>
        Write(new TestRecord(topic, key, value, timestampMs, [], IsInput: false));

    public void Write(TestRecord record)
    {
        _records.Add(record);
        var readers = _queries.Where(query => query.Plan.Sources.Any(source => source.Topic == record.Topic)).ToList();
        foreach (var (plan, driver) in readers)
        {
            if (_backlogs.TryGetValue(plan.Id, out var waiting))
            {
                waiting.Add(record);
            }
            else
            {
                ProcessRecord(plan, driver, record);
            }
        }
    }

    IAsyncEnumerable<StoredRecord> ITopicReader.ReadAsync(Source source, byte[]? key, CancellationToken cancellation)
    {
        var records = _records.Where(record => record.Topic == source.Topic)
            .Select(record => new StoredRecord(record.Key, record.Value, record.TimestampMs, record.Headers));
        if (!source.IsTable)
        {
            return records.ToAsyncEnumerable();
        }

        var table = new TableRecords(source);
        foreach (var record in records)
        {
            table.Add(record);
        }

        return (key is null ? table.All : table.Find(key)).ToAsyncEnumerable();
    }

    public void Dispose() => _queries.ForEach(query => query.Driver.Dispose());

    private IEnumerable<KeyValuePair<string, int>> ListInternalTopics()
    {
        foreach (var (plan, driver) in _queries)
        {
            var partitions = plan.Sources.Max(source => PartitionsOf(source.Topic)) ?? 1;
            foreach (var topic in driver.InternalTopics)
            {
                yield return KeyValuePair.Create(topic, partitions);
            }
        }
    }

    private void ProcessRecord(Plan plan, TopologyTestDriver driver, TestRecord record)
    {
        driver.Send(
            record.Topic,
            record.Key,
            record.Value,
            DateTimeOffset.FromUnixTimeMilliseconds(record.TimestampMs),
            record.Headers);
        ForwardResults(plan, driver);
    }

    private void ForwardResults(Plan plan, TopologyTestDriver driver)
    {
        foreach (var written in driver.ReadAll<byte[], byte[]>(plan.Sink.Topic))
        {
            var key = written.HasKey ? written.Key : null;
            var value = written.HasValue ? written.Value : null;
            var timestampMs = written.Timestamp.ToUnixTimeMilliseconds();
            Write(new TestRecord(plan.Sink.Topic, key, value, timestampMs, written.Headers, IsInput: false));
        }
    }
}
