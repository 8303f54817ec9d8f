using System.Buffers;
using Milena.Client;

namespace Milena.Streams;

/// <summary>
/// Sends each change to the task of its key, and each watermark to all tasks, through a repartition topic.
/// </summary>
/// <remarks>
/// Many entries are batched into one record, because a change is much smaller than the overhead of a record. A row is
/// removed by the same task that added it, so the two changes arrive in order. The fields of an entry, encoded by
/// <see cref="StateBytes"/>:
/// <code>
/// change     count (never 0)  event time       row
/// watermark  0                writer's number  watermark
/// </code>
/// </remarks>
internal sealed class ExchangeWriter<T>(string topic, int partitions, GroupKey<T> key, ISerde<T> rows)
    : Node, IRowInput<T>, IRowReceiver<T>
{
    private const int MaxRecordBytes = 16 << 10;

    private readonly SerdeBytes<T> _rows = new(rows, topic, isKey: false);
    private readonly ArrayBufferWriter<byte> _keyBuffer = new();
    private readonly ArrayBufferWriter<byte>?[] _batchesByPartition = new ArrayBufferWriter<byte>?[partitions];
    private Receiver<int, byte[]> _sink = null!;
    private TaskContext _context = null!;
    private bool _hasUnsentEntries;

    public override bool HoldsChanges => true;

    public IRowReceiver<T> Connect(int partitions) => this;

    public override void Attach(Node child) => _sink = (Receiver<int, byte[]>)child;

    public override void Open(TaskContext context) => _context = RelationStore.RequireExactlyOnce(context);

    public void Change(T row, long count)
    {
        _keyBuffer.ResetWrittenCount();
        key.Write(row, _keyBuffer);
        using var bytes = _rows.Write(row);
        var partition = Partitioners.Murmur2(topic, _keyBuffer.WrittenSpan, hasKey: true, partitions) ?? 0;
        var entries = GetBatchWithRoom(partition, bytes.Span.Length);
        StateBytes.WriteNumber(entries, count);
        StateBytes.WriteNumber(entries, _context.RecordTimeMs);
        StateBytes.WriteBytes(entries, bytes.Span);
    }

    public void Advance(long watermarkMs)
    {
        for (var partition = 0; partition < partitions; partition++)
        {
            var entries = GetBatchWithRoom(partition, bytes: 0);
            StateBytes.WriteNumber(entries, 0); // A count of 0 marks a watermark entry.
            StateBytes.WriteNumber(entries, _context.Id.Partition);
            StateBytes.WriteNumber(entries, watermarkMs);
        }
    }

    public override bool Flush()
    {
        if (!_hasUnsentEntries)
        {
            return false;
        }

        _hasUnsentEntries = false;
        for (var partition = 0; partition < partitions; partition++)
        {
            SendBatch(partition);
        }

        return true;
    }

    private ArrayBufferWriter<byte> GetBatchWithRoom(int partition, int bytes)
    {
        if (_batchesByPartition[partition] is { } batch && batch.WrittenCount + bytes > MaxRecordBytes)
        {
            SendBatch(partition);
        }

        _hasUnsentEntries = true;
        return _batchesByPartition[partition] ??= new ArrayBufferWriter<byte>();
    }

    private void SendBatch(int partition)
    {
        if (_batchesByPartition[partition] is { WrittenCount: > 0 } entries)
        {
            var value = new Maybe<byte[]>(entries.WrittenSpan.ToArray());
            _batchesByPartition[partition] = null;
            _sink.Receive(
                new Record<int, byte[]>(new Maybe<int>(partition), value, Math.Max(0, _context.RecordTimeMs), []));
        }
    }
}

/// <summary>Reads the records of <see cref="ExchangeWriter{T}"/>. Its watermark is the lowest of all writers.</summary>
/// <remarks>
/// After a task starts, its watermark does not advance until every writer has sent a new one. This only delays the
/// removal of expired state.
/// </remarks>
internal sealed class ExchangeReader<T>(RowOutput<T> output, string topic, int writers, ISerde<T> rows)
    : RelationSource<int, byte[], T>(output)
{
    private readonly SerdeBytes<T> _rows = new(rows, topic, isKey: false);
    private readonly long[] _watermarksMs = [.. Enumerable.Repeat(long.MinValue, writers)];
    private long _watermarkMs = long.MinValue;
    private TaskContext _context = null!;

    public override void Open(TaskContext context) => _context = context;

    protected override void Take(in Record<int, byte[]> record)
    {
        ReadOnlySpan<byte> entries = record.Value;
        while (!entries.IsEmpty)
        {
            var count = StateBytes.ReadNumber(ref entries);
            if (count == 0)
            {
                ReadWatermark(ref entries);
            }
            else
            {
                _context.RecordTimeMs = StateBytes.ReadNumber(ref entries);
                Output.Change(_rows.Read(StateBytes.ReadBytes(ref entries)), count);
            }
        }
    }

    private void ReadWatermark(ref ReadOnlySpan<byte> entries)
    {
        var writer = StateBytes.ReadNumber(ref entries);
        if (writer >= writers)
        {
            throw RelationStore.CreatePartitionCountError(writers);
        }

        _watermarksMs[writer] = StateBytes.ReadNumber(ref entries);
        var lowestMs = _watermarksMs.Min();
        if (lowestMs > _watermarkMs)
        {
            _watermarkMs = lowestMs;
            Output.Advance(lowestMs);
        }
    }
}
