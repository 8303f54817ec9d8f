using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Milena.Model;
using Milena.Sql.Dialects;
using Milena.Sql.Execution;
using Milena.Sql.Formats;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Columns;

/// <summary>Decodes some columns of record batches into chunks, for one reader.</summary>
/// <remarks>
/// The decoder never drops a record because of an error. It stores a record that it cannot decode unchanged in
/// <see cref="Chunk.Irregular"/>, where the row-by-row reader handles it.
/// </remarks>
internal sealed class ChunkDecoder : IChunkDecoder, IDisposable
{
    /// <summary>The buffer space that a reader needs per column value, for building, packing and unpacking.</summary>
    public const int BytesPerValue = 48;

    /// <summary>The end of the year 9999.</summary>
    private const long MaxTimeMs = 253_402_300_799_999;

    private const int MaxChunkBytes = 4 << 20;
    private const int MaxCreditBytes = 16 << 10;

    private readonly Source _source;
    private readonly ColumnBuilder?[] _builders;
    private readonly ColumnBuilder[] _objectBuilders;
    private readonly RowFormat _keyFormat;
    private readonly RowFormat _valueFormat;
    private readonly JsonFormat? _json;
    private readonly ColumnBuilder? _recordTimeBuilder, _partitionBuilder, _offsetBuilder, _timeColumnBuilder;

    /// <summary>The type of a key in Kafka's own format; otherwise null.</summary>
    private readonly SqlType? _kafkaKeyType;
    private readonly bool _hasKeys;
    private readonly List<IrregularRecords> _irregular = [];
    private readonly PeakMemory _memory;
    private readonly long _maxBytes;
    private readonly int _decodedSizeFactor;
    private readonly long _bufferBytes;
    private ColumnTarget _jsonTarget;
    private OffsetSpan _span;
    private long _nextOffset;
    private long _irregularBytes;
    private int _count;

    /// <summary>How many more record bytes can be decoded before the memory reservation must be updated.</summary>
    private long _creditBytes;

    /// <param name="slots">The indexes in <see cref="Chunk.Columns"/> of the columns to decode.</param>
    /// <param name="capacity">The maximum number of offsets in a chunk.</param>
    public ChunkDecoder(Source source, int[] slots, int capacity, IDialect dialect, Run run)
    {
        _source = source;
        _memory = new PeakMemory(run.Memory);
        _bufferBytes = (long)BytesPerValue * capacity * slots.Length;
        _memory.EnsureReserved(_bufferBytes);

        // The boxed values and irregular records of one chunk may use at most 1/256 of the memory budget.
        _maxBytes = Math.Min(run.Topics.Memory.MaxBytes >> 8, MaxChunkBytes);

        // The last three slots hold each record's timestamp, partition and offset.
        SqlType[] types =
        [
            .. source.Keys.Concat(source.Values).Select(column => column.Type),
            SqlType.Bigint,
            SqlType.Integer,
            SqlType.Bigint,
        ];
        var hasNestedTypes = types.Any(type => type is ArrayType or MapType or StructType);
        _decodedSizeFactor = hasNestedTypes ? SourceRows.NestedGrowth : SourceRows.FlatGrowth;
        var timeSlot = FindTimeSlot(source);
        var layouts = Array.ConvertAll(types, type => Layout.Of(type, dialect));
        _builders = new ColumnBuilder?[layouts.Length];
        for (var slot = 0; slot < layouts.Length; slot++)
        {
            if (slots.Contains(slot) || slot == timeSlot)
            {
                _builders[slot] = new ColumnBuilder(layouts[slot], capacity);
            }
        }

        _objectBuilders =
        [
            .. _builders.Where((_, slot) => layouts[slot].Kind == ValueKind.Object).OfType<ColumnBuilder>(),
        ];
        _recordTimeBuilder = _builders[^3];
        _partitionBuilder = _builders[^2];
        _offsetBuilder = _builders[^1];
        _timeColumnBuilder = timeSlot < 0 ? null : _builders[timeSlot];

        var valueBuilders = _builders[source.Keys.Count..^3];
        var neededNames = source.Values.Where((_, index) => valueBuilders[index] is not null)
            .Select(column => column.Name)
            .ToHashSet();
        _keyFormat = source.CreateKeyFormat();
        _valueFormat = source.CreateValueFormat().Only(neededNames.Contains);
        _json = _valueFormat as JsonFormat;
        _jsonTarget = new ColumnTarget(valueBuilders);
        _hasKeys = source.Keys.Count > 0;
        _kafkaKeyType = _keyFormat is KafkaFormat && source.Keys is [var key] ? key.Type : null;
    }

    public bool IsFull { get; private set; }

    /// <summary>Whether the records of a stream can be decoded into chunks.</summary>
    public static bool CanDecode(Source source)
    {
        var hasSupportedFormats = source.KeyFormat is "KAFKA" or "JSON" or "DELIMITED" or "NONE"
            && source.ValueFormat is "JSON" or "DELIMITED" or "KAFKA";
        if (!hasSupportedFormats || source.Window is not null || source.Headers.Count > 0)
        {
            return false;
        }

        if (source.TimeColumn is null)
        {
            return true;
        }

        var isTimeInValue = FindTimeSlot(source) >= source.Keys.Count;
        return isTimeInValue && source.TimeFormat is null;
    }

    /// <summary>
    /// Finds the index of the column that the source's TIMESTAMP property names; -1 if there is none.
    /// </summary>
    public static int FindTimeSlot(Source source) =>
        source.Keys.Concat(source.Values).ToList().FindIndex(column => column.Name == source.TimeColumn);

    public void Begin(OffsetSpan span)
    {
        _span = span;
        _nextOffset = span.FromOffset;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public bool Decode(in StoredBatch batch, ref int position)
    {
        var header = batch.Header;
        var records = batch.Records.Span;
        for (var at = position; at < records.Length; position = at)
        {
            if (!RecordPlaces.TryRead(records, at, out var record))
            {
                throw batch.CreateMalformedError();
            }

            var offset = header.BaseOffset + record.OffsetDelta;
            if (offset >= _span.EndOffset)
            {
                return !IsFull;
            }

            var recordBytes = record.End - at;
            _creditBytes -= recordBytes;
            if (_creditBytes < 0 && !TryReserveMemory(recordBytes))
            {
                return false;
            }

            at = record.End;

            // Skip tombstones, and records before the next expected offset.
            if (offset < _nextOffset || record.ValueLength < 0)
            {
                continue;
            }

            _nextOffset = offset + 1;
            var value = records[record.ValueStart..];
            var isKeyRead = !_hasKeys || TryReadKey(records[record.KeyStart..], record.KeyLength);
            if (isKeyRead && TryReadValue(value, record.ValueLength) && HasValidRowTime())
            {
                _recordTimeBuilder?.Codes[_count] = GetTimestampMs(header, record.TimestampDelta);
                _partitionBuilder?.Codes[_count] = _span.Partition;
                _offsetBuilder?.Codes[_count] = offset;
                _count++;
            }
            else
            {
                var key = record.KeyLength < 0 ? null : records.Slice(record.KeyStart, record.KeyLength).ToArray();
                AddIrregular(
                    key, value[..record.ValueLength].ToArray(), GetTimestampMs(header, record.TimestampDelta), offset);
            }
        }

        return batch.NextOffset >= _span.EndOffset;
    }

    public Chunk Take()
    {
        var columns = Array.ConvertAll(_builders, builder => builder?.Take(_count));
        var chunk = new Chunk(_span.Partition, _span.FromOffset, _count, columns, [.. _irregular]);
        _irregular.Clear();
        _count = 0;
        _irregularBytes = 0;
        IsFull = false;
        return chunk;
    }

    public void Dispose() => _memory.Dispose();

    /// <summary>Computes a record's timestamp in the same way as a consumer.</summary>
    private static long GetTimestampMs(in RecordBatchHeader header, long delta) => Math.Clamp(
        header.TimestampType == TimestampType.LogAppendTime ? header.MaxTimestamp : header.BaseTimestamp + delta,
        0,
        MaxTimeMs);

    /// <summary>
    /// Reserves memory for decoding the next record and another <see cref="_creditBytes"/> bytes of records.
    /// </summary>
    /// <returns>False if the chunk is full.</returns>
    private bool TryReserveMemory(int recordBytes)
    {
        var chunkBytes = _irregularBytes;
        foreach (var builder in _objectBuilders)
        {
            chunkBytes += builder.Bytes;
        }

        IsFull = chunkBytes > _maxBytes;
        _creditBytes = IsFull ? 0 : Math.Min(MaxCreditBytes, _maxBytes >> 5);
        _memory.EnsureReserved(_bufferBytes + chunkBytes + (_decodedSizeFactor * (_creditBytes + recordBytes)));
        return !IsFull;
    }

    /// <param name="bytes">A buffer that starts with the key. More bytes may follow.</param>
    /// <param name="length">The length of the key; negative for a null key.</param>
    private bool TryReadKey(ReadOnlySpan<byte> bytes, int length)
    {
        var builder = _builders[0];
        if (length < 0)
        {
            for (var slot = 0; slot < _source.Keys.Count; slot++)
            {
                _builders[slot]?.Codes[_count] = Layout.Null;
            }

            return true;
        }

        if (ReferenceEquals(_kafkaKeyType, SqlType.String))
        {
            builder?.SetText(_count, bytes, length);
            return true;
        }

        if (ReferenceEquals(_kafkaKeyType, SqlType.Integer) && length == sizeof(int))
        {
            builder?.Codes[_count] = BinaryPrimitives.ReadInt32BigEndian(bytes);
            return true;
        }

        return TryReadColumns(_keyFormat, bytes[..length], firstSlot: 0);
    }

    /// <summary>Tries the fast JSON scanner, and falls back to the format's own reader.</summary>
    /// <param name="bytes">A buffer that starts with the value. More bytes may follow.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool TryReadValue(ReadOnlySpan<byte> bytes, int length)
    {
        _jsonTarget.Row = _count;
        if (_json is not null && _json.TryScan(bytes, length, ref _jsonTarget))
        {
            return true;
        }

        return TryReadColumns(_valueFormat, bytes[..length], _source.Keys.Count);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool HasValidRowTime() =>
        _timeColumnBuilder is null || _timeColumnBuilder.Codes[_count] is >= 0 and <= MaxTimeMs;

    private bool TryReadColumns(RowFormat format, ReadOnlySpan<byte> bytes, int firstSlot)
    {
        object?[] values;
        try
        {
            values = format.Read(bytes);
        }
        catch (Exception e) when (!FailureClassifier.IsTransient(e))
        {
            // The row-by-row reader will hit the same error for this record, and report it.
            return false;
        }

        var columns = format == _keyFormat ? _source.Keys : _source.Values;
        for (var i = 0; i < columns.Count; i++)
        {
            if (_builders[firstSlot + i] is { } builder && !builder.TrySet(_count, values[i]))
            {
                return false;
            }
        }

        return true;
    }

    private void AddIrregular(byte[]? key, byte[] value, long timeMs, long offset)
    {
        if (_irregular is not [.., var last] || last.Row != _count)
        {
            _irregular.Add(new IrregularRecords(_count, []));
        }

        var stored = new StoredRecord(key, value, timeMs) { Partition = _span.Partition, Offset = offset };
        _irregular[^1].Records.Add(stored);
        _irregularBytes += Chunk.SizeOf(stored);
    }
}
