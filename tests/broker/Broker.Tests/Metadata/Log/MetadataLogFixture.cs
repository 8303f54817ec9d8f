using Microsoft.Extensions.Time.Testing;
using Milena.Metadata.Controller;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Protocol;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Metadata.Log;

/// <summary>
/// A metadata log on a disk in memory, and a listener that applies what is committed to a store, as a node does.
/// </summary>
internal sealed class MetadataLogFixture : IMetadataLogListener, IDiskErrorSink
{
    public static readonly string Directory = Path.GetFullPath("/data");
    public static readonly string Folder = Path.GetFullPath("/data/__cluster_metadata-0");

    private readonly TestSignal _changed = new();

    public FaultyDisk Disk { get; } = new();
    public FakeTimeProvider Time { get; } = TestClock.Create();
    public LogEnvironment Environment { get; private set; } = null!;
    public MetadataLogSettings Settings { get; set; } = new();
    public MetadataStore Store { get; private set; } = new();
    public LogDirectory DataDirectory { get; private set; } = null!;
    public LocalMetadataLog Log { get; private set; } = null!;
    public int Epoch { get; private set; } = -1;
    public Exception? LeadershipLossCause { get; private set; }
    public List<Exception> DiskErrors { get; } = [];

    /// <summary>One entry per commit since the start: true for a snapshot, false for a log batch.</summary>
    public List<bool> CommitIsSnapshot { get; } = [];
    public Action? BeforeCommitted { get; set; }

    public MetadataImage Image => Store.Current;

    public MetadataLogFixture Open()
    {
        Environment = new LogEnvironment(Disk, Time, new Random(1), this);
        Assert.True(
            LogDirectory.TryOpen(Directory, "cluster", 1, Environment, out var directory, out var problem), problem);
        DataDirectory = directory!;
        Log = LocalMetadataLog.Open(DataDirectory, Environment, Settings);
        return this;
    }

    public MetadataLogFixture Start()
    {
        Store = new MetadataStore();
        LeadershipLossCause = null;
        Epoch = -1;
        CommitIsSnapshot.Clear();
        Open();
        Log.Start(this);
        return this;
    }

    public long Append(params IMessage[] records) => Log.Append(Epoch, records);

    public async Task CommitAsync(params IMessage[] records)
    {
        var offset = Append(records);
        await WhenAsync(() => Image.Offset >= offset, $"offset {offset} to be committed");
    }

    /// <summary>Checks a condition after each commit, and when the leadership ends.</summary>
    public Task WhenAsync(Func<bool> condition, string what) => _changed.WhenAsync(condition, expected: what);

    public async Task StopAsync()
    {
        await Log.DisposeAsync();
        DataDirectory.Close();
    }

    /// <summary>Simulates a power loss: files are not closed cleanly, and some unsynced data is lost.</summary>
    public async Task CrashAsync(Random random)
    {
        Disk.Fault = (_, _) => throw new IOException("The machine is gone.");
        await Log.DisposeAsync();
        DataDirectory.Dispose();
        Disk.Crash(random);
        Disk.Fault = null;
    }

    public void Committed(IReadOnlyList<IMessage> records, long lastOffset, int epoch, bool isSnapshot)
    {
        BeforeCommitted?.Invoke();
        CommitIsSnapshot.Add(isSnapshot);
        Store.Apply(records, lastOffset, epoch, isSnapshot);
        _changed.Notify();
    }

    public void BecameLeader(int epoch) => Epoch = epoch;

    public void LostLeadership(Exception? cause)
    {
        LeadershipLossCause = cause;
        _changed.Notify();
    }

    void IDiskErrorSink.DiskFailed(string logDirectory, Exception error)
    {
        lock (DiskErrors)
        {
            DiskErrors.Add(error);
        }
    }
}
