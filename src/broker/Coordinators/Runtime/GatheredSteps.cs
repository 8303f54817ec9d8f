using Milena.Model;
using Milena.Storage;

namespace Milena.Coordinators.Runtime;

/// <summary>Collects the records of consecutive non-transactional coordinator steps into a single batch.</summary>
internal sealed class GatheredSteps(long firstStep, CompressionCodec codec, LogSettings settings) : IDisposable
{
    /// <summary>An upper bound for the size of a record's length fields, attributes and deltas.</summary>
    private const int RecordOverheadBytes = 32;

    private readonly RecordBatchBuilder _builder = new() { Codec = codec };

    /// <summary>
    /// The space left in the batch. It starts at half of the log's size limit, which leaves room for the batch header
    /// and the codec's framing. Only the first step may exceed this budget.
    /// </summary>
    private int _freeBytes = Math.Min(settings.SegmentBytes, settings.MaxMessageBytes) / 2;

    public long FirstStep => firstStep;

    public long LastStep { get; private set; }

    public bool HasSpaceFor(List<(byte[] Key, byte[]? Value)> records) => EstimateBytes(records) <= _freeBytes;

    public void Add(long step, List<(byte[] Key, byte[]? Value)> records, long nowMs)
    {
        foreach (var (key, value) in records)
        {
            _builder.Add(nowMs, key, value);
        }

        _freeBytes -= EstimateBytes(records);
        LastStep = step;
    }

    public byte[] ToBatch() => _builder.Build();

    public void Dispose() => _builder.Dispose();

    private static int EstimateBytes(List<(byte[] Key, byte[]? Value)> records)
    {
        var bytes = 0;
        foreach (var (key, value) in records)
        {
            bytes += RecordOverheadBytes + key.Length + (value?.Length ?? 0);
        }

        return bytes;
    }
}
