namespace Milena.Connectors.Tests.Jdbc;

/// <summary>
/// Overrides the global time zone and SQL mode of MariaDB or MySQL until disposed. Has no effect on other databases.
/// </summary>
internal sealed class MySqlSettings : IDisposable
{
    /// <summary>
    /// A time zone with only Oslo's 2024 transitions. The constructor defines it, because a new server has no named
    /// zones.
    /// </summary>
    public const string Oslo = "Oslo";

    private readonly TestDatabase _database;

    public MySqlSettings(TestDatabase database, string zone, string mode = "")
    {
        _database = database;
        Run(
            "REPLACE INTO mysql.time_zone VALUES (1, 'N')", $"REPLACE INTO mysql.time_zone_name VALUES ('{Oslo}', 1)",
            "REPLACE INTO mysql.time_zone_transition_type VALUES (1, 0, 3600, 0, 'CET'), (1, 1, 7200, 1, 'CEST')",
            "REPLACE INTO mysql.time_zone_transition VALUES (1, 1711846800, 1), (1, 1729990800, 0)",
            $"SET GLOBAL time_zone = '{zone}', GLOBAL sql_mode = '{mode}'");
    }

    public void Dispose() => Run("SET GLOBAL time_zone = 'SYSTEM', GLOBAL sql_mode = ''");

    private void Run(params string[] statements)
    {
        if (_database.IsMySql)
        {
            _database.Run(statements);
        }
    }
}
