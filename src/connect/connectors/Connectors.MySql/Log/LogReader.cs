using System.IO.Compression;
using System.IO.Hashing;
using System.Runtime.CompilerServices;
using System.Text;

namespace Milena.Connectors.MySql;

/// <summary>
/// Reads the binary log as a replica does. It checks checksums, follows the files, and unpacks compressed transactions.
/// </summary>
internal static class LogReader
{
    // The header of an event:
    // Bytes  Field
    // 4      timestamp
    // 1      type
    // 4      server id
    // 4      size
    // 4      end position
    // 2      flags
    private const int HeaderBytes = 19;
    private const int SizeOffset = 9;
    private const long FirstEventPosition = 4;
    private const int ChecksumBytes = 4;
    private const int IgnorableFlag = 0x80;
    private const byte BinlogDumpCommand = 0x12;
    private const byte BinlogDumpGtidCommand = 0x1E;
    private const byte NonBlockingFlag = 1;
    private const byte ThroughGtidFlag = 4;

    /// <summary>
    /// Requests a heartbeat after five idle seconds. Setting the checksum to NONE tells the server that this client
    /// supports checksums, and that the first event, which precedes the format description, must not have one.
    /// Capability 4 announces support for MariaDB's GTIDs.
    /// </summary>
    private const string SessionSetupSql = "SET @master_heartbeat_period = 5000000000, @source_heartbeat_period = 5000000000, "
        + "@master_binlog_checksum = 'NONE', @source_binlog_checksum = 'NONE', @mariadb_slave_capability = 4";

    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(1);

    /// <param name="gtids">
    /// The transactions that the server should skip, or null to start at <paramref name="from"/>.
    /// </param>
    /// <param name="serverId">
    /// The replica id, which must be unique among the server's replicas. With 0, reading stops at the end of the log
    /// instead of waiting for new events.
    /// </param>
    public static async IAsyncEnumerable<LogEvent> ReadAsync(
        Server server,
        BinlogPosition from,
        GtidSet? gtids,
        uint serverId,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        await using var session = await server.OpenAsync(cancellation);
        var setup = gtids is MariaDbGtids ? $"{SessionSetupSql}, @slave_connect_state = '{gtids}'" : SessionSetupSql;
        await session.QueryAsync(setup, cancellation);
        var start = gtids is null ? from : new BinlogPosition("", FirstEventPosition);
        await session.Packets.SendCommandAsync(BuildDumpCommand(start, gtids as MySqlGtids, serverId), cancellation);
        using var idleTimeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var point = from;
        var hasChecksums = false;
        while (true)
        {
            var packet = await ReadPacketAsync(session.Packets, idleTimeout, cancellation);
            if (Packets.IsEnd(packet))
            {
                yield break;
            }

            var bytes = packet.AsMemory(1);
            var logEvent = ParseEvent(bytes, point);
            if (logEvent.Type == EventType.FormatDescription)
            {
                // The byte before the checksum names the algorithm: 1 is CRC32.
                hasChecksums = packet[^(ChecksumBytes + 1)] == 1;
                yield return logEvent with { End = point };
                continue;
            }

            if (hasChecksums)
            {
                if (Crc32.HashToUInt32(bytes.Span[..^ChecksumBytes])
                    != BitConverter.ToUInt32(bytes.Span[^ChecksumBytes..]))
                {
                    throw new InvalidDataException($"The event after {point} has a wrong checksum.");
                }

                logEvent = logEvent with { Body = logEvent.Body[..^ChecksumBytes] };
            }

            if (logEvent.Type == EventType.Rotate)
            {
                var body = new ByteReader(logEvent.Body);
                var position = body.ReadLittleEndian(8);
                logEvent = logEvent with { End = new BinlogPosition(body.ReadNullTerminated(), position) };
            }

            if (logEvent.Type is not (EventType.Heartbeat or EventType.HeartbeatV2))
            {
                point = logEvent.End;
            }

            var events = logEvent.Type == EventType.TransactionPayload ? UnpackTransaction(logEvent) : [logEvent];
            foreach (var inner in events)
            {
                yield return inner;
            }
        }
    }

    /// <returns>When the server created a file, in seconds since 1970; null if it has no such file.</returns>
    public static async Task<long?> FindFileCreationTimeAsync(
        Server server, string file, CancellationToken cancellation)
    {
        try
        {
            var start = new BinlogPosition(file, FirstEventPosition);
            var description = await ReadAsync(server, start, gtids: null, serverId: 0, cancellation)
                .FirstOrDefaultAsync(logEvent => logEvent.Type == EventType.FormatDescription, cancellation);
            return description?.Time;
        }
        catch (ServerException e) when (e.IsLogMissing)
        {
            return null;
        }
    }

    /// <summary>Finds the statements of one kind in a part of the log.</summary>
    /// <param name="found">Receives each matching statement and its end position.</param>
    /// <returns>How far the log was read, which may be beyond <paramref name="to"/>.</returns>
    public static async Task<BinlogPosition> ScanAsync(
        Server server,
        BinlogPosition from,
        BinlogPosition to,
        StatementKind kind,
        List<(BinlogPosition End, Statement Statement)> found,
        CancellationToken cancellation)
    {
        if (!from.IsBefore(to))
        {
            return from;
        }

        await foreach (var logEvent in ReadAsync(server, from, gtids: null, serverId: 0, cancellation))
        {
            if (logEvent.IsStatement && Statement.Read(logEvent) is { } statement && statement.Kind == kind)
            {
                found.Add((logEvent.End, statement));
            }

            if (!logEvent.End.IsBefore(to))
            {
                return logEvent.End;
            }
        }

        throw new RetriableException($"The server has stopped sending its log before {to}.");
    }

    private static byte[] BuildDumpCommand(BinlogPosition from, MySqlGtids? gtids, uint serverId)
    {
        var id = BitConverter.GetBytes(serverId);
        var flags = serverId == 0 ? NonBlockingFlag : (byte)0;
        if (gtids is null)
        {
            var position = BitConverter.GetBytes((uint)from.Position);
            return [BinlogDumpCommand, .. position, flags, 0, .. id, .. Encoding.UTF8.GetBytes(from.File)];
        }

        var gtidBytes = gtids.ToBytes();
        return
        [
            BinlogDumpGtidCommand,
            (byte)(flags | ThroughGtidFlag), 0,
            .. id,
            0, 0, 0, 0, // The length of the file name, which is empty.
            .. BitConverter.GetBytes(FirstEventPosition),
            .. BitConverter.GetBytes(gtidBytes.Length),
            .. gtidBytes,
        ];
    }

    private static async ValueTask<byte[]> ReadPacketAsync(
        Packets packets, CancellationTokenSource idleTimeout, CancellationToken cancellation)
    {
        try
        {
            idleTimeout.CancelAfter(IdleTimeout);
            return await packets.ReadAsync(idleTimeout.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new TimeoutException("The server has sent nothing for a minute.");
        }
        finally
        {
            idleTimeout.CancelAfter(Timeout.Infinite);
        }
    }

    /// <param name="last">The end of the previous event. It is used for an event without an end position.</param>
    private static LogEvent ParseEvent(ReadOnlyMemory<byte> bytes, BinlogPosition last)
    {
        var reader = new ByteReader(bytes);
        var time = reader.ReadLittleEndian(4);
        var type = (EventType)reader.ReadByte();
        var serverId = reader.ReadLittleEndian(4);
        var size = reader.ReadLittleEndian(4);
        var end = reader.ReadLittleEndian(4);
        var flags = reader.ReadLittleEndian(2);
        var isIgnorable = (flags & IgnorableFlag) != 0;
        if (end == 0)
        {
            return new LogEvent(type, time, serverId, last.Position, last, isIgnorable, reader.Remaining);
        }

        return new LogEvent(
            type, time, serverId, end - size, last with { Position = end }, isIgnorable, reader.Remaining);
    }

    /// <summary>
    /// Unpacks a compressed MySQL transaction. Its header is a list of type-length-value fields, terminated by type 0;
    /// the events follow.
    /// </summary>
    private static IEnumerable<LogEvent> UnpackTransaction(LogEvent payload)
    {
        const int Compression = 2, Zstandard = 0, None = 255;
        var reader = new ByteReader(payload.Body);
        var compression = (long)Zstandard;
        for (var field = reader.ReadPackedInt(); field != 0; field = reader.ReadPackedInt())
        {
            var value = new ByteReader(reader.ReadBytes(reader.ReadPackedInt()));
            if (field == Compression)
            {
                compression = value.ReadPackedInt();
            }
        }

        var input = new ReadOnlyMemoryStream(reader.Remaining);
        using Stream stream = compression switch
        {
            Zstandard => new ZstandardStream(input, CompressionMode.Decompress),
            None => input,
            _ => throw new InvalidDataException(
                $"The transaction before {payload.End} has the unknown compression {compression}."),
        };
        var header = new byte[HeaderBytes];
        while (stream.ReadAtLeast(header, HeaderBytes, throwOnEndOfStream: false) == HeaderBytes)
        {
            var size = BitConverter.ToInt32(header, SizeOffset);
            if (size is < HeaderBytes or > Packets.MaxBytes)
            {
                throw new InvalidDataException($"An event in the transaction before {payload.End} has a wrong size.");
            }

            var body = new byte[size - HeaderBytes];
            stream.ReadExactly(body);
            yield return ParseEvent(header, payload.End) with { Start = payload.Start, End = payload.End, Body = body };
        }
    }
}
