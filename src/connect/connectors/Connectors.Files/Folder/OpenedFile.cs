using System.IO.Compression;
using System.Security.Cryptography;
using Microsoft.Win32.SafeHandles;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>
/// An open file that can be read several times. Bytes that are appended after it was opened are not visible.
/// </summary>
internal sealed class OpenedFile : IDisposable
{
    /// <summary>How many bytes at the start and at the end make the fingerprint.</summary>
    private const int FingerprintBytes = 4096;

    /// <summary>Ctrl+Z, the end-of-file marker that DOS programs write.</summary>
    private const byte EndMark = 0x1A;

    private readonly SafeFileHandle _handle;

    /// <exception cref="IOException">The file cannot be read, or is gone.</exception>
    /// <exception cref="UnauthorizedAccessException">The file may not be read.</exception>
    public OpenedFile(FoundFile found, IPluginContext context)
    {
        _handle = context.OpenFile(found.Path, options: FileOptions.SequentialScan);
        Found = found with { Length = RandomAccess.GetLength(_handle), Modified = File.GetLastWriteTimeUtc(_handle) };
    }

    public FoundFile Found { get; }

    public string Name => Found.Name;

    /// <summary>The task sets it from the stored offset. The format that opens the file guesses the rest.</summary>
    public FileLayout Layout { get; set; } = FileLayout.Unknown;

    /// <summary>
    /// The number of the last record that is known to be sent or reported as dropped. Bad records up to it are not
    /// reported again.
    /// </summary>
    public long LastHandledRecord { get; set; }

    /// <summary>
    /// Whether invalid bytes are replaced. If false, a file with invalid bytes is refused, so that the user can correct
    /// it before any of it is sent.
    /// </summary>
    public bool ReplacesInvalidBytes { get; set; }

    public long ModifiedMs => new DateTimeOffset(Found.Modified).ToUnixTimeMilliseconds();

    /// <summary>The bytes, unpacked where the name ends in <c>.gz</c>.</summary>
    /// <exception cref="DataException">The file's compression is not supported.</exception>
    public Stream OpenContent()
    {
        var window = new FileWindow(_handle, Found.Length);
        return Path.GetExtension(Name).ToLowerInvariant() switch
        {
            ".gz" => new GZipStream(window, CompressionMode.Decompress),
            ".bz2" or ".lz4" or ".snappy" or ".z" or ".zst" or ".xz" =>
                throw new DataException(
                    $"{Name} is packed in a format that is not supported. Pack it as .gz, or not at all."),
            _ => window,
        };
    }

    /// <summary>
    /// The content without the Ctrl+Z at its end, if there is one. A compressed file keeps its Ctrl+Z.
    /// </summary>
    public Stream OpenWithoutEndMark()
    {
        var content = OpenContent();
        Span<byte> last = stackalloc byte[1];
        var hasEndMark = content is FileWindow { Length: > 0 }
            && RandomAccess.Read(_handle, last, Found.Length - 1) == 1
            && last[0] == EndMark;
        return hasEndMark ? new FileWindow(_handle, Found.Length - 1) : content;
    }

    /// <summary>
    /// Whether the file has been written to since it was opened. Another file that has replaced it does not count.
    /// </summary>
    public bool HasChanged() =>
        RandomAccess.GetLength(_handle) != Found.Length || File.GetLastWriteTimeUtc(_handle) != Found.Modified;

    /// <summary>
    /// Hashes the start and the end of a prefix of the file, to detect whether that prefix has changed since it was
    /// read.
    /// </summary>
    /// <param name="length">The length of the prefix; at most the length of the file.</param>
    public string ComputeFingerprint(long length)
    {
        var count = (int)Math.Min(length, FingerprintBytes);
        var bytes = new byte[count * 2];
        var read = RandomAccess.Read(_handle, bytes.AsSpan(0, count), 0);
        read += RandomAccess.Read(_handle, bytes.AsSpan(read, count), length - count);
        return Convert.ToHexStringLower(SHA256.HashData(bytes.AsSpan(0, read)).AsSpan(0, 8));
    }

    /// <summary>
    /// Whether a position lies in the middle of a line. In UTF-16, a line break has two bytes, one of which is 0.
    /// </summary>
    public bool IsWithinLine(long at)
    {
        Span<byte> around = stackalloc byte[4];
        if (at < 2 || at >= Found.Length || Path.GetExtension(Name).Equals(".gz", StringComparison.OrdinalIgnoreCase))
        {
            return false;
        }

        var read = RandomAccess.Read(_handle, around, at - 2);
        var followsLineBreak = around[..2] is [_, (byte)'\n'] or [(byte)'\n', 0];
        var precedesLineBreak = around[2] is (byte)'\n' or (byte)'\r';
        var precedesWideLineBreak = read == around.Length && around[2..] is [0, (byte)'\n' or (byte)'\r'];
        return !followsLineBreak && !precedesLineBreak && !precedesWideLineBreak;
    }

    public void Dispose() => _handle.Dispose();

    /// <summary>
    /// A stream over a fixed number of bytes at the start of a file, to which other programs may still append.
    /// </summary>
    private sealed class FileWindow(SafeFileHandle handle, long length) : Stream
    {
        private long _position;

        public override bool CanRead => true;

        public override bool CanSeek => false;

        public override bool CanWrite => false;

        public override long Length => length;

        public override long Position
        {
            get => _position;
            set => throw new NotSupportedException();
        }

        public override int Read(Span<byte> buffer)
        {
            var read = RandomAccess.Read(handle, buffer[..(int)Math.Min(buffer.Length, length - _position)], _position);
            _position += read;
            return read;
        }

        public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

        public override void Flush()
        {
        }

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
    }
}
