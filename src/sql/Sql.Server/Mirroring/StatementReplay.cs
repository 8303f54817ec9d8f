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

/// <summary>A statement's change to one object.</summary>
/// <param name="Name">
/// The changed object: a stream or table (which includes the query that created it), a type, or an INSERT INTO query.
/// </param>
/// <param name="Topic">The changed object's topic; null for a type.</param>
/// <param name="Uses">The streams and tables that the change depends on.</param>
internal sealed record Effect(string Name, string? Topic, Change Change, IReadOnlyList<string> Uses)
{
    /// <summary>The effect on each object. A transaction may change several, and is copied as a whole.</summary>
    public IEnumerable<Effect> Parts => Change is EditCatalog edit ? EditEffects.List(edit) : [this];
}

/// <summary>The result of replaying one record of a command topic.</summary>
/// <param name="Origin">Null unless a mirror has written the record.</param>
/// <param name="Command">Null if the statement has failed.</param>
/// <param name="Failure">The error message; null if the statement succeeded.</param>
internal sealed record Replayed(
    ConsumedRecord<string, byte[]> Record,
    string? Origin,
    Command? Command,
    IReadOnlyList<Effect> Effects,
    string? Failure);

/// <summary>
/// Replays a command topic into a catalog as a node does, but without creating topics or running queries.
/// </summary>
/// <param name="isSource">
/// Whether the topic belongs to the source cluster. If so, queries keep the IDs that ksqlDB stored in their plans.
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

    /// <summary>Applies the records written since the last call, and passes each result to the callback.</summary>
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

    /// <summary>
    /// Reports every topic as existing, because old statements often refer to topics that have since been deleted.
    /// </summary>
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
            return new Replayed(record, origin, command, [.. GetEffects(change, before, startedQuery)], Failure: null);
        }
        catch (Exception e) when (e is not LaterVersionException && !FailureClassifier.IsTransient(e))
        {
            return new Replayed(record, origin, Command: null, Effects: [], e.Message);
        }
    }

    private static IEnumerable<Effect> GetEffects(Change? change, Catalog before, Plan? startedQuery) => change switch
    {
        AddSource add => [new(add.Source.Name, add.Source.Topic, add, [])],
        AlterColumns alter => [new(alter.Source.Name, alter.Source.Topic, alter, [])],
        RemoveSource remove => [new(remove.Name, before.Find(remove.Name).Topic, remove, [])],
        AddType add => [new($"type {add.Name}", null, add, [])],
        RemoveType remove => [new($"type {remove.Name}", null, remove, [])],
        EditCatalog edit => [new(edit.Edits[^1].Name, null, edit, [])],
        AddQuery add => [CreateQueryEffect(add, startedQuery!)],
        EndQuery end => FindQueries(before, end.Id)
            .Select(query => new Effect(NameOf(query), query.Sink.Topic, new EndQuery(query.Id), [])),
        PauseOrResume pause => FindQueries(before, pause.Id)
            .Select(query => new Effect(NameOf(query), query.Sink.Topic, pause with { Id = query.Id }, [])),
        RecoverQuery step => before.Queries.Where(step.AppliesTo)
            .Select(query => new Effect(NameOf(query), query.Sink.Topic, step, [])),
        ChangeSetting or null => [],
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
    /// Reads the query ID from ksqlDB's plan. The ID cannot be computed from this record's offset, because ksqlDB
    /// derives it from the previous statement.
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
