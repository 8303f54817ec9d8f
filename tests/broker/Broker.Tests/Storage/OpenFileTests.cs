using System.Runtime.InteropServices;
using Milena.Model;
using Milena.Storage;
using Milena.Support;

namespace Milena.Broker.Tests.Storage;

public sealed class OpenFileTests
{
    private const int Segments = 60;

    [Fact]
    public void A_log_that_was_opened_and_read_has_one_open_file_for_each_segment_at_most()
    {
        var fixture = CreateFixture(Segments);
        Assert.InRange(fixture.Disk.Handles, 0, Segments);
        fixture.Reopen();
        Assert.InRange(fixture.Disk.Handles, 0, 1);
        for (var offset = 0; offset < fixture.Log.LogEndOffset; offset++)
        {
            using var slice = fixture.Log.Read(offset, long.MaxValue, 1000, atLeastOneBatch: true, out _);
            Assert.NotNull(slice);
            fixture.Log.FindByTimestamp(TestClock.StartMs + offset, long.MaxValue);
        }
        Assert.InRange(fixture.Disk.Handles, 0, Segments);
    }

    [Fact]
    public void Least_used_files_are_closed_and_an_open_slice_stays_readable_after_deletion()
    {
        var fixture = CreateFixture(Segments);
        fixture.Reopen();
        fixture.Disk.OpenFiles = new OpenFiles(max: 4);
        using var openSlice = fixture.Log.Read(0, long.MaxValue, 1000, atLeastOneBatch: true, out _);
        var expected = fixture.Disk.Content(LogFiles.Path(LogFixture.Folder, 0, LogFiles.LogSuffix));
        LogFixture.ReadAll(fixture.Log);
        Assert.InRange(fixture.Disk.Handles, 1, 5);
        fixture.Log.AdvanceLogStartOffset(fixture.Log.LogEndOffset);
        fixture.Time.Advance(TimeSpan.FromDays(1));
        fixture.Log.DeleteFilesDue();
        Assert.Equal(expected, openSlice!.ToArray());
        Assert.Empty(fixture.Failures);
    }

    [Fact]
    public void Open_slices_can_outnumber_the_file_descriptor_limit()
    {
        var fixture = CreateFixture(Segments);
        var expected = LogFixture.ReadAll(fixture.Log);
        fixture.Reopen();
        fixture.Disk.OpenFiles = new OpenFiles(max: 4);
        var slices = fixture.Log.Segments.All
            .Select(
                segment => fixture.Log.Read(segment.BaseOffset, long.MaxValue, 1000, atLeastOneBatch: false, out _)!)
            .ToList();
        Assert.InRange(fixture.Disk.Handles, 1, 5);
        Assert.Equal(expected, slices.SelectMany(slice => slice.ToArray()));
    }

    [Fact]
    public void Deleted_files_are_garbage_collected_even_far_below_the_open_file_limit()
    {
        var disk = new FaultyDisk { OpenFiles = new OpenFiles(max: 500_000) };
        disk.CreateFolder(LogFixture.Folder);
        var deleted = Enumerable.Range(0, 1000).Select(offset =>
        {
            var file = new LazyFile(disk, LogFiles.Path(LogFixture.Folder, offset, LogFiles.LogSuffix));
            file.SetLength(0);
            file.Delete();
            return new WeakReference(file);
        }).ToList();
        GC.Collect();
        Assert.InRange(deleted.Count(file => file.IsAlive), 0, 100);
        GC.KeepAlive(disk);
    }

    [Fact]
    public void A_segment_file_that_disappears_while_closed_is_reported_as_corrupt_and_not_recreated()
    {
        var fixture = CreateFixture(Segments);
        LogFixture.ReadAll(fixture.Log);
        while (fixture.Disk.OpenFiles.TryCloseOne())
        {
        }
        Assert.Equal(0, fixture.Disk.Handles);
        var path = LogFiles.Path(LogFixture.Folder, 0, LogFiles.LogSuffix);
        fixture.Disk.DeleteFile(path);
        Assert.Null(fixture.Log.Read(0, long.MaxValue, 1000, atLeastOneBatch: true, out var info));
        Assert.Equal(ErrorCode.CorruptMessage, info.Error);
        Assert.True(fixture.Log.Repair.IsNeeded);
        Assert.False(fixture.Disk.FileExists(path));
    }

    private static LogFixture CreateFixture(int segments)
    {
        var fixture = new LogFixture(new LogSettings { SegmentBytes = 200, IndexIntervalBytes = 0 });
        for (var i = 0; fixture.Log.SegmentCount < segments; i++)
        {
            fixture.Append(Batches.Plain(timestampMs: TestClock.StartMs + i));
        }

        return fixture;
    }
}

/// <summary>Runs alone, because the file descriptor limit applies to the whole process.</summary>
[CollectionDefinition(nameof(FileDescriptorLimitTests), DisableParallelization = true)]
[Collection(nameof(FileDescriptorLimitTests))]
public sealed partial class FileDescriptorLimitTests : IDiskErrorSink, IDisposable
{
    // RLIMIT_NOFILE on Linux.
    private const int OpenFilesResourceId = 7;
    private readonly string _directory = Directory.CreateTempSubdirectory("milena-descriptors-").FullName;
    private readonly List<SafeHandle> _fillerHandles = [];
    private readonly List<Exception> _failures = [];

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    void IDiskErrorSink.DiskFailed(string logDirectory, Exception error) => _failures.Add(error);

    [SkippableFact]
    public void Descriptor_exhaustion_closes_idle_files_and_is_never_reported_as_a_disk_failure()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "the number of this limit is Linux's");
        var environment = new LogEnvironment(PhysicalDisk.Instance, TestClock.Create(), new Random(1), this);
        Assert.True(
            LogDirectory.TryOpen(
                _directory, "AAAAAAAAAAAAAAAAAAAAAQ", 1, environment, out var directory, out var problem),
            problem);
        var logs = Enumerable.Range(0, 10)
            .Select(i => directory!.OpenLog(new TopicPartition("orders", i), new LogSettings()))
            .ToList();
        foreach (var log in logs)
        {
            log.Append(Batches.Plain(), leaderEpoch: 0);
        }

        // Warm up these code paths, because the runtime also needs descriptors to load them.
        Assert.NotEmpty(LogFixture.ReadAll(logs[0]));
        directory!.WriteCheckpoints();

        Assert.Equal(0, GetLimit(OpenFilesResourceId, out var before));
        Assert.Equal(0, SetLimit(OpenFilesResourceId, before with { Current = 400 }));
        try
        {
            // Appends and checkpoints succeed while there are idle files to close.
            ExhaustFileDescriptors();
            foreach (var log in logs)
            {
                log.Append(Batches.Plain(), leaderEpoch: 0);
            }

            directory.WriteCheckpoints();

            // With no idle file left, operations fail.
            ExhaustFileDescriptors();
            while (PhysicalDisk.Instance.OpenFiles.TryCloseOne())
            {
                ExhaustFileDescriptors();
            }

            Assert.Throws<LogIOException>(directory.WriteCheckpoints);
            Assert.Throws<LogIOException>(() => logs[0].Read(0, long.MaxValue, 1000, atLeastOneBatch: true, out _));
        }
        finally
        {
            foreach (var handle in _fillerHandles)
            {
                handle.Dispose();
            }

            Assert.Equal(0, SetLimit(OpenFilesResourceId, before));
        }

        Assert.Empty(_failures);
        Assert.Equal(2, logs[0].LogEndOffset);
        Assert.NotEmpty(LogFixture.ReadAll(logs[0]));
        directory.Close();
        Assert.Empty(_failures);
    }

    private void ExhaustFileDescriptors()
    {
        try
        {
            while (true)
            {
                _fillerHandles.Add(
                    File.OpenHandle(
                        Path.Combine(_directory, "taken"),
                        FileMode.OpenOrCreate,
                        FileAccess.ReadWrite,
                        FileShare.ReadWrite));
            }
        }
        catch (IOException error) when (FileDescriptors.AreExhausted(error))
        {
            // All descriptors are now in use.
        }
    }

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int GetLimit(int resource, out ResourceLimit limit);

    [LibraryImport("libc", EntryPoint = "setrlimit")]
    private static partial int SetLimit(int resource, in ResourceLimit limit);

    private record struct ResourceLimit(nuint Current, nuint Maximum);
}
