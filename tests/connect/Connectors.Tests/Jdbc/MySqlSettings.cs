namespace Milena.Connectors.Tests.Jdbc;

/// <summary>
/// Gives MariaDB or MySQL another time zone and mode until it is disposed. Other databases stay as they are.
/// </summary>
internal sealed class MySqlSettings : IDisposable
{
    /// <summary>Oslo's time, with its changes of 2024 alone. A new server has no zones by name.</summary>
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
