using Milena.Model;
using Milena.Storage;

namespace Milena.Coordinators.Runtime;

/// <summary>The records of consecutive steps outside of transactions, which share one batch and one append.</summary>
internal sealed class GatheredSteps(long firstStep, CompressionCodec codec, LogSettings settings) : IDisposable
{
    /// <summary>More than a record's lengths, attributes and deltas take.</summary>
    private const int RecordOverheadBytes = 32;

    private readonly RecordBatchBuilder _builder = new() { Codec = codec };

    /// <summary>
    /// Half of the log's limits leaves space for the header and for a codec's framing. Only the first step may exceed
    /// it.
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

    private static int EstimateBytes(List<(byte[] Key, byte[]? Value)> records) =>
        records.Sum(record => RecordOverheadBytes + record.Key.Length + (record.Value?.Length ?? 0));
}
