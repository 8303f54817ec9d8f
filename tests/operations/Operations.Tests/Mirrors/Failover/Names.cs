using Milena.Connect.Modules;
using Milena.Data.Modules;
using Milena.Host.Modules;
using Milena.Sql.Modules;

namespace Milena.Operations.Tests.Mirrors.Failover;

/// <summary>
/// The names of topics, applications and producers in plans. In a cluster, each name has the test run's prefix.
/// </summary>
internal static class Names
{
    public const string Orders = "orders";
    public const string Stock = "stock";
    public const string Repartition = "by-key-repartition";

    public const string Group = "group";
    public const string StockGroup = "stock-group";
    public const string RepartitionGroup = "repartition-group";
    public const string Share = "share";
    public const string Copier = "copier";
    public const string Filter = "filter";
    public const string ExactFilter = "exact-filter";
    public const string Count = "count";
    public const string Sink = "sink";
    public const string FileSource = "file-source";
    public const string Schemas = "schemas";

    public const string Plain = "plain";

    public static readonly string[] IdempotentProducers = ["idempotent1", "idempotent2"];
    public static readonly string[] TransactionalProducers = ["transactional1", "transactional2"];
    public static readonly string[] Clients = [Group, StockGroup, RepartitionGroup, Share, Copier];

    /// <summary>The applications that run inside a node. They move at a cutover, and are never failed back.</summary>
    public static readonly string[] Services = [Filter, ExactFilter, Count, Sink, FileSource, Schemas];

    /// <summary>The service within which an application runs; null for a client.</summary>
    public static ServicePort? ServiceOf(string application) => application switch
    {
        Filter or ExactFilter or Count => SqlModule.Port,
        Sink or FileSource => ConnectModule.Port,
        Schemas => RegistryModule.Port,
        _ => null,
    };

    /// <summary>The topic that producers write for an application.</summary>
    public static string InputOf(string application) => application switch
    {
        StockGroup => Stock,
        RepartitionGroup => Repartition,
        _ => Orders,
    };

    /// <summary>The topic that an application writes; null for none.</summary>
    public static string? OutputOf(string application) =>
        application is Copier or Filter or ExactFilter or Count or FileSource ? $"{application}-out" : null;
}
