using System.Buffers;
using Microsoft.Win32.SafeHandles;

namespace Milena.Connectors.S3;

/// <summary>
/// Keeps the bytes of objects that are not complete: up to a limit in memory, and beyond it in one temporary file.
/// </summary>
/// <remarks>Supports one writer at a time, and concurrent readers.</remarks>
internal sealed class StagingArea(long memoryLimit) : IDisposable
{
    public const int BlockBytes = 32 * 1024;

    private readonly Stack<long> _freePositions = new();
    private SafeFileHandle? _file;
    private long _fileEnd;

    /// <summary>The bytes of full blocks in memory.</summary>
    public long BytesInMemory { get; private set; }

    /// <summary>The bytes of full blocks in the file.</summary>
    public long BytesInFile => _fileEnd - ((long)_freePositions.Count * BlockBytes);

    /// <summary>Takes ownership of a full block that was rented from the shared array pool.</summary>
    public StagedBlock StoreBlock(byte[] block)
    {
        if (BytesInMemory + BlockBytes <= memoryLimit)
        {
            BytesInMemory += BlockBytes;
            return new StagedBlock(block, 0);
        }

        if (!_freePositions.TryPop(out var position))
        {
            position = _fileEnd;
            _fileEnd += BlockBytes;
        }

        _file ??= CreateFile();
        RandomAccess.Write(_file, block.AsSpan(0, BlockBytes), position);
        ArrayPool<byte>.Shared.Return(block);
        return new StagedBlock(null, position);
    }

    public void Free(StagedBlock block)
    {
        if (block.Bytes is null)
        {
            _freePositions.Push(block.Place);
            return;
        }

        BytesInMemory -= BlockBytes;
        ArrayPool<byte>.Shared.Return(block.Bytes);
    }

    /// <summary>Reads from within one block.</summary>
    public int Read(StagedBlock block, int at, Span<byte> into)
    {
        into = into[..Math.Min(into.Length, BlockBytes - at)];
        if (block.Bytes is null)
        {
            return RandomAccess.Read(_file!, into, block.Place + at);
        }

        block.Bytes.AsSpan(at, into.Length).CopyTo(into);
        return into.Length;
    }

    public void Dispose() => _file?.Dispose();

    /// <summary>A temporary file that disappears with its handle.</summary>
    public static SafeFileHandle CreateFile()
    {
        var path = Path.Combine(Path.GetTempPath(), $"milena-s3-{Guid.NewGuid():N}");
        var file = File.OpenHandle(
            path, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.Delete, FileOptions.DeleteOnClose);
        if (!OperatingSystem.IsWindows())
        {
            // Unlink the file, so that it disappears with the process, even if that is killed.
            File.Delete(path);
        }

        return file;
    }
}

/// <param name="Bytes">Null where the block is in the file.</param>
/// <param name="Place">The block's position in the file.</param>
internal readonly record struct StagedBlock(byte[]? Bytes, long Place);
