using System.Diagnostics.CodeAnalysis;
using Microsoft.Win32.SafeHandles;
using Milena.Protocol;

namespace Milena.Storage;

/// <summary>
/// A range of log bytes that a reader holds: consecutive batches as they are in the file. The last batch may be
/// incomplete.
/// </summary>
/// <remarks>
/// The bytes stay readable until <see cref="Dispose"/>, even if retention deletes the segment meanwhile. A slice holds
/// no descriptor, because one response may have more slices than the process has descriptors. So a read can fail once
/// the log is closed.
/// </remarks>
public sealed class LogSlice : IRecordsSource
{
    private readonly LogSegments _segments;
    private readonly LazyFile _file;
    private readonly int _position;
    private readonly BufferedRange? _buffered;
    private Segment? _segment;
    private IDiskFile? _heldFile;

    internal LogSlice(LogSegments segments, Segment segment, int position, int length, BufferedRange? buffered = null)
    {
        _buffered = buffered;
        _segments = segments;
        _segment = segment;
        _file = segment.File;
        _position = position;
        Length = length;
        ArrivalMs = segment.ArrivalMs;
    }

    public int Length { get; }

    /// <summary>A time by which all these records had reached the partition.</summary>
    public long ArrivalMs { get; }

    /// <summary>The time since <see cref="ArrivalMs"/>.</summary>
    public TimeSpan Age => TimeSpan.FromMilliseconds(_segments.Folder.Environment.NowMs - ArrivalMs);

    public bool IsInMemory => _buffered is not null;

    public bool WasCached { get; internal init; }

    /// <summary>Copies bytes from <paramref name="position"/>, counted from the slice's start.</summary>
    /// <returns>
    /// Bytes copied; fewer than requested at the slice's end, or where a truncation has cut the file.
    /// </returns>
    public int Read(int position, Span<byte> destination)
    {
        ObjectDisposedException.ThrowIf(_segment is null, this);
        if (position < 0 || position >= Length)
        {
            return 0;
        }

        destination = destination[..Math.Min(destination.Length, Length - position)];
        if (_buffered is { } buffered)
        {
            buffered.Buffer.Span.Slice(buffered.Start + position, destination.Length).CopyTo(destination);
            return destination.Length;
        }
        try
        {
            return _file.Read(_position + position, destination);
        }
        catch (Exception error) when (error.IsDiskError())
        {
            throw _segments.Folder.Fail(error);
        }
    }

    public bool TryGetFile([NotNullWhen(true)] out SafeFileHandle? file, out long start)
    {
        ObjectDisposedException.ThrowIf(_segment is null, this);
        _heldFile ??= _file.HoldIfOpen();
        file = _heldFile?.Handle;
        start = _position;
        if (file is null)
        {
            ReleaseFile();
        }

        return file is not null;
    }

    public void ReleaseFile()
    {
        var heldFile = Interlocked.Exchange(ref _heldFile, null);
        if (heldFile is not null)
        {
            _file.Release();
        }
    }

    public byte[] ToArray()
    {
        var bytes = new byte[Length];
        var read = Read(0, bytes);
        return read == bytes.Length ? bytes : bytes[..read];
    }

    public void Dispose()
    {
        var segment = Interlocked.Exchange(ref _segment, null);
        if (segment is null)
        {
            return;
        }

        _buffered?.Buffer.Dispose();
        ReleaseFile();
        _segments.Release(segment);
    }
}
