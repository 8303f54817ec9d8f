using Milena.Model;
using Milena.Platform;

namespace Milena.Storage;

/// <summary>
/// Collects small client batches so that a leader can append them with one write. Nothing else may change the log
/// until <see cref="Write"/> is called.
/// </summary>
/// <remarks>
/// It takes only batches that <see cref="Log.Append"/> would append too, and leaves the log untouched until they are
/// written.
/// </remarks>
public sealed class AppendRun : IDisposable
{
    /// <summary>Copying a larger batch costs more than the system call that it saves.</summary>
    public const int MaxBatchBytes = 8 * 1024;

    private const int MaxBytes = 64 * 1024;

    private readonly LogAppender _appender;
    private readonly int _leaderEpoch;
    private readonly Action _checkInvariants;
    private readonly PooledBytes _bytes = new(MaxBytes);
    private readonly Dictionary<long, (short Epoch, long Sequence)> _nextSequenceByProducer = [];
    private long _recordCount;

    internal AppendRun(LogAppender appender, int leaderEpoch, Action checkInvariants)
    {
        _appender = appender;
        _leaderEpoch = leaderEpoch;
        _checkInvariants = checkInvariants;
    }

    /// <param name="result">Valid once <see cref="Write"/> has returned.</param>
    /// <returns>
    /// False if the batch cannot join. The caller then writes this run and uses <see cref="Log.Append"/>.
    /// </returns>
    public bool TryAdd(Span<byte> batch, out AppendResult result)
    {
        result = default;
        if (batch.Length > Math.Min(MaxBatchBytes, MaxBytes - _bytes.Length))
        {
            return false;
        }

        if (RecordBatchHeader.TryRead(batch, out var header) != ErrorCode.None || header.SizeInBytes != batch.Length)
        {
            return false;
        }

        if (header.IsControl || header.IsTransactional)
        {
            return false;
        }

        if (header.HasProducerId && !IsInSequence(header))
        {
            return false;
        }

        header = _appender.Stamp(batch, header, _leaderEpoch, _recordCount);
        if (!_appender.ContinuesActiveSegment(header, _bytes.Length))
        {
            return false;
        }

        if (header.HasProducerId)
        {
            _nextSequenceByProducer[header.ProducerId] = (header.ProducerEpoch, header.LastSequence + 1L);
        }

        _bytes.Append(batch);
        _recordCount += header.LastOffsetDelta + 1L;
        result = _appender.CreateResult(header);
        return true;
    }

    /// <summary>Appends the batches. The run is then empty, also after a failure.</summary>
    /// <exception cref="LogIOException">None of them was appended.</exception>
    public void Write()
    {
        try
        {
            _appender.AppendStamped(_bytes.Span);
            if (Invariant.Enabled)
            {
                _checkInvariants();
            }
        }
        finally
        {
            _bytes.Clear();
            _nextSequenceByProducer.Clear();
            _recordCount = 0;
        }
    }

    public void Dispose() => _bytes.Dispose();

    private bool IsInSequence(in RecordBatchHeader header)
    {
        // The log does not know yet about the producer's earlier batches in this run.
        if (_nextSequenceByProducer.TryGetValue(header.ProducerId, out var expected))
        {
            return header.ProducerEpoch == expected.Epoch && header.BaseSequence == expected.Sequence;
        }

        return _appender.IsNextInProducerSequence(header);
    }
}
