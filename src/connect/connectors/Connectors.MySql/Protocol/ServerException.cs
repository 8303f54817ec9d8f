namespace Milena.Connectors.MySql;

/// <summary>An error that the server has sent.</summary>
internal sealed class ServerException(int code, string message) : Exception($"{message} (error {code})")
{
    public const int UnknownDatabase = 1049;
    public const int TableDenied = 1142;
    public const int ColumnDenied = 1143;
    public const int UnknownTable = 1146;
    public const int LockTimeout = 1205;
    public const int PrivilegeMissing = 1227;
    public const int AccessDenied = 1045;

    private const int TooManyConnections = 1040;
    private const int ServerShutdown = 1053;
    private const int UnknownColumn = 1054;
    private const int FirstNetworkError = 1158;
    private const int LastNetworkError = 1161;
    private const int TooManyUserConnections = 1203;
    private const int Deadlock = 1213;
    private const int LogUnreadable = 1236;
    private const int QueryInterrupted = 1317;
    private const int TableDefinitionChanged = 1412;
    private const int ConnectionKilled = 1927;
    private const int IdleTimeout = 4031;
    private const int MariaDbDuplicateServerId = 4052;

    public int Code { get; } = code;

    /// <summary>Whether the server cannot send its log from the position that was asked for.</summary>
    public bool IsLogMissing => Code == LogUnreadable && !IsDuplicateServerId;

    /// <summary>
    /// Whether another try may work: too many connections, a shutdown, a network failure, a lock, a killed session, a
    /// table that was changed during the snapshot.
    /// </summary>
    public bool IsTransient => Code switch
    {
        TooManyConnections or TooManyUserConnections or ServerShutdown => true,
        >= FirstNetworkError and <= LastNetworkError => true,
        LockTimeout or Deadlock => true,
        QueryInterrupted or ConnectionKilled or IdleTimeout => true,
        UnknownColumn or UnknownTable or TableDefinitionChanged => true,
        _ => IsDuplicateServerId,
    };

    /// <summary>Another reader has connected with the same server id. MySQL has no code of its own for that.</summary>
    private bool IsDuplicateServerId =>
        Code == MariaDbDuplicateServerId
        || (Code == LogUnreadable && Message.Contains("same server_", StringComparison.Ordinal));

    public static ServerException Read(ReadOnlyMemory<byte> packet)
    {
        var reader = new ByteReader(packet[1..]);
        var code = (int)reader.ReadLittleEndian(2);
        // "#" and five letters are the SQL state.
        if (reader.Remaining.Span is [(byte)'#', ..])
        {
            reader.ReadBytes(6);
        }

        return new ServerException(code, reader.ReadNullTerminated());
    }
}
