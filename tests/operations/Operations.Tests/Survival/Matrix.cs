using Milena.Model;
using Milena.Operations.Tests.Survival.Workloads;

namespace Milena.Operations.Tests.Survival;

/// <summary>What each feature promises at each event. A cell that is not mentioned continues without repeats.</summary>
internal static class Matrix
{
    private const string Filter =
        "CREATE STREAM @_out WITH (KAFKA_TOPIC='#-out') AS SELECT customer, buyer, amount AS total FROM @_in;";

    private const string SumByKey = """
        CREATE TABLE @_out WITH (KAFKA_TOPIC='#-out') AS
        SELECT customer AS buyer, SUM(amount) AS total FROM @_in GROUP BY customer;
        """;

    private const string SumByColumn = """
        CREATE TABLE @_out WITH (KAFKA_TOPIC='#-out') AS SELECT buyer, SUM(amount) AS total FROM @_in GROUP BY buyer;
        """;

    private const string ViewOfView = """
        CREATE MATERIALIZED VIEW @_items WITH (kafka_topic='#-items') AS
        SELECT id, buyer, sum(amount)::bigint AS amount FROM @_in GROUP BY id, buyer;
        CREATE MATERIALIZED VIEW @_out WITH (kafka_topic='#-out') AS
        SELECT buyer, sum(amount)::bigint AS total FROM @_items GROUP BY buyer;
        """;

    private static readonly Remedy Rebuild = new("`RESUME … REBUILD`", @"RESUME \S+ REBUILD;");
    private static readonly Remedy KeepState =
        new("`RESUME … KEEP STATE`", @"RESUME \S+ KEEP STATE;", KeepsState: true);

    private static readonly Column[] Failovers = [Column.Failover, Column.FailbackAfterLoss];
    private static readonly Column[] Failbacks = [Column.Failback, Column.FailbackAfterLoss];
    private static readonly Column[] OfReaders = [Column.Pause, Column.Retention];
    private static readonly Column[] OfTopics = [.. OfReaders, Column.Recreation, Column.Partitions];

    public static IReadOnlyList<Row> Rows { get; } =
    [
        new(StatefulFeatures.ConsumerGroups, "group", "consumer group", ResultKind.Stored,
            (topic, sites) => new Copier(topic, sites))
        {
            RepeatsAfter = Hazards.Uncommitted,
        },
        new(StatefulFeatures.ConsumerGroups, "transactions", "consumer group with transactions", ResultKind.Stored,
            (topic, sites) => new Copier(topic, sites) { IsTransactional = true })
        {
            RepeatsAfter = Hazards.MirrorLag,
        },
        new(StatefulFeatures.ShareGroups, "share", "share group", ResultKind.External,
            (topic, sites) => new ShareWorker(topic, sites))
        {
            RepeatsAfter = Hazards.Uncommitted,
        },
        new(StatefulFeatures.Inbox, "inbox", "inbox", ResultKind.External,
            (topic, sites) => new Billing(topic, sites)),
        new(StatefulFeatures.Outbox, "outbox", "outbox, read by an inbox", ResultKind.External,
            (topic, sites) => new Billing(topic, sites) { HasOutbox = true })
        {
            Skips = [Column.Retention],
        },
        new(StatefulFeatures.KeyVersions, "versions", "key versions", ResultKind.Derived,
            (topic, sites) => new EventStore(topic, sites))
        {
            Skips = OfReaders,
            RefusesPartitions = true,
        },
        new(StatefulFeatures.PersistentActors, "actors", "persistent actors", ResultKind.Derived,
            (topic, sites) => new Accounts(topic, sites))
        {
            Skips = OfReaders,
            RefusesPartitions = true,
        },
        new(StatefulFeatures.PersistentActors, "projection", "projection of a journal", ResultKind.Derived,
            (topic, sites) => new Projection(topic, sites))
        {
            StopsAt = [Column.Restore, .. Failovers, Column.Recreation],
            Remedy = new("a new query from `NoOffset`", "Build the projection again from NoOffset"),
            Skips = [Column.Retention],
            RefusesPartitions = true,
        },
        new(StatefulFeatures.Streams, "streams", "Streams `GroupBy` aggregation, exactly once", ResultKind.Stored,
            (topic, sites) => new StreamsTotals(topic, sites))
        {
            MayStopAt = Failovers,
            Remedy = new(
                "`milena group delete` and `milena topic delete`, which rebuild its state",
                "(`milena group delete .*?`, )?`milena topic delete .*?`"),
        },
        new(StatefulFeatures.DelayedDelivery, "schedules", "delayed delivery", ResultKind.Stored,
            (topic, sites) => new Reminders(topic, sites))
        {
            RepeatsAfter = Hazards.MirrorLag,
            Skips = OfReaders,
            RefusesPartitions = true,
        },
        new(StatefulFeatures.Queries, "filter", "SQL query without state", ResultKind.Stored,
            (topic, sites) => new SqlJob(topic, sites, Filter))
        {
            RepeatsAfter = Hazards.Uncommitted,
        },
        new(StatefulFeatures.Queries, "sum", "SQL aggregation by key", ResultKind.Stored,
            (topic, sites) => new SqlJob(topic, sites, SumByKey))
        {
            RepeatsAfter = Hazards.Crash,
            StopsAt = [Column.Retention],
            Remedy = KeepState,
        },
        new(StatefulFeatures.Queries, "exact", "SQL aggregation by a column, exactly once", ResultKind.Stored,
            (topic, sites) => new SqlJob(topic, sites, SumByColumn) { IsExactlyOnce = true })
        {
            StopsAt = [Column.Retention],
            Remedy = KeepState,
        },
        new(StatefulFeatures.Views, "views", "materialized view of a view", ResultKind.Derived,
            (topic, sites) => new SqlJob(topic, sites, ViewOfView))
        {
            StopsAt = [Column.Retention],
            Remedy = Rebuild,
        },
        new(StatefulFeatures.SinkConnectors, "jdbc", "JDBC sink, exactly once", ResultKind.External,
            (topic, sites) => new TableSink(topic, sites)),
        new(StatefulFeatures.SinkConnectors, "objects", "object sink", ResultKind.External,
            (topic, sites) => new ObjectSink(topic, sites)),
        new(StatefulFeatures.SourceConnectors, "source", "source connector", ResultKind.Imported,
            (topic, sites) => new LineSource(topic, sites))
        {
            RepeatsAfter = Hazards.Uncommitted,
            Skips = [Column.Retention],
        },
        new(StatefulFeatures.PluginPackages, "plugin", "source connector with a hub package", ResultKind.Imported,
            (topic, sites) => new PluginSource(topic, sites))
        {
            RepeatsAfter = Hazards.Uncommitted,
            Skips = OfTopics,
        },
        new(StatefulFeatures.Schemas, "schemas", "schemas", ResultKind.Derived,
            (topic, sites) => new SchemaVersions(topic, sites))
        {
            Skips = OfTopics,
        },
        new(StatefulFeatures.EncryptionKeys, "encryption", "encryption keys", ResultKind.Derived,
            (topic, sites) => new EncryptedOrders(topic, sites))
        {
            Skips = OfTopics,
        },
        new(StatefulFeatures.Access, "access", "users, ACLs and quotas", ResultKind.Stored,
            (topic, sites) => new AccessGrants(topic, sites))
        {
            StopsAt = Failbacks,
            Remedy = new(
                "`milena user set`, `milena acl allow` and `milena quota set`, for the second site's changes",
                "'milena user set', 'milena acl allow' or 'milena quota set'"),
            Skips = OfTopics,
        },
        new(StatefulFeatures.Notes, "notes", "topic notes", ResultKind.Stored,
            (topic, sites) => new NotedOrders(topic, sites))
        {
            StopsAt = Failbacks,
            Remedy = new(
                "`milena config set`, for the second site's changes", @"milena config set topic \S+ milena.note='.*?'"),
            Skips = OfTopics,
        },
    ];
}
