using Milena.Schemas;
using Milena.Sql.Execution;
using Milena.Sql.Server.Entities;

namespace Milena.Sql.Integration.Tests.ServerApi.Entities;

/// <summary>A fake cluster that has metadata but no records, on which an engine runs its statements.</summary>
internal sealed class Memory : IStreamHost, ITopicView, IQueryView
{
    public Dictionary<string, int> Partitions { get; } = [];

    public Dictionary<string, QueryStatus> Statuses { get; } = [];

    public List<Plan> PushQueries { get; } = [];

    public Dictionary<string, (int Consumers, int Groups)> Readers { get; } = [];

    public ISchemaRegistry? Schemas { get; init; }

    IReadOnlyList<Plan> IQueryView.PushQueries => PushQueries;

    public int? PartitionsOf(string topic) => Partitions.TryGetValue(topic, out var partitions) ? partitions : null;

    public void CreateTopic(
        string topic, int partitions, int? replicas, IReadOnlyDictionary<string, string> settings) =>
        Partitions[topic] = partitions;

    public void DeleteTopic(string topic) => Partitions.Remove(topic);

    public void Start(Plan plan) =>
        Statuses[plan.Id] = new QueryStatus(
            new Dictionary<string, string> { ["one:8088"] = "RUNNING", ["two:8088"] = "RUNNING" },
            $"group-of-{plan.Id}",
            []);

    public void Stop(string query) => Statuses.Remove(query);

    public void Pause(string query) =>
        Statuses[query] = Statuses[query] with { ByNode = new Dictionary<string, string> { ["one:8088"] = "PAUSED" } };

    public void Resume(Plan plan) => Start(plan);

    public void Write(string topic, byte[]? key, byte[]? value, long timestampMs) => throw new NotSupportedException();

    public Task<IReadOnlyList<TopicView>> ListAsync(CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyList<TopicView>>(
            [.. Partitions.Keys.Order(StringComparer.Ordinal).Select(CreateTopicView)]);

    public Task<IReadOnlyDictionary<string, TopicView>> FindAsync(
        IReadOnlyCollection<string> topics, CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyDictionary<string, TopicView>>(
            topics.Where(Partitions.ContainsKey).ToDictionary(topic => topic, CreateTopicView));

    public Task<IReadOnlyDictionary<string, (int Consumers, int Groups)>> CountReadersAsync(
        CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyDictionary<string, (int Consumers, int Groups)>>(Readers);

    public Task<IReadOnlyList<TopicOffsets>> OffsetsOfAsync(string group, CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyList<TopicOffsets>>(
            [new TopicOffsets("widgets", [new PartitionOffsets(0, 0, 12, 10)])]);

    public QueryStatus? StatusOf(string query) => Statuses.GetValueOrDefault(query);

    public Task<ILookup<string, HostStatistic>> CountRecordsAsync(CancellationToken cancellation) =>
        Task.FromResult(Array.Empty<HostStatistic>().ToLookup(count => count.Name));

    public Task<IReadOnlyList<TaskMetadata>> TasksOfAsync(string query, CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyList<TaskMetadata>>([]);

    private TopicView CreateTopicView(string topic) => new(topic, [.. Enumerable.Repeat(1, Partitions[topic])]);
}
