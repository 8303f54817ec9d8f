using System.Diagnostics;

namespace Milena.Connectors.Files;

/// <summary>A rotated file that was read to its end. A second writer may still append to it.</summary>
/// <param name="reader">Owns <paramref name="file"/>.</param>
/// <param name="fingerprint">Tells appended lines from a later rotation that overwrites the file.</param>
internal sealed class FinishedFile(LineReader reader, FileStream file, string? fingerprint) : IDisposable
{
    /// <summary>Limited, because a deleted file keeps its disk space while it is open.</summary>
    private static readonly TimeSpan WatchDuration = TimeSpan.FromHours(1);

    private readonly long _finishedAt = Stopwatch.GetTimestamp();

    public long EndPosition { get; } = reader.Position;

    public bool IsExpired => Stopwatch.GetElapsedTime(_finishedAt) > WatchDuration;

    public bool HasGrown() =>
        file.Length > EndPosition
        && FileHead.Read(file.SafeFileHandle).GetFingerprintBefore(EndPosition) == fingerprint;

    public void Dispose() => reader.Dispose();
}
