using System.IO.Hashing;
using System.Runtime.CompilerServices;
using System.Text;
using ZstdSharp;

namespace Milena.Connectors.MySql;

/// <summary>Reads the binary log as a replica does. It checks checksums, follows the files, and unpacks compressed transactions.</summary>
internal static class LogReader
{
    /// <summary>Timestamp 4, type 1, server id 4, size 4, end position 4, flags 2.</summary>
    private const int HeaderBytes = 19;
    private const int ChecksumBytes = 4;
    private const int Ignorable = 0x80;
    private const byte Dump = 0x12;
    private const byte DumpByGtid = 0x1E;

    /// <summary>
    /// The server sends a heartbeat after five idle seconds. "NONE" says that checksums are understood, and that the first event, which comes before
    /// a file's description, has none. Capability 4 is MariaDB's GTIDs.
    /// </summary>
    private const string Setup = "SET @master_heartbeat_period = 5000000000, @source_heartbeat_period = 5000000000, "
        + "@master_binlog_checksum = 'NONE', @source_binlog_checksum = 'NONE', @mariadb_slave_capability = 4";

    private static readonly TimeSpan MaxSilence = TimeSpan.FromMinutes(1);

    /// <param name="gtids">What to leave out; null to start at <paramref name="from"/>.</param>
    /// <param name="serverId">Unique among the server's replicas. With 0, the sequence ends at the end of the log.</param>
    public static async IAsyncEnumerable<LogEvent> ReadAsync(
        Server server, BinlogPosition from, GtidSet? gtids, uint serverId, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await using var session = await server.OpenAsync(cancellation);
        await session.QueryAsync(gtids is MariaDbGtids ? $"{Setup}, @slave_connect_state = '{gtids}'" : Setup, cancellation);
        await session.Packets.SendCommandAsync(
            CommandOf(gtids is null ? from : new BinlogPosition("", 4), gtids as MySqlGtids, serverId), cancellation);
        using var silence = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var point = from;
        var hasChecksums = false;
        while (await ReadAsync(session.Packets, silence, cancellation) is var packet && !Packets.IsEnd(packet))
        {
            var bytes = packet.AsMemory(1);
            var logEvent = Parse(bytes, point);
            if (logEvent.Type == EventType.FormatDescription)
            {
                hasChecksums = packet[^(ChecksumBytes + 1)] == 1;
                yield return logEvent with { End = point };
                continue;
            }

            if (hasChecksums)
            {
                if (Crc32.HashToUInt32(bytes.Span[..^ChecksumBytes]) != BitConverter.ToUInt32(bytes.Span[^ChecksumBytes..]))
                {
                    throw new InvalidDataException($"The event after {point} has a wrong checksum.");
                }

                logEvent = logEvent with { Body = logEvent.Body[..^ChecksumBytes] };
            }

            if (logEvent.Type == EventType.Rotate)
            {
                var body = new ByteReader(logEvent.Body);
                var position = body.Little(8);
                logEvent = logEvent with { End = new BinlogPosition(body.Terminated(), position) };
            }

            point = logEvent.Type is EventType.Heartbeat or EventType.HeartbeatV2 ? point : logEvent.End;
            foreach (var inner in logEvent.Type == EventType.TransactionPayload ? Unpack(logEvent) : [logEvent])
            {
                yield return inner;
            }
        }
    }

    /// <returns>When the server created a file, in seconds since 1970; null if it has no such file.</returns>
    public static async Task<long?> FindCreatedAsync(Server server, string file, CancellationToken cancellation)
    {
        try
        {
            var events = ReadAsync(server, new BinlogPosition(file, 4), null, 0, cancellation);
            return (await events.FirstOrDefaultAsync(logEvent => logEvent.Type == EventType.FormatDescription, cancellation))?.Time;
        }
        catch (ServerException e) when (e.IsLogMissing)
        {
            return null;
        }
    }

    /// <summary>Finds the statements of one kind in a part of the log.</summary>
    /// <param name="found">Gets each of them with its end.</param>
    /// <returns>How far the log was read, which may be beyond <paramref name="to"/>.</returns>
    public static async Task<BinlogPosition> ScanAsync(
        Server server, BinlogPosition from, BinlogPosition to, StatementKind kind, List<(BinlogPosition End, Statement Statement)> found,
        CancellationToken cancellation)
    {
        if (!from.IsBefore(to))
        {
            return from;
        }

        await foreach (var logEvent in ReadAsync(server, from, null, 0, cancellation))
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

    private static byte[] CommandOf(BinlogPosition from, MySqlGtids? gtids, uint serverId)
    {
        var id = BitConverter.GetBytes(serverId);
        var neverWaits = (byte)(serverId == 0 ? 1 : 0);
        return gtids?.ToBytes() is { } set
            ? [DumpByGtid, (byte)(neverWaits | 4), 0, .. id, 0, 0, 0, 0, .. BitConverter.GetBytes(4L), .. BitConverter.GetBytes(set.Length), .. set]
            : [Dump, .. BitConverter.GetBytes((uint)from.Position), neverWaits, 0, .. id, .. Encoding.UTF8.GetBytes(from.File)];
    }

    private static async ValueTask<byte[]> ReadAsync(Packets packets, CancellationTokenSource silence, CancellationToken cancellation)
    {
        try
        {
            silence.CancelAfter(MaxSilence);
            return await packets.ReadAsync(silence.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new TimeoutException("The server has sent nothing for a minute.");
        }
        finally
        {
            silence.CancelAfter(Timeout.Infinite);
        }
    }

    /// <param name="last">The end of the event before. It stands for the end of an event that tells none.</param>
    private static LogEvent Parse(ReadOnlyMemory<byte> bytes, BinlogPosition last)
    {
        var reader = new ByteReader(bytes);
        var time = reader.Little(4);
        var type = (EventType)reader.Byte();
        var serverId = reader.Little(4);
        var size = reader.Little(4);
        var end = reader.Little(4);
        var flags = reader.Little(2);
        return new LogEvent(
            type, time, serverId, end == 0 ? last.Position : end - size, end == 0 ? last : last with { Position = end }, (flags & Ignorable) != 0,
            reader.Rest);
    }

    /// <summary>MySQL's compressed transaction: fields of type, length and value up to the type 0, and then the events.</summary>
    private static IEnumerable<LogEvent> Unpack(LogEvent payload)
    {
        const int Compression = 2, Zstandard = 0, None = 255;
        var reader = new ByteReader(payload.Body);
        var compression = (long)Zstandard;
        while (reader.Packed() is var field and not 0)
        {
            var value = new ByteReader(reader.Take(reader.Packed()));
            compression = field == Compression ? value.Packed() : compression;
        }

        var input = new MemoryStream(reader.Rest.ToArray());
        using Stream stream = compression switch
        {
            Zstandard => new DecompressionStream(input),
            None => input,
            _ => throw new InvalidDataException($"The transaction before {payload.End} has the unknown compression {compression}."),
        };
        var header = new byte[HeaderBytes];
        while (stream.ReadAtLeast(header, HeaderBytes, throwOnEndOfStream: false) == HeaderBytes)
        {
            var body = BitConverter.ToInt32(header, 9) is var size and >= HeaderBytes and <= Packets.MaxBytes
                ? new byte[size - HeaderBytes]
                : throw new InvalidDataException($"An event in the transaction before {payload.End} has a wrong size.");
            stream.ReadExactly(body);
            yield return Parse(header, payload.End) with { Start = payload.Start, End = payload.End, Body = body };
        }
    }
}
