using Milena.Coordinators.Runtime;
using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Coordinators.Groups;

/// <summary>A coordinator's log on a disk in memory: written and read as the runtime does it.</summary>
internal sealed class RecordedLog : IDiskErrorSink
{
    private static readonly string Folder = Path.GetFullPath("/data/__consumer_offsets-0");

    private readonly Log _log;

    /// <param name="segment">The optional initial content: a segment file written by a broker.</param>
    public RecordedLog(byte[]? segment = null)
    {
        var disk = new FaultyDisk();
        if (segment is not null)
        {
            disk.CreateFolder(Folder);
            disk.SetContent(Path.Combine(Folder, "00000000000000000000.log"), segment);
        }

        _log = Log.Open(
            Folder,
            new LogSettings(),
            new LogEnvironment(disk, TestClock.Create(), new Random(1), this),
            new LogRecovery(CleanShutdown: false));
    }

    /// <summary>Its records, as a coordinator receives them.</summary>
    public IReadOnlyList<(byte[] Key, byte[]? Value)> Records
    {
        get
        {
            var listener = new Listener();
            ReplayInto(listener);
            return listener.ReplayedRecords;
        }
    }

    /// <returns>The offset of the first record.</returns>
    public long Append(IReadOnlyList<CoordinatorRecord> records, DateTimeOffset now)
    {
        var result = _log.Append(
            CoordinatorRecords.ToBatch(records, now.ToUnixTimeMilliseconds(), CompressionCodec.None), leaderEpoch: 0);
        Assert.Equal(ErrorCode.None, result.Error);
        return result.BaseOffset;
    }

    /// <summary>Appends the records of one coordinator step, as the runtime does.</summary>
    /// <returns>The offset of the first record.</returns>
    public long Append(CoordinatorEffects effects, DateTimeOffset now)
    {
        var result = _log.Append(
            CoordinatorRecords.ToBatch(effects, now.ToUnixTimeMilliseconds(), CompressionCodec.None),
            leaderEpoch: 0,
            AppendOrigin.Coordinator);
        Assert.Equal((ErrorCode.None, null), (result.Error, result.Message));
        return result.BaseOffset;
    }

    public void ReplayInto(ICoordinator coordinator, long from = 0) =>
        CoordinatorRecords.Replay(_log, from, _log.LogEndOffset, coordinator);

    void IDiskErrorSink.DiskFailed(string logDirectory, Exception error) =>
        throw new InvalidOperationException("The disk in memory failed.", error);

    private sealed class Listener : ICoordinator
    {
        public List<(byte[] Key, byte[]? Value)> ReplayedRecords { get; } = [];

        public void Replay(byte[] key, byte[]? value, DateTimeOffset recordTime) => ReplayedRecords.Add((key, value));

        public void Loaded(DateTimeOffset now, CoordinatorEffects effects) => throw new NotSupportedException();

        public void Handle(in CoordinatorRequest request, DateTimeOffset now, CoordinatorEffects effects) =>
            throw new NotSupportedException();

        public void TimerFired(TimerName timer, DateTimeOffset now, CoordinatorEffects effects) =>
            throw new NotSupportedException();

        public void Unload(DateTimeOffset now, CoordinatorEffects effects) => throw new NotSupportedException();
    }
}
