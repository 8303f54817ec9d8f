using System.IO.Compression;

namespace Milena.Connectors.MySql;

/// <summary>The types of events. Those from 160 on are MariaDB's.</summary>
internal enum EventType : byte
{
    Query = 2,
    Stop = 3,
    Rotate = 4,
    IntVar = 5,
    AppendBlock = 9,
    DeleteFile = 11,
    Rand = 13,
    UserVar = 14,
    FormatDescription = 15,
    Xid = 16,
    BeginLoad = 17,
    ExecuteLoad = 18,
    TableMap = 19,
    WriteRowsV1 = 23,
    UpdateRowsV1 = 24,
    DeleteRowsV1 = 25,
    Incident = 26,
    Heartbeat = 27,
    RowsQuery = 29,
    WriteRows = 30,
    UpdateRows = 31,
    DeleteRows = 32,
    Gtid = 33,
    AnonymousGtid = 34,
    PreviousGtids = 35,
    TransactionContext = 36,
    ViewChange = 37,
    XaPrepare = 38,
    PartialUpdateRows = 39,
    TransactionPayload = 40,
    HeartbeatV2 = 41,
    TaggedGtid = 42,
    AnnotateRows = 160,
    Checkpoint = 161,
    MariaDbGtid = 162,
    GtidList = 163,
    StartEncryption = 164,
    CompressedQuery = 165,
    CompressedWriteRows = 166,
    CompressedUpdateRows = 167,
    CompressedDeleteRows = 168,
}

[Flags]
internal enum MariaDbGtidFlags
{
    Standalone = 1,
    PreparedXa = 64,
    CompletedXa = 128,
}

/// <summary>An event of the binary log.</summary>
/// <param name="Time">Seconds since 1970.</param>
/// <param name="ServerId">The server on which the change was made.</param>
/// <param name="Start">The position of the event in its file.</param>
/// <param name="End">
/// Where the next event starts. Events inside a compressed transaction share the start and end of the enclosing event.
/// </param>
/// <param name="Body">What follows the header, without the checksum.</param>
internal sealed record LogEvent(
    EventType Type,
    long Time,
    long ServerId,
    long Start,
    BinlogPosition End,
    bool IsIgnorable,
    ReadOnlyMemory<byte> Body)
{
    public bool IsStatement => Type is EventType.Query or EventType.CompressedQuery or EventType.ExecuteLoad;

    /// <summary>Whether this is a GTID event, which begins a transaction.</summary>
    public bool IsGtid => Type is EventType.Gtid or EventType.AnonymousGtid or EventType.MariaDbGtid;

    /// <summary>
    /// Tests a MariaDB GTID flag. The flags byte follows the 8-byte sequence number and the 4-byte domain.
    /// </summary>
    public bool HasMariaDbFlag(MariaDbGtidFlags flag) =>
        Type == EventType.MariaDbGtid && ((MariaDbGtidFlags)Body.Span[12]).HasFlag(flag);

    /// <summary>
    /// Decompresses MariaDB's format: a header byte, the uncompressed length, and the data. The header's low three bits
    /// give the size of the length field.
    /// </summary>
    /// <param name="isColumn">
    /// In a column, the first byte may also say "not compressed", or "without zlib's wrapper".
    /// </param>
    public static ReadOnlyMemory<byte> Inflate(ReadOnlyMemory<byte> data, bool isColumn = false)
    {
        const int LengthSizeMask = 0x07;
        const int RawDeflateFlag = 0x08;
        const int AlgorithmMask = 0xF0;
        const int Zlib = 0x80;

        var reader = new ByteReader(data);
        var header = isColumn && data.IsEmpty ? 0 : reader.ReadByte();
        if (isColumn && header == 0)
        {
            return reader.Remaining;
        }

        var length = reader.ReadBigEndian(header & LengthSizeMask);
        if ((header & AlgorithmMask) != Zlib || length > Packets.MaxBytes)
        {
            throw new InvalidDataException(
                $"Compressed data of the kind {header} with {length} bytes is not supported.");
        }

        var input = new ReadOnlyMemoryStream(reader.Remaining);
        var output = new byte[length];
        var isRawDeflate = isColumn && (header & RawDeflateFlag) != 0;
        using Stream stream = isRawDeflate
            ? new DeflateStream(input, CompressionMode.Decompress)
            : new ZLibStream(input, CompressionMode.Decompress);
        if (stream.ReadAtLeast(output, output.Length, throwOnEndOfStream: false) != length)
        {
            throw new InvalidDataException("Compressed data is shorter than announced.");
        }

        return output;
    }
}
