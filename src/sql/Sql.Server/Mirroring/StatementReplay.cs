using System.Text.Json;
using Milena.Client;
using Milena.Model;
using Milena.Schemas;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Postgres;
using Milena.Sql.Server.Commands;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Mirroring;

/// <summary>One effect of a statement.</summary>
/// <param name="Name">
/// What it changes: a stream or table together with the query that made it, a type, or a query of INSERT INTO.
/// </param>
/// <param name="Topic">The topic of what it changes; null for a type.</param>
/// <param name="Uses">The other streams and tables that it needs.</param>
internal sealed record Effect(string Name, string? Topic, Change Change, IReadOnlyList<string> Uses);

/// <param name="Origin">Null unless a mirror has written the record.</param>
/// <param name="Command">Null if the statement has failed.</param>
/// <param name="Failure">Null if it has not.</param>
internal sealed record Replayed(
    ConsumedRecord<string, byte[]> Record,
    string? Origin,
    Command? Command,
    IReadOnlyList<Effect> Effects,
    string? Failure);

/// <summary>Follows a command topic as a node does, but creates no topic and runs no query.</summary>
/// <param name="isSource">
/// Whether the topic is a mirror's source. Its queries then get the ids that ksqlDB has saved with them.
/// </param>
internal sealed class StatementReplay(
    string topic,
    Guid topicId,
    ISchemaRegistry schemas,
    IReadOnlyDictionary<string, string> settings,
    FunctionCatalog functions,
    bool isSource)
    : IStreamHost
{
    private readonly TopicPartition _partition = new(topic, 0);
    private Engine? _engine;
    private long _nextOffset;

    public Guid TopicId => topicId;

    public ISchemaRegistry Schemas => schemas;

    public Catalog Catalog => Engine.Catalog;

    /// <summary>The origins of the records that mirrors have written.</summary>
    public HashSet<string> Origins { get; } = [];

    private Engine Engine => _engine ??= new Engine(this, settings, functions, PostgresViews.Instance);

    public static string NameOf(Plan query) => query.CreatesSink ? query.Sink.Name : $"query {query.Id}";

    /// <summary>Applies the records that are new.</summary>
    public async Task CatchUpAsync(MilenaClient client, Action<Replayed> replayed, CancellationToken cancellation)
    {
        await using var consumer = client.CreateConsumer<string, byte[]>(null, QueryOptions.Reading);
        var end = (await consumer.EndOffsetsAsync([_partition], cancellation))[_partition];
        if (_nextOffset >= end)
        {
            return;
        }

        _nextOffset = Math.Max(
            _nextOffset, (await consumer.BeginningOffsetsAsync([_partition], cancellation))[_partition]);
        consumer.Assign(new Dictionary<TopicPartition, long> { [_partition] = _nextOffset });
        while (_nextOffset < end)
        {
            foreach (var record in await consumer.PollAsync(cancellation))
            {
                var origin = CommandRecord.OriginOf(record);
                if (origin is null)
                {
                    replayed(ApplyRecord(record, origin: null));
                }
                else if (!Origins.Contains(origin))
                {
                    replayed(ApplyRecord(record, origin));
                    Origins.Add(origin);
                }

                _nextOffset = record.Offset + 1;
            }

            _nextOffset = consumer.Position(_partition) ?? _nextOffset;
        }
    }

    /// <summary>Every topic counts as existing: many of those that old statements name are deleted.</summary>
    public int? PartitionsOf(string topic) => 1;

    public void CreateTopic(
        string topic, int partitions, int? replicas, IReadOnlyDictionary<string, string> settings) =>
        throw new NotSupportedException();

    public void DeleteTopic(string topic) => throw new NotSupportedException();

    public void Write(string topic, byte[]? key, byte[]? value, long timestampMs) => throw new NotSupportedException();

    public void Start(Plan plan)
    {
    }

    public void Stop(string query)
    {
    }

    public void Pause(string query)
    {
    }

    public void Resume(Plan plan)
    {
    }

    private Replayed ApplyRecord(ConsumedRecord<string, byte[]> record, string? origin)
    {
        var before = Catalog;
        try
        {
            var (command, statement, change) = CommandRecord.Read(record, Engine);
            if (isSource && change is AddQuery { Id: null } add && FindKsqlQueryId(command) is { } id)
            {
                change = add with { Id = id };
            }

            var startedQuery = change is null ? null : Engine.Apply(change, record.Offset, statement.Text);
            return new Replayed(record, origin, command, [.. GetEffects(change, before, startedQuery)], null);
        }
        catch (Exception e) when (e is not LaterVersionException && !FailureClassifier.IsTransient(e))
        {
            return new Replayed(record, origin, null, [], e.Message);
        }
    }

    private static IEnumerable<Effect> GetEffects(Change? change, Catalog before, Plan? startedQuery) => change switch
    {
        AddSource add => [new(add.Source.Name, add.Source.Topic, add, [])],
        AlterColumns alter => [new(alter.Source.Name, alter.Source.Topic, alter, [])],
        RemoveSource remove => [new(remove.Name, before.Find(remove.Name).Topic, remove, [])],
        AddType add => [new($"type {add.Name}", null, add, [])],
        RemoveType remove => [new($"type {remove.Name}", null, remove, [])],
        AddQuery add => [CreateQueryEffect(add, startedQuery!)],
        EndQuery end => FindQueries(before, end.Id)
            .Select(query => new Effect(NameOf(query), query.Sink.Topic, new EndQuery(query.Id), [])),
        PauseOrResume { IsPaused: false } resume => FindQueries(before, resume.Id)
            .Select(query => new Effect(NameOf(query), query.Sink.Topic, resume with { Id = query.Id }, [])),
        _ => [],
    };

    private static Effect CreateQueryEffect(AddQuery add, Plan query)
    {
        var usedNames = query.Sources.Append(add.Sink).Select(source => source.Name);
        return new Effect(NameOf(query), add.Sink.Topic, add with { Id = query.Id }, [.. usedNames]);
    }

    /// <param name="id">Null for all queries.</param>
    private static IEnumerable<Plan> FindQueries(Catalog catalog, string? id) =>
        catalog.Queries.Where(query => id is null || query.Id == id);

    /// <summary>
    /// ksqlDB derives a query's id from the previous statement, so the record's offset does not give it.
    /// </summary>
    private static string? FindKsqlQueryId(Command command)
    {
        if (command.Plan is not { ValueKind: JsonValueKind.Object } plan)
        {
            return null;
        }

        if (!plan.TryGetProperty("queryPlan", out var query) || query.ValueKind != JsonValueKind.Object)
        {
            return null;
        }

        var hasId = query.TryGetProperty("queryId", out var id) && id.ValueKind == JsonValueKind.String;
        return hasId ? id.GetString() : null;
    }
}
