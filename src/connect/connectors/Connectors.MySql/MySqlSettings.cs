using System.Security.Cryptography;

namespace Milena.Connectors.MySql;

/// <summary>The settings that only MySQL and MariaDB have.</summary>
/// <param name="connector">The connector's name in records: mysql or mariadb.</param>
internal sealed class MySqlSettings(ConfigValues config, string connector)
    : ChangeSettings(config, MySqlConfig.DatabaseInclude, MySqlConfig.DatabaseExclude)
{
    public string Connector { get; } = connector;

    public Schema SourceSchema { get; } = Origin.CreateSchema(connector);

    public uint ServerId { get; } = ReadOrGenerateServerId(config);

    public bool LocksForSnapshot { get; } = ReadLowerCase(config, MySqlConfig.Locking) != "none";

    public int LockTimeoutSeconds { get; } = (int)Math.Ceiling(config.GetMs(MySqlConfig.LockTimeout).TotalSeconds);

    public bool HasPreciseUnsigned { get; } = ReadLowerCase(config, MySqlConfig.Unsigned) == "precise";

    public override bool SyncsTables { get; } = config.GetBoolean(TableSync.Setting);

    public bool IsCaptured(TableName table) =>
        table.Database is not ("mysql" or "sys" or "information_schema" or "performance_schema")
        && IsTableIncluded(table.Database, table.Name);

    private static uint ReadOrGenerateServerId(ConfigValues config)
    {
        if (config.Find(MySqlConfig.ServerId) is not null)
        {
            return (uint)config.GetLong(MySqlConfig.ServerId);
        }

        return (uint)RandomNumberGenerator.GetInt32(1 << 20, int.MaxValue);
    }
}
