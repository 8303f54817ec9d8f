using System.Buffers;
using System.Buffers.Binary;
using Milena.Sql.Postgres;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres.Writes;

/// <summary>Parses PostgreSQL's binary format of COPY.</summary>
/// <remarks>
/// <code>
/// header   an 11-byte signature, 4 bytes of flags, and an extension after its 4-byte length
/// row      a 2-byte number of values, each after its 4-byte length, which is -1 for null
/// trailer  -1 in the place of that number
/// </code>
/// </remarks>
internal sealed class BinaryCopyParser(IReadOnlyList<ResultColumn> columns, PgContext context) : CopyParser
{
    private const int HeaderBytes = 19;

    /// <summary>A reader must know the flags in the upper half, of which the only one announces OIDs.</summary>
    private const uint RequiredFlags = 0xFFFF0000;

    private readonly ArrayBufferWriter<byte> _buffer = new();
    private Part _part = Part.Header;
    private int _neededBytes = HeaderBytes;
    private object?[] _row = [];
    private int _columnIndex;
    private long _rowBytes;
    private long _rowCount;

    private enum Part
    {
        Header,
        Extension,
        ValueCount,
        Length,
        Value,
        End,
    }

    public override int BufferBytes => _buffer.Capacity + (int)_rowBytes;

    private static byte[] Signature { get; } = [.. "PGCOPY\n"u8, 0xFF, .. "\r\n\0"u8];

    public override object?[]? ReadRow(ref ReadOnlyMemory<byte> data, bool isLast)
    {
        while (_part != Part.End && TryFillBuffer(ref data))
        {
            var isRowComplete = ReadPart(_buffer.WrittenMemory);
            _buffer.ResetWrittenCount();
            if (isRowComplete)
            {
                return _row;
            }
        }

        if (_part == Part.End && !data.IsEmpty)
        {
            throw CreateFormatError("the data goes on after its trailer");
        }

        var isBetweenRows = _part is Part.End or Part.ValueCount && _buffer.WrittenCount == 0;
        if (isLast && !isBetweenRows)
        {
            throw CreateFormatError("the data ends within its header or a row");
        }

        return null;
    }

    private bool TryFillBuffer(ref ReadOnlyMemory<byte> data)
    {
        var count = Math.Min(data.Length, _neededBytes - _buffer.WrittenCount);
        _buffer.Write(data.Span[..count]);
        data = data[count..];
        return _buffer.WrittenCount == _neededBytes;
    }

    /// <returns>Whether the part completes a row.</returns>
    private bool ReadPart(ReadOnlyMemory<byte> bytes)
    {
        switch (_part)
        {
            case Part.Header:
                ReadHeader(bytes.Span);
                return false;
            case Part.Extension:
                Expect(Part.ValueCount, sizeof(short));
                return false;
            case Part.ValueCount:
                BeginRow(BinaryPrimitives.ReadInt16BigEndian(bytes.Span));
                return false;
            case Part.Length when BinaryPrimitives.ReadInt32BigEndian(bytes.Span) == -1:
                return AddValue(null);
            case Part.Length:
                Expect(Part.Value, BinaryPrimitives.ReadInt32BigEndian(bytes.Span));
                return false;
            default:
                Column = columns[_columnIndex].Name;
                var value = BinaryValues.Read(bytes, columns[_columnIndex].Type, context);
                Column = null;
                return AddValue(value);
        }
    }

    private void ReadHeader(ReadOnlySpan<byte> header)
    {
        if (!header.StartsWith(Signature) || (BinaryPrimitives.ReadUInt32BigEndian(header[^8..]) & RequiredFlags) != 0)
        {
            throw CreateFormatError("the data does not begin with the header of the binary format");
        }

        Expect(Part.Extension, BinaryPrimitives.ReadInt32BigEndian(header[^4..]));
    }

    private void BeginRow(int valueCount)
    {
        if (valueCount == -1)
        {
            _part = Part.End;
            return;
        }

        _rowCount++;
        Line = _rowCount;
        if (valueCount != columns.Count)
        {
            throw CreateFormatError($"the row has {valueCount} values for {columns.Count} columns");
        }

        _row = new object?[valueCount];
        _columnIndex = 0;
        _rowBytes = 0;
        Expect(Part.Length, sizeof(int));
    }

    /// <returns>Whether the value is the last of its row.</returns>
    private bool AddValue(object? value)
    {
        _row[_columnIndex] = value;
        _columnIndex++;
        if (_columnIndex < _row.Length)
        {
            Expect(Part.Length, sizeof(int));
            return false;
        }

        Expect(Part.ValueCount, sizeof(short));
        return true;
    }

    private void Expect(Part part, int bytes)
    {
        if (bytes < 0)
        {
            throw CreateFormatError("a length is negative");
        }

        _rowBytes += bytes;
        if (_rowBytes > MaxRowBytes)
        {
            throw CreateTooLongError();
        }

        _part = part;
        _neededBytes = bytes;
    }
}
