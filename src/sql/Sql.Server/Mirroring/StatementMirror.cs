using System.Text;
using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Model;
using Milena.Schemas;
using Milena.Security;
using Milena.Sql.Execution;
using Milena.Sql.Functions;
using Milena.Sql.Server.Commands;
using Milena.Sql.Server.Running;
using static Milena.Sql.Server.Mirroring.HandoverNotes;

namespace Milena.Sql.Server.Mirroring;

/// <summary>
/// Reports a statement that a mirror has not copied, or a query that it has not started, with the reason.
/// </summary>
/// <param name="NeedsUser">Whether a user must act to resolve the situation.</param>
public sealed record StatementNote(string Subject, string Text, bool NeedsUser = false);

/// <summary>A topic that a mirror copies.</summary>
/// <param name="IsWritable">Whether the topic has been cut over to this cluster.</param>
public sealed record MirroredSqlTopic(bool IsWritable)
{
    /// <summary>By partition, where the records that both clusters share end; null while the topic follows.</summary>
    public IReadOnlyList<long>? CommonEnds { get; init; }

    /// <summary>Whether its failback has begun, and cannot pass <see cref="CommonEnds"/> until a user acts.</summary>
    public bool IsFailbackBlocked { get; init; }

    /// <summary>The ids of the topic's queries that were paused at the source before a failover.</summary>
    public IReadOnlyList<string> IdleQueries { get; init; } = [];
}

/// <summary>Commits a paused query's offsets in this cluster. The mirror may hold some offsets back.</summary>
/// <param name="group">The query's group in this cluster.</param>
/// <param name="offsets">The query's offsets on the source cluster.</param>
/// <param name="output">The query's output topic.</param>
/// <returns>
/// Whether the query can resume from the committed offsets and, if offsets were held back, an explanation for the user.
/// </returns>
public delegate Task<(bool IsSet, string? Pending)> QueryOffsetWriter(
    string group, IReadOnlyDictionary<TopicPartition, long> offsets, string output, CancellationToken cancellation);

/// <summary>
/// Copies statements and their plans from another cluster's command topic to this cluster's. Queries are copied in the
/// paused state. Once a query's output topic is cut over, the query is resumed from the source cluster's offsets.
/// </summary>
/// <remarks>An instance is not thread-safe, but several instances may run concurrently.</remarks>
/// <param name="options">The options of this cluster's SQL servers.</param>
/// <param name="own">The client for this cluster.</param>
/// <param name="sourceServiceId">The <c>ksql.service.id</c> of the source's servers.</param>
public sealed class StatementMirror(
    MilenaClient source,
    MilenaClient own,
    ISchemaRegistry schemas,
    SqlOptions options,
    string sourceServiceId,
    QueryOffsetWriter writeOffsets)
{
    /// <summary>This stream is not copied, because each cluster creates its own.</summary>
    private const string ProcessingLog = "KSQL_PROCESSING_LOG";

    private const int MaxSubjectLength = 100;

    private readonly SqlOptions _sourceOptions = new() { ServiceId = sourceServiceId };
    private readonly Lazy<FunctionCatalog> _functions = new(() => UserFunctions.Load(options, NullLogger.Instance));

    /// <summary>The source statements that have not been copied to the local command topic yet.</summary>
    private readonly List<(string Origin, Replayed Statement, Effect Effect)> _pending = [];

    /// <summary>The errors of statements that cannot be applied on this cluster, by object name.</summary>
    private readonly Dictionary<string, string> _failures = [];
    private readonly Dictionary<string, DateTimeOffset> _creationTimesByQuery = [];

    /// <summary>
    /// The names of the objects (streams, tables, types, queries) that a mirror created on this cluster.
    /// </summary>
    private readonly HashSet<string> _mirroredNames = [];

    /// <summary>
    /// The names of the objects that were created, changed or started on this cluster. They are no longer mirrored.
    /// </summary>
    private readonly HashSet<string> _locallyOwnedNames = [];

    /// <summary>
    /// The source offsets of each paused query at the previous <see cref="CopyAsync"/> call, by query ID.
    /// </summary>
    private readonly Dictionary<string, IReadOnlyDictionary<TopicPartition, long>> _previousOffsets = [];
    private StatementReplay? _sourceReplay;
    private StatementReplay? _localReplay;

    /// <summary>The owner of the copied queries; null for none. The source's users need not exist here.</summary>
    public Requester? Owner { get; init; }

    /// <param name="topics">The mirror's topics, by name.</param>
    /// <exception cref="SqlException">One of the clusters has no command topic.</exception>
    /// <exception cref="ClientException">One of the clusters refuses, or does not respond.</exception>
    public async Task<IReadOnlyList<StatementNote>> CopyAsync(
        IReadOnlyDictionary<string, MirroredSqlTopic> topics, CancellationToken cancellation)
    {
        var (sourceReplay, localReplay) = await CatchUpAsync(cancellation);
        var notes = new List<StatementNote>();
        _pending.RemoveAll(entry => localReplay.Origins.Contains(entry.Origin));
        foreach (var (origin, statement, effect) in _pending)
        {
            var reasons = effect.Parts.Select(part => FindReasonNotToCopy(part, topics));
            if (reasons.OfType<string>().FirstOrDefault() is { } reason)
            {
                notes.Add(new(effect.Name, $"A statement of the source is not copied: {reason}."));
                continue;
            }

            var plan = CopyPlan(effect.Change, CommandRecord.FindPlan(statement.Record));
            await WriteCommandAsync(
                statement.Record.Key ?? "", statement.Command! with { Plan = null }, plan, origin, cancellation);
        }

        await localReplay.CatchUpAsync(own, TrackLocalStatement, cancellation);
        notes.AddRange(
            _failures.Select(
                failure => new StatementNote(
                    failure.Key, $"The statement cannot be carried out here. {failure.Value}", NeedsUser: true)));
        foreach (var query in localReplay.Catalog.Queries.Where(IsAwaitingHandover))
        {
            var original = sourceReplay.Catalog.Queries.FirstOrDefault(plan => plan.Id == query.Id);
            var isFromThisSource = original is not null || _creationTimesByQuery.ContainsKey(query.Id);
            if (!isFromThisSource)
            {
                continue;
            }

            var note = await HandOverQueryAsync(query, original, topics, cancellation);
            if (note is not null)
            {
                notes.Add(note);
            }
        }

        foreach (var query in localReplay.Catalog.Queries)
        {
            if (IsTakenOver(query) && topics.GetValueOrDefault(query.Sink.Topic) is { IsWritable: false })
            {
                notes.Add(CreateEarlyStartNote(query));
            }
        }

        return [.. notes.Distinct()];
    }

    /// <summary>The ids of the queries that still run at the source and write to one of these topics.</summary>
    /// <inheritdoc cref="CopyAsync" path="/exception"/>
    public async Task<IReadOnlyList<string>> FindWritersAsync(
        IReadOnlyCollection<string> topics, CancellationToken cancellation)
    {
        var running = new List<string>();
        var (sourceReplay, _) = await CatchUpAsync(cancellation);
        foreach (var query in sourceReplay.Catalog.Queries.Where(
            query => !query.IsPaused && topics.Contains(query.Sink.Topic)))
        {
            if (await QueryPosition.HasMembersAsync(source.Admin, _sourceOptions.GetKsqlGroup(query), cancellation)
                || await QueryPosition.HasMembersAsync(source.Admin, _sourceOptions.GroupOf(query), cancellation))
            {
                running.Add(query.Id);
            }
        }

        return running;
    }

    /// <summary>The ids of the source's paused queries at the last call, by the topic that they write.</summary>
    public ILookup<string, string> ListPausedQueries() => (_sourceReplay?.Catalog.Queries ?? [])
        .Where(query => query.IsPaused)
        .ToLookup(query => query.Sink.Topic, query => query.Id);

    /// <summary>Copies the state of the queries that write to the topics of a planned cutover.</summary>
    /// <remarks>Call it while those topics are read-only, so that no user can resume the queries meanwhile.</remarks>
    /// <exception cref="SqlException">A query's state is not ready yet.</exception>
    public async Task CopyStatesAsync(
        IReadOnlyCollection<string> outputs,
        IReadOnlyDictionary<string, MirroredSqlTopic> topics,
        CancellationToken cancellation)
    {
        var (sourceReplay, localReplay) = await CatchUpAsync(cancellation);
        var copies =
            from query in localReplay.Catalog.Queries
            where IsAwaitingHandover(query) && outputs.Contains(query.Sink.Topic) && FindObstacle(query, topics) is null
            where CopiedQueries.IsStateful(query) && !CopiedQueries.NeedsNewGroup(query)
            join original in sourceReplay.Catalog.Queries on query.Id equals original.Id
            where HasSamePlan(query, original)
            select new QueryStateCopy(source, own, query, _sourceOptions.GroupOf(original), options.GroupOf(query));
        foreach (var copy in copies)
        {
            try
            {
                await copy.RunAsync(topics, cancellation);
            }
            catch (ClientException e) when (e.Code == ErrorCode.TopicAuthorizationFailed)
            {
                // The cutover needs no state. The query has no offsets now, so the status asks for a RESUME.
                continue;
            }
        }
    }

    /// <summary>Finds a query that has read records which a blocked failback keeps from the source.</summary>
    /// <returns>A sentence for the user; null if <see cref="HandBackAsync"/> would not wait for such records.</returns>
    public async Task<string?> FindHandBackObstacleAsync(
        IReadOnlyCollection<string> outputs,
        IReadOnlyDictionary<string, MirroredSqlTopic> topics,
        CancellationToken cancellation)
    {
        foreach (var (query, _) in await ListMovedQueriesAsync(outputs, topics, cancellation))
        {
            var offsets = await own.Admin.ListGroupOffsetsAsync(options.GroupOf(query), cancellation);
            foreach (var (partition, offset) in offsets.Where(offset => query.Reads(offset.Key.Topic)))
            {
                var input = topics[partition.Topic];
                var commonEnd = input.CommonEnds?.ElementAtOrDefault(partition.Partition);
                if (input.IsFailbackBlocked && offset.Offset > commonEnd)
                {
                    return $"The query {query.Id} has read records of {partition.Topic} that do not flow back. "
                        + $"Let them flow first, or finish without {query.Sink.Topic}.";
                }
            }
        }

        return null;
    }

    /// <summary>
    /// Gives the source the offsets and state of the queries that have moved here, and makes them copies again.
    /// </summary>
    /// <param name="outputs">Topics that are read-only here, and whose records the source has.</param>
    /// <exception cref="SqlException">A query's state is not ready yet.</exception>
    public async Task HandBackAsync(
        IReadOnlyCollection<string> outputs,
        IReadOnlyDictionary<string, MirroredSqlTopic> topics,
        CancellationToken cancellation)
    {
        foreach (var (query, original) in await ListMovedQueriesAsync(outputs, topics, cancellation))
        {
            await new QueryStateCopy(own, source, query, options.GroupOf(query), _sourceOptions.GroupOf(original))
                .RunAsync(topics, cancellation);
            await SetPausedAsync(query, isPaused: true, cancellation);
        }
    }

    /// <summary>Resumes the copied queries after a forced cutover. It needs no source.</summary>
    /// <returns>A note for each query that was still paused.</returns>
    public async Task<IReadOnlyList<StatementNote>> ResumeAllAsync(
        IReadOnlyDictionary<string, MirroredSqlTopic> topics, CancellationToken cancellation)
    {
        var localReplay = await OpenLocalReplayAsync(cancellation);
        await localReplay.CatchUpAsync(own, TrackLocalStatement, cancellation);
        var notes = new List<StatementNote>();
        var copies = localReplay.Catalog.Queries.Where(IsAwaitingHandover)
            .Where(query => topics.GetValueOrDefault(query.Sink.Topic) is { IsWritable: true });
        foreach (var query in copies)
        {
            if (FindIdleNote(query, topics) is { } idle)
            {
                notes.Add(idle);
            }
            else if (FindObstacle(query, topics) is { } obstacle)
            {
                notes.Add(obstacle with { NeedsUser = true });
            }
            else if (CopiedQueries.NeedsNewGroup(query))
            {
                // Nothing tells whether its inputs still have all that it has counted.
                notes.Add(CreateMissingStateNote(query, isCutOver: true));
            }
            else
            {
                await SetPausedAsync(query, isPaused: false, cancellation);
                notes.Add(new(query.Id, "It is resumed. SHOW QUERIES says whether it is current."));
            }
        }

        return notes;
    }

    /// <remarks>An outdated state does not belong to the query's topology, and is rebuilt anyway.</remarks>
    private static bool HasSamePlan(Plan query, Plan original) =>
        query.Text == original.Text
        && query.AlwaysRepartitions == original.AlwaysRepartitions
        && (query.Outdated, original.Outdated) is (null, null);

    /// <param name="saved">The plan in the source's record; null if ksqlDB has written it.</param>
    private byte[] CopyPlan(Change change, byte[]? saved)
    {
        var owner = Owner?.ToString();
        if (change is AddQuery query && saved is not null)
        {
            return SavedPlan.CopyPaused(saved, query.Id!, owner);
        }

        var copy = change switch
        {
            AddQuery add => add with { IsPaused = true },
            RemoveSource remove => remove with { DeletesTopic = false, Topic = null },
            EditCatalog edit => EditEffects.KeepTopics(edit),
            _ => change,
        };
        return SavedPlan.Write(copy with { Owner = owner });
    }

    private async Task<List<(Plan Query, Plan Original)>> ListMovedQueriesAsync(
        IReadOnlyCollection<string> outputs,
        IReadOnlyDictionary<string, MirroredSqlTopic> topics,
        CancellationToken cancellation)
    {
        var (sourceReplay, localReplay) = await CatchUpAsync(cancellation);

        // A query without a saved start may be ksqlDB's, whose state has another format.
        var moved =
            from query in localReplay.Catalog.Queries
            where IsTakenOver(query) && !query.IsUnstartedCopy && outputs.Contains(query.Sink.Topic)
            join original in sourceReplay.Catalog.Queries on query.Id equals original.Id
            where original.Begins is not null && HasSamePlan(query, original) && FindObstacle(query, topics) is null
            select (query, original);
        return [.. moved];
    }

    private bool IsTakenOver(Plan query)
    {
        var name = StatementReplay.NameOf(query);
        return _mirroredNames.Contains(name) && _locallyOwnedNames.Contains(name);
    }

    private bool IsAwaitingHandover(Plan query)
    {
        var name = StatementReplay.NameOf(query);
        return query.IsPaused && _mirroredNames.Contains(name) && !_locallyOwnedNames.Contains(name);
    }

    private async Task<(StatementReplay Source, StatementReplay Local)> CatchUpAsync(CancellationToken cancellation)
    {
        var sourceTopic = await StateTopics.FindAsync(source.Admin, _sourceOptions.CommandTopic, cancellation)
            ?? throw new SqlException(
                $"The source has no topic {_sourceOptions.CommandTopic}. Is '{sourceServiceId}' the ksql.service.id of its servers?");
        if (_sourceReplay?.TopicId != sourceTopic.Id)
        {
            _localReplay = null;
        }

        var localReplay = await OpenLocalReplayAsync(cancellation);
        _sourceReplay ??= new(
            _sourceOptions.CommandTopic,
            sourceTopic.Id,
            schemas,
            _sourceOptions.Settings,
            _functions.Value,
            isSource: true);
        await _sourceReplay.CatchUpAsync(source, TrackSourceStatement, cancellation);
        await localReplay.CatchUpAsync(own, TrackLocalStatement, cancellation);
        return (_sourceReplay, localReplay);
    }

    /// <summary>Restarts both replays on the first call, and after either command topic was recreated.</summary>
    private async Task<StatementReplay> OpenLocalReplayAsync(CancellationToken cancellation)
    {
        var localTopic = await StateTopics.FindAsync(own.Admin, options.CommandTopic, cancellation)
            ?? throw new SqlException(
                $"This cluster has no topic {options.CommandTopic}: none of its nodes serves SQL.");
        if (_localReplay?.TopicId != localTopic.Id)
        {
            _pending.Clear();
            _failures.Clear();
            _mirroredNames.Clear();
            _locallyOwnedNames.Clear();
            _sourceReplay = null;
            _localReplay = new(
                options.CommandTopic, localTopic.Id, schemas, options.Settings, _functions.Value, isSource: false);
        }

        return _localReplay;
    }

    private void TrackSourceStatement(Replayed statement)
    {
        UpdateFailures(statement);
        // PAUSE and RESUME are not copied: a query is paused at the source in order to move it, and this cluster
        // decides when it runs here.
        var effects = statement.Effects.Where(
            effect => effect.Change is not PauseOrResume && effect.Name != ProcessingLog);
        foreach (var (index, effect) in effects.Index())
        {
            var origin = $"{sourceServiceId}:{_sourceReplay!.TopicId}:{statement.Record.Offset}:{index}";
            _pending.Add((origin, statement, effect));
            if (effect.Change is AddQuery add)
            {
                _creationTimesByQuery.TryAdd(add.Id!, statement.Record.Timestamp);
            }
        }
    }

    private void TrackLocalStatement(Replayed statement)
    {
        var isMirrored = statement.Origin is not null;
        if (isMirrored)
        {
            UpdateFailures(statement);
        }

        foreach (var effect in statement.Effects.SelectMany(effect => effect.Parts))
        {
            var isDrop = effect.Change is RemoveSource or RemoveType;
            if (effect.Change is PauseOrResume { IsPaused: true })
            {
                // A mirror pauses a query only as it hands it back. A user's PAUSE changes no owner.
                if (isMirrored)
                {
                    _locallyOwnedNames.Remove(effect.Name);
                }
            }
            else if (isMirrored && isDrop)
            {
                _mirroredNames.Remove(effect.Name);
            }
            else if (isMirrored && effect.Change is not PauseOrResume)
            {
                _mirroredNames.Add(effect.Name);
            }
            else if (isDrop && !_mirroredNames.Contains(effect.Name))
            {
                _locallyOwnedNames.Remove(effect.Name);
            }
            else
            {
                _locallyOwnedNames.Add(effect.Name);
            }
        }
    }

    /// <summary>
    /// Records a statement's failure until a later statement on the same object succeeds or drops the object. The
    /// object's name is taken from the record key, such as <c>stream/`A`/create</c>.
    /// </summary>
    private void UpdateFailures(Replayed statement)
    {
        var parts = (statement.Record.Key ?? "").Trim('"').Split('/');
        var name = parts is [_, var entity, ..] ? entity.Trim('`') : $"statement {statement.Record.Offset}";
        name = name[..Math.Min(name.Length, MaxSubjectLength)];
        if (statement.Failure is null || parts is [.., "drop"])
        {
            _failures.Remove(name);
        }
        else if (parts is not ["terminate" or "pause" or "resume", ..])
        {
            _failures[name] = statement.Failure;
        }
    }

    private string? FindReasonNotToCopy(Effect effect, IReadOnlyDictionary<string, MirroredSqlTopic> topics)
    {
        if (_locallyOwnedNames.Contains(effect.Name))
        {
            return "this cluster has made, changed or started what it is about";
        }

        if (effect.Uses.FirstOrDefault(name => _locallyOwnedNames.Contains(name) && !_mirroredNames.Contains(name))
            is { } localName)
        {
            return $"this cluster has its own {localName}";
        }

        if (_mirroredNames.Contains(effect.Name)
            && topics.GetValueOrDefault(effect.Topic ?? "") is { IsWritable: true })
        {
            return $"{effect.Topic} is cut over";
        }

        return null;
    }

    /// <summary>Copies the offsets of a paused query, and resumes it if they are final.</summary>
    /// <param name="original">The same query on the source cluster; null if it no longer exists there.</param>
    /// <returns>A note that explains why the query stays paused; null if it was resumed.</returns>
    private async Task<StatementNote?> HandOverQueryAsync(
        Plan query,
        Plan? original,
        IReadOnlyDictionary<string, MirroredSqlTopic> topics,
        CancellationToken cancellation)
    {
        var id = query.Id;
        var resume = FormatResume(query);
        if ((FindObstacle(query, topics) ?? FindIdleNote(query, topics)) is { } obstacle)
        {
            return obstacle;
        }

        var isCutOver = topics[query.Sink.Topic].IsWritable;
        if (CopiedQueries.IsStateful(query))
        {
            return await HandOverStatefulQueryAsync(query, isCutOver, cancellation);
        }

        if (original is null)
        {
            return new(
                id,
                $"The source has ended the query, and its last offsets with it. {resume} continues at those that were copied.",
                NeedsUser: true);
        }

        // Check for members first. The offsets are final only if the group was already empty when they were read.
        var group = _sourceOptions.GetKsqlGroup(original);
        var hasMembers = await QueryPosition.HasMembersAsync(source.Admin, group, cancellation);
        var position =
            await QueryPosition.ReadAsync(source.Admin, group, original, _creationTimesByQuery[id], cancellation);
        var (isSet, pending) = await writeOffsets(
            options.GroupOf(query), position.Offsets, query.Sink.Topic, cancellation);
        // A query paused in ksqlDB stays in its group and commits once more. Treat its offsets as final once they are
        // the same on two consecutive calls.
        var isPausedAndStable = original.IsPaused
            && _previousOffsets.TryGetValue(id, out var previousOffsets)
            && previousOffsets.ToHashSet().SetEquals(position.Offsets);
        var areOffsetsFinal = !hasMembers || isPausedAndStable;
        _previousOffsets.Remove(id);
        if (original.IsPaused)
        {
            _previousOffsets[id] = position.Offsets;
        }

        if (!isCutOver || !areOffsetsFinal || !isSet)
        {
            var runsAtSource = hasMembers && !original.IsPaused;
            var text = DescribePendingHandover(query.Sink.Topic, runsAtSource, isCutOver);
            return new(id, $"{text} {pending}".TrimEnd(), NeedsUser: isCutOver && runsAtSource);
        }

        if (!position.IsKnown)
        {
            return new(
                id,
                $"The source has no offsets of the group {group}. {resume} processes all records since the query was made.",
                NeedsUser: true);
        }

        await SetPausedAsync(query, isPaused: false, cancellation);
        return null;
    }

    /// <summary>Resumes a query whose state the cutover has copied.</summary>
    private async Task<StatementNote?> HandOverStatefulQueryAsync(
        Plan query, bool isCutOver, CancellationToken cancellation)
    {
        if (CopiedQueries.NeedsNewGroup(query))
        {
            return CreateMissingStateNote(query, isCutOver);
        }

        if (!isCutOver)
        {
            return new(
                query.Id,
                $"The query has state. To move both, pause it at the source, and cut over {query.Sink.Topic}. That "
                    + "needs Read and DescribeConfigs on its internal topics there. A failover rebuilds the state.");
        }

        if ((await own.Admin.ListGroupOffsetsAsync(options.GroupOf(query), cancellation)).Count == 0)
        {
            return CreateMissingStateNote(query, isCutOver);
        }

        await SetPausedAsync(query, isPaused: false, cancellation);
        return null;
    }

    private Task SetPausedAsync(Plan query, bool isPaused, CancellationToken cancellation)
    {
        // Each origin takes effect once, so it counts the failbacks that the query has had.
        var failbacks = _localReplay!.Origins.Count(
            origin => origin.StartsWith($"pause:{query.Group}:", StringComparison.Ordinal));
        var verb = isPaused ? "pause" : "resume";
        var text = isPaused ? FormatPause(query) : FormatResume(query);

        // A query that has run keeps its owner, who may be a user that has taken it over.
        var owner = query.Owner is null || query.IsUnstartedCopy ? Owner?.ToString() : null;
        return WriteCommandAsync(
            $"{verb}/{query.Id}/execute",
            Command.Of(text, new Dictionary<string, string>(), options.Settings),
            SavedPlan.Write(new PauseOrResume(query.Id, isPaused) { Owner = owner }),
            $"{verb}:{query.Group}:{failbacks}",
            cancellation);
    }

    private async Task WriteCommandAsync(
        string key, Command command, byte[] plan, string origin, CancellationToken cancellation) =>
        await own.SendAsync(
            options.CommandTopic,
            key,
            JsonSerializer.SerializeToUtf8Bytes(command, CommandJson.Default.Command),
            headers:
            [
                new(SavedPlan.Header, plan),
                new(CommandRecord.OriginHeader, Encoding.UTF8.GetBytes(origin)),
            ],
            partition: 0,
            cancellation: cancellation);
}
