using Milena.Model;

namespace Milena.Streams;

/// <summary>Selects the partitions to query, and how up to date their state must be.</summary>
public sealed record QueryScope
{
    /// <summary>The partitions to ask; null for all that this instance has.</summary>
    public IReadOnlyCollection<int>? Partitions { get; init; }

    /// <summary>
    /// The input offsets that the state must include (<c>PositionBound</c>). Typically the offset of a record that was
    /// just sent, or the <see cref="QueryResult{T}.Position"/> of an earlier result.
    /// </summary>
    public IReadOnlyDictionary<TopicPartition, long> Bound { get; init; } = new Dictionary<TopicPartition, long>();

    /// <summary>
    /// Whether to query standby copies too. Their position is unknown, so they never satisfy a <see cref="Bound"/>.
    /// </summary>
    public bool WithCopies { get; init; }
}

/// <summary>The outcome of a query in one partition.</summary>
public enum PartitionOutcome
{
    /// <summary>The partition has responded.</summary>
    Answered,

    /// <summary>This instance does not have the partition. <see cref="StoreHosts"/> tells which one has.</summary>
    NotHere,

    /// <summary>The partition's state is being restored. Ask again later.</summary>
    Restoring,

    /// <summary>
    /// The state does not include the records of <see cref="QueryScope.Bound"/> yet. Ask again later.
    /// </summary>
    NotUpToBound,
}

/// <summary>The result of a query in one partition.</summary>
/// <param name="Outcome">Whether there is a value.</param>
/// <param name="Value">
/// What the query has returned; the type's default unless it is <see cref="PartitionOutcome.Answered"/>.
/// </param>
/// <param name="Position">
/// For each input partition, an offset up to which the state includes all records. It may include later ones.
/// </param>
public sealed record PartitionResult<T>(
    PartitionOutcome Outcome, T? Value, IReadOnlyDictionary<TopicPartition, long> Position);

/// <summary>The results of a query.</summary>
/// <param name="Partitions">By partition number.</param>
public sealed record QueryResult<T>(IReadOnlyDictionary<int, PartitionResult<T>> Partitions)
{
    /// <summary>
    /// The positions of all partitions that have responded. Pass them as the bound of a later query to ensure that it
    /// does not see older state.
    /// </summary>
    public IReadOnlyDictionary<TopicPartition, long> Position =>
        Partitions.Values.Where(partition => partition.Outcome == PartitionOutcome.Answered)
            .SelectMany(partition => partition.Position)
            .ToDictionary();
}

/// <summary>
/// Queries with a result for each partition, and with positions: version 2 of Kafka Streams' interactive queries.
/// </summary>
public static class PartitionQueries
{
    private static readonly Dictionary<TopicPartition, long> UnknownPosition = [];

    /// <summary>Runs a query on this instance's partitions of a store. It sends no request.</summary>
    /// <remarks>
    /// It waits until the threads are between two records, so a step of the topology must not wait for the result.
    /// </remarks>
    /// <typeparam name="TStore">
    /// <see cref="IReadOnlyKeyValueStore{TKey, TValue}"/>, <see cref="IReadOnlyVersions{TKey, TValue}"/>,
    /// <see cref="IReadOnlyWindowStore{TKey, TValue}"/> or <see cref="IReadOnlySessionStore{TKey, TValue}"/>.
    /// </typeparam>
    /// <typeparam name="T">What the query returns.</typeparam>
    /// <param name="store">The name of the table's store.</param>
    /// <param name="query">
    /// Called for each partition. It must materialize its result, for example with <c>ToList</c>, because the store
    /// may be closed afterwards.
    /// </param>
    /// <param name="scope">Null to query all active partitions of this instance, without a bound.</param>
    /// <exception cref="StreamsException">
    /// There is no such store, it has other types, or it is global and so has no partitions.
    /// </exception>
    /// <exception cref="StateNotReadyException">
    /// The application has ended, or does not know yet which partitions it has.
    /// </exception>
    /// <exception cref="ArgumentException">
    /// The bound names a topic that the store's tasks do not read, or the store's type can write.
    /// </exception>
    public static async Task<QueryResult<T>> QueryAsync<TStore, T>(
        this StreamsApplication application,
        string store,
        Func<TStore, T> query,
        QueryScope? scope = null,
        CancellationToken cancellation = default)
        where TStore : class, IStateStore
    {
        scope ??= new QueryScope();
        ValidateQuery(application, store, typeof(TStore), scope);
        var results = new Dictionary<int, PartitionResult<T>>();
        foreach (var thread in application.Threads.Where(
            thread => thread.Tasks.Any(running => IsRequested(running.Task))))
        {
            List<(RunningTask Running, Dictionary<TopicPartition, long>? Position)> tasks = [];
            void CapturePositions()
            {
                foreach (var running in thread.Tasks.Where(running => IsRequested(running.Task)))
                {
                    var position = running.IsRestored ? running.GetAppliedOffsets() : null;
                    tasks.Add((running, position));
                }
            }

            await thread.WhenBetweenRecordsAsync(CapturePositions, cancellation);
            foreach (var (running, position) in tasks)
            {
                AddResult(running.Task, position, () => thread.Tasks.Contains(running));
            }
        }

        if (scope.WithCopies)
        {
            foreach (var copy in application.GetStandbysWithStore(store).Where(IsRequested))
            {
                var isReady = application.HasCaughtUpCopy(copy.Id);
                var position = isReady ? UnknownPosition : null;
                AddResult(copy, position, () => !isReady || application.HasCaughtUpCopy(copy.Id));
            }
        }

        foreach (var partition in scope.Partitions ?? [])
        {
            results.TryAdd(partition, new(PartitionOutcome.NotHere, default, UnknownPosition));
        }

        return new QueryResult<T>(results);

        bool IsRequested(StreamTask task)
        {
            var isInScope = scope.Partitions is null || scope.Partitions.Contains(task.Id.Partition);
            return isInScope && task.Stores.ContainsKey(store);
        }

        void AddResult(StreamTask task, Dictionary<TopicPartition, long>? position, Func<bool> isStillHere)
        {
            var result = RunQuery(task, position);
            // A closed store appears empty, so discard the result if the task left during the query.
            results[task.Id.Partition] = isStillHere()
                ? result
                : new(PartitionOutcome.NotHere, default, UnknownPosition);
        }

        PartitionResult<T> RunQuery(StreamTask task, Dictionary<TopicPartition, long>? position)
        {
            if (position is null)
            {
                return new(PartitionOutcome.Restoring, default, UnknownPosition);
            }

            var isBehindBound = scope.Bound.Any(
                bound => bound.Key.Partition == task.Id.Partition
                    && position.GetValueOrDefault(bound.Key, -1) < bound.Value);
            if (isBehindBound)
            {
                return new(PartitionOutcome.NotUpToBound, default, position);
            }

            return new(PartitionOutcome.Answered, query(StoreQueries.CastStore<TStore>(task.Stores[store])), position);
        }
    }

    private static bool IsWritableStore(Type type)
    {
        if (!type.IsGenericType)
        {
            return false;
        }

        var definition = type.GetGenericTypeDefinition();
        return definition == typeof(IKeyValueStore<,>) || definition == typeof(IVersionedKeyValueStore<,>);
    }

    private static void ValidateQuery(StreamsApplication application, string store, Type type, QueryScope scope)
    {
        var setup = application.Setup;
        application.CheckStoreExists(store);
        if (IsWritableStore(type))
        {
            throw new ArgumentException(
                $"A query only reads. Ask the state store '{store}' as an IReadOnlyKeyValueStore or as IReadOnlyVersions.");
        }

        var subtopology = setup.Subtopologies
            .FirstOrDefault(subtopology => subtopology.Stores.Contains(store) && !setup.Topology.Stores[store].IsGlobal)
            ?? throw new StreamsException(
                $"The state store '{store}' is global or unused, so it has no partitions. Ask it with KeyValueStore.");
        var topics = scope.Bound.Keys.Select(partition => partition.Topic).ToList();
        if (topics.Except(setup.GetSourceTopics(subtopology, topics)).FirstOrDefault() is { } unreadTopic)
        {
            throw new ArgumentException(
                $"The bound names the topic {unreadTopic}, which the tasks of the state store '{store}' do not read. "
                    + "Behind a repartition topic, positions are those of that topic.", nameof(scope));
        }

        application.CheckStarted(store);
    }
}
