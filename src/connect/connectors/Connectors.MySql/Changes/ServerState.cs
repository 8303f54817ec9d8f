using System.Globalization;

namespace Milena.Connectors.MySql;

/// <summary>Whether the server is MySQL or MariaDB, and how it writes its binary log.</summary>
internal sealed class ServerState
{
    private static readonly (string, string)[] RequiredVariables =
        [("log_bin", "ON"), ("binlog_format", "ROW"), ("binlog_row_image", "FULL"), ("binlog_row_value_options", "")];

    private readonly Dictionary<string, string> _variables;
    private readonly Version _version;

    private ServerState(Dictionary<string, string> variables)
    {
        _variables = variables;
        _version = Version.Parse(variables["version"].Split('-')[0]);
    }

    public bool IsMariaDb => _variables["version"].Contains("MariaDB", StringComparison.OrdinalIgnoreCase);

    public bool HasLog => HasVariable("log_bin", "ON");

    public bool HasGtids => IsMariaDb || HasVariable("gtid_mode", "ON");

    public bool LogsColumns => HasVariable("binlog_row_metadata", "FULL");

    /// <summary>
    /// Whether foreign key cascades appear in the binlog. MySQL logs them since 9.6, unless InnoDB handles foreign keys
    /// natively.
    /// </summary>
    public bool LogsCascades => HasVariable("innodb_native_foreign_keys", "OFF");

    /// <summary>
    /// The server's unique id. Offsets include it because a binlog file position is valid on one server only.
    /// </summary>
    public string Identity => _variables.GetValueOrDefault("server_uuid") ?? _variables["server_id"];

    public static async Task<ServerState> ReadAsync(Session session, CancellationToken cancellation)
    {
        var rows = await session.QueryAsync(
            "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('version', 'log_bin', 'binlog_format', 'binlog_row_image', 'binlog_row_metadata', "
            + "'binlog_row_value_options', 'gtid_mode', 'server_id', 'server_uuid', 'log_slave_updates', 'log_replica_updates', "
            + "'lower_case_table_names', 'innodb_native_foreign_keys')",
            cancellation);
        return new ServerState(rows.ToDictionary(row => row[0]!, row => row[1] ?? ""));
    }

    /// <exception cref="ConnectException">The log would lack changes of these tables.</exception>
    public async Task CheckAsync(Session session, IEnumerable<TableName> tables, CancellationToken cancellation)
    {
        foreach (var (name, needed) in RequiredVariables)
        {
            if (_variables.GetValueOrDefault(name, needed) != needed)
            {
                throw new ConnectException(
                    $"The server has {name}={_variables[name]}. Reading its changes needs {name}='{needed}'.");
            }
        }

        if (!HasVariable("log_slave_updates", "ON")
            && !HasVariable("log_replica_updates", "ON")
            && await IsReplicaAsync(session, cancellation))
        {
            throw new ConnectException(
                "The server is a replica that does not log the changes of its primary. It needs log_slave_updates=ON.");
        }

        var status = await QueryBinlogStatusAsync(session, cancellation);
        var included = status[2]?.Split(',', StringSplitOptions.RemoveEmptyEntries) ?? [];
        var ignored = status[3]?.Split(',') ?? [];
        foreach (var database in tables.Select(table => table.Database))
        {
            var isLogged = included.Length > 0 ? included.Contains(database) : !ignored.Contains(database);
            if (!isLogged)
            {
                throw new ConnectException(
                    $"The server does not log the database {database}, because of binlog_do_db or binlog_ignore_db.");
            }
        }
    }

    /// <summary>
    /// Converts a table name from a statement to the form used in row events. On a case-insensitive server, the two may
    /// differ in case.
    /// </summary>
    public TableName NormalizeName(TableName written)
    {
        if (!HasVariable("lower_case_table_names", "1"))
        {
            return written;
        }

        return new TableName(written.Database.ToLowerInvariant(), written.Name.ToLowerInvariant());
    }

    /// <summary>The end of the log.</summary>
    public async Task<Position> FindEndAsync(Session session, CancellationToken cancellation)
    {
        var status = await QueryBinlogStatusAsync(session, cancellation);
        var gtids = !IsMariaDb && HasGtids ? GtidSet.Parse(status[4] ?? "", isMariaDb: false).ToString() : null;
        return new Position(ParseBinlogPosition(status[0], status[1]), gtids, Identity);
    }

    /// <summary>Returns the MariaDB binlog position that corresponds to the session's consistent snapshot.</summary>
    public async Task<Position> FindSnapshotAsync(Session session, CancellationToken cancellation)
    {
        var status = (await session.QueryAsync("SHOW STATUS LIKE 'binlog_snapshot_%'", cancellation))
            .ToDictionary(row => row[0]!, row => row[1], StringComparer.OrdinalIgnoreCase);
        return new Position(
            ParseBinlogPosition(status["binlog_snapshot_file"], status["binlog_snapshot_position"]), null, Identity);
    }

    /// <summary>
    /// Adds the GTIDs to a file position. Only MariaDB supports this; the server scans the file up to the position.
    /// </summary>
    public async Task<Position> WithGtidsAsync(Session session, Position position, CancellationToken cancellation)
    {
        if (!IsMariaDb || position.Gtids is not null)
        {
            return position;
        }

        var query = $"SELECT BINLOG_GTID_POS({Session.FormatLiteral(position.Point.File)}, {position.Point.Position})";
        return position with { Gtids = await QueryScalarAsync(session, query, cancellation) };
    }

    /// <summary>The transactions before the oldest file of the log.</summary>
    public async Task<string> FindPurgedGtidsAsync(Session session, CancellationToken cancellation)
    {
        var query = "SELECT @@global.gtid_purged";
        if (IsMariaDb)
        {
            var oldestFile = await QueryScalarAsync(session, "SHOW BINARY LOGS", cancellation);
            // The first event of a binlog file is at position 4.
            query = $"SELECT BINLOG_GTID_POS({Session.FormatLiteral(oldestFile!)}, 4)";
        }

        var purged = await QueryScalarAsync(session, query, cancellation) ?? "";
        return GtidSet.Parse(purged, IsMariaDb).ToString()!;
    }

    /// <returns>
    /// The reason why this server's binlog cannot be resumed from the position, or null if none is found.
    /// </returns>
    public async Task<string?> FindGapAsync(Session session, Position position, CancellationToken cancellation)
    {
        if (position.Gtids is null)
        {
            if (position.LogOf is { } other && other != Identity)
            {
                return $"the offset is a place in the log of the server {other}, and this is {Identity}. Only GTIDs are valid on another server";
            }

            return null;
        }

        var query = IsMariaDb ? "SELECT @@gtid_binlog_pos" : "SELECT @@global.gtid_executed";
        var executed = await QueryScalarAsync(session, query, cancellation) ?? "";
        if (GtidSet.Parse(executed, IsMariaDb).Covers(GtidSet.Parse(position.Gtids, IsMariaDb)))
        {
            return null;
        }

        return $"the server lacks transactions that were read already: it has {executed}, and the offset has {position.Gtids}";
    }

    private static async Task<string?> QueryScalarAsync(Session session, string query, CancellationToken cancellation)
    {
        var rows = await session.QueryAsync(query, cancellation);
        return rows[0][0];
    }

    private static BinlogPosition ParseBinlogPosition(string? file, string? position) =>
        new(file!, long.Parse(position!, CultureInfo.InvariantCulture));

    private bool HasVariable(string name, string value) => _variables.GetValueOrDefault(name) == value;

    /// <returns>The columns File, Position, Binlog_Do_DB, Binlog_Ignore_DB and, on MySQL, Executed_Gtid_Set.</returns>
    private async Task<string?[]> QueryBinlogStatusAsync(Session session, CancellationToken cancellation)
    {
        var query = !IsMariaDb && _version >= new Version(8, 2) ? "SHOW BINARY LOG STATUS" : "SHOW MASTER STATUS";
        var rows = await session.QueryAsync(query, cancellation);
        return rows[0];
    }

    private async Task<bool> IsReplicaAsync(Session session, CancellationToken cancellation)
    {
        if (IsMariaDb)
        {
            var status = await session.QueryAsync("SHOW GLOBAL STATUS LIKE 'Slaves_running'", cancellation);
            return status is [[_, not "0"]];
        }

        var query = _version >= new Version(8, 0, 22) ? "SHOW REPLICA STATUS" : "SHOW SLAVE STATUS";
        var channels = await session.QueryAsync(query, cancellation);
        return channels.Count > 0;
    }
}
