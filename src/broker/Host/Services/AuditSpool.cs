using System.Globalization;
using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Milena.Host.Configuration;
using Milena.Platform;
using Milena.Security.Auditing;
using Milena.Storage;

namespace Milena.Host.Services;

/// <summary>Keeps the events of an <see cref="AuditTrail"/> on the node's disk until the topic has them.</summary>
/// <remarks>
/// A batch of events is one file of JSON lines. It is written atomically and never changed, so a crash needs no
/// recovery. If the disk takes no file, the batch waits in memory, because the topic may be on other disks.
/// All state belongs to one disk thread.
/// </remarks>
/// <param name="part">Each process takes its own files. A node with one process takes those of both.</param>
internal sealed partial class AuditSpool(
    AuditTrail trail, string dataDirectory, string clusterId, NodePart part, ILogger log)
    : IDisposable
{
    private const string FolderName = "audit-spool";
    private const string Extension = ".jsonl";
    private const string ChildMark = ".services";
    private const int MaxEventsInBatch = 500;
    private const int MaxTakenBytes = 512 << 10;

    /// <summary>The least that a file takes on a disk.</summary>
    private const int BlockBytes = 4096;

    /// <summary>A batch in memory counts this many times, so that the trail's limits also bound the heap.</summary>
    private const int MemoryWeight = 8;

    private const byte LineEnd = (byte)'\n';

    private readonly PhysicalDisk _disk = PhysicalDisk.Instance;
    private readonly DiskThreads _thread = new("audit-spool", max: 1);
    private readonly Channel<Batch> _batches = Channel.CreateUnbounded<Batch>();
    private readonly List<Batch> _taken = [];

    /// <summary>Nodes without a broker may share a data directory, also those of different clusters.</summary>
    private readonly string _folder = Path.Combine(dataDirectory, FolderName, FileNames.ToPortable(clusterId));

    private long _nextNumber;
    private long _bytes;
    private bool _hasDiskFailed;

    /// <param name="Bytes">What the batch counts towards the trail's limits.</param>
    /// <param name="Lines">Null if they are in the file.</param>
    private sealed record Batch(string Path, long Bytes, byte[]? Lines = null);

    /// <summary>Finds the files of earlier runs. Call it once, before <see cref="StoreEventsAsync"/>.</summary>
    public Task LoadAsync() => _thread.RunAsync(FindEarlierBatches);

    /// <summary>Stores the trail's events until the trail has ended.</summary>
    public async Task StoreEventsAsync()
    {
        var format = new CloudEvents(clusterId);
        while (await trail.Waiting.WaitToReadAsync())
        {
            await _thread.RunAsync(() => StoreBatch(format));
        }

        _batches.Writer.Complete();
    }

    /// <returns>False once the trail has ended and all its events are removed.</returns>
    public async Task<bool> WaitForEventsAsync(CancellationToken cancellationToken) =>
        _taken.Count > 0 || await _batches.Reader.WaitToReadAsync(cancellationToken);

    /// <summary>Returns the oldest events, and the same ones again until <see cref="RemoveOldestAsync"/>.</summary>
    /// <exception cref="IOException">A shortage, such as of file descriptors.</exception>
    public async Task<List<byte[]>> ReadOldestAsync()
    {
        List<byte[]> events = [];
        await _thread.RunAsync(() =>
        {
            TakeOldestBatches();
            foreach (var batch in _taken.ToList())
            {
                events.AddRange(SplitLines(batch.Lines ?? ReadFile(batch)));
            }
        });
        return events;
    }

    public Task RemoveOldestAsync() => _thread.RunAsync(() =>
    {
        foreach (var batch in _taken.ToList())
        {
            DeleteFile(batch);
            Release(batch);
        }
    });

    public void Dispose() => _thread.Stop();

    private static List<byte[]> SplitLines(ReadOnlySpan<byte> text)
    {
        List<byte[]> lines = [];
        foreach (var range in text.Split(LineEnd))
        {
            if (!text[range].IsEmpty)
            {
                lines.Add(text[range].ToArray());
            }
        }

        return lines;
    }

    private void FindEarlierBatches()
    {
        try
        {
            var files = _disk.FolderExists(_folder) ? _disk.Files(_folder) : [];
            foreach (var path in files.Where(IsOwnFile).Order(StringComparer.Ordinal))
            {
                if (!path.EndsWith(Extension, StringComparison.Ordinal))
                {
                    // A crash has interrupted its write.
                    _disk.DeleteFile(path);
                    continue;
                }

                if (long.TryParse(Path.GetFileName(path).Split('-')[0], CultureInfo.InvariantCulture, out var number))
                {
                    _nextNumber = Math.Max(_nextNumber, number + 1);
                }

                Enqueue(new Batch(path, Math.Max(BlockBytes, _disk.FileLength(path))));
            }
        }
        catch (Exception e) when (e.IsDiskErrorOrShortage())
        {
            LeftForNextStart(log, _folder, e.Message);
        }
    }

    private bool IsOwnFile(string path)
    {
        var name = Path.GetFileName(path);
        var isOfChild = name.Contains(ChildMark, StringComparison.Ordinal);
        var isOfThisProcess = part == NodePart.Whole || isOfChild == (part == NodePart.Child);
        return isOfThisProcess && name.Contains(Extension, StringComparison.Ordinal);
    }

    private void StoreBatch(CloudEvents format)
    {
        using var buffer = new MemoryStream();
        for (var count = 0; count < MaxEventsInBatch && trail.Waiting.TryRead(out var happened); count++)
        {
            buffer.Write(format.Write(happened));
            buffer.WriteByte(LineEnd);
        }

        var lines = buffer.ToArray();
        var mark = part == NodePart.Child ? ChildMark : "";
        var path = Path.Combine(_folder, $"{_nextNumber++:D19}-{Guid.NewGuid():N}{mark}{Extension}");
        var bytes = Math.Max(BlockBytes, lines.Length);
        var isOnDisk = TryWriteFile(path, lines);
        Enqueue(isOnDisk ? new Batch(path, bytes) : new Batch(path, (long)bytes * MemoryWeight, lines));
    }

    private bool TryWriteFile(string path, byte[] lines)
    {
        try
        {
            CreateMissingFolder();
            _disk.Replace(path, lines, sync: true);
            _hasDiskFailed = false;
        }
        catch (Exception e) when (e.IsDiskErrorOrShortage())
        {
            if (!_hasDiskFailed)
            {
                HeldInMemory(log, _folder, e.Message);
            }

            _hasDiskFailed = true;
        }

        return !_hasDiskFailed;
    }

    private void CreateMissingFolder()
    {
        if (_disk.FolderExists(_folder))
        {
            return;
        }

        PrivateDirectories.Create(dataDirectory);
        _disk.CreateFolder(_folder);
        _disk.SyncFolder(Path.Combine(dataDirectory, FolderName));
        _disk.SyncFolder(dataDirectory);
    }

    private void Enqueue(Batch batch)
    {
        _bytes += batch.Bytes;
        trail.SetSpooledBytes(_bytes);
        _batches.Writer.TryWrite(batch);
    }

    private void TakeOldestBatches()
    {
        var takenBytes = _taken.Sum(batch => batch.Bytes);
        while (takenBytes < MaxTakenBytes && _batches.Reader.TryRead(out var batch))
        {
            _taken.Add(batch);
            takenBytes += batch.Bytes;
        }
    }

    /// <summary>A file that cannot be read stays on the disk, and does not hold up the later ones.</summary>
    private byte[] ReadFile(Batch batch)
    {
        try
        {
            return _disk.ReadAll(batch.Path);
        }
        catch (Exception e) when (e.IsDiskError() && !e.IsShortage())
        {
            LeftForNextStart(log, batch.Path, e.Message);
            Release(batch);
            return [];
        }
    }

    /// <summary>The deletion is not synced. A file that returns only duplicates its events.</summary>
    private void DeleteFile(Batch batch)
    {
        if (batch.Lines is not null)
        {
            return;
        }

        try
        {
            _disk.DeleteFile(batch.Path);
        }
        catch (Exception e) when (e.IsDiskErrorOrShortage())
        {
            LeftForNextStart(log, batch.Path, e.Message);
        }
    }

    private void Release(Batch batch)
    {
        _taken.Remove(batch);
        _bytes -= batch.Bytes;
        trail.SetSpooledBytes(_bytes);
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "Audit events wait in memory for their topic, because {Folder} cannot be written: {Reason}")]
    private static partial void HeldInMemory(ILogger log, string folder, string reason);

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "The audit events in {Path} are left for the next start: {Reason}")]
    private static partial void LeftForNextStart(ILogger log, string path, string reason);
}
