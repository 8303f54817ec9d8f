using Milena.Connect.Modules;
using Milena.Data.Modules;
using Milena.Host.Modules;
using Milena.Operations.Modules;
using Milena.Operations.Modules.Consoles;
using Milena.Operations.Modules.Demo;
using Milena.Operations.Modules.Mirrors;
using Milena.Operations.Modules.Monitoring;
using Milena.Sql.Modules;
using Milena.Streams.Disk;

namespace Milena.Node;

/// <summary>What the program <c>milena</c> has above its broker.</summary>
public static class NodeModules
{
    /// <summary>Their services start in this order, and stop in reverse. SQL keeps all state in memory.</summary>
    public static IReadOnlyList<NodeModule> All { get; } = ListModules(new SqlModule());

    /// <summary>For the program alone, because a test's broker does not have RocksDB's assembly.</summary>
    internal static IReadOnlyList<NodeModule> ListWithDisk() => ListModules(new SqlModule { CreateDisk = CreateDisk });

    private static SqlDisk CreateDisk() => new(folder => RocksDisk.IsSupported ? new RocksDisk(folder) : null);

    private static IReadOnlyList<NodeModule> ListModules(SqlModule sql) =>
    [
        new SchemasModule(),
        new RegistryModule(),
        new RestModule(),
        new SchedulerModule(),
        new ConnectModule(
            "ClickHouse", "Elasticsearch", "Files", "Http", "Jdbc", "Mqtt", "MySql", "Postgres", "S3", "Salesforce",
            "SqlServer", "Syslog"),
        sql,
        new PostgresModule(),
        new MirrorsModule(),
        new MonitoringModule(),
        new ConsoleModule(),
        new DemoModule(),
        new CommandsModule(),
    ];
}
