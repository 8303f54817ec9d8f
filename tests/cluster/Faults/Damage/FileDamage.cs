namespace Milena.Faults.Damage;

/// <summary>What a bad disk does to a file or folder.</summary>
public static class FileDamage
{
    private const int BlockBytes = 4096;

    /// <summary>The start of a batch has the fields that its CRC does not cover.</summary>
    private const int UncheckedBytes = 17;

    /// <summary>Flips a bit, zeroes a block, truncates or deletes. A folder or an empty file is deleted.</summary>
    /// <returns>A description of the damage for use in a message.</returns>
    public static string Inflict(string path, Random random)
    {
        if (Directory.Exists(path))
        {
            // Renamed first, because a running node may add files to it.
            var doomed = Path.Combine(Path.GetDirectoryName(Path.GetDirectoryName(path))!, "doomed");
            Directory.Move(path, doomed);
            Directory.Delete(doomed, recursive: true);
            return "deleted";
        }

        var kind = random.Next(5);
        if (kind == 0 || new FileInfo(path).Length == 0)
        {
            File.Delete(path);
            return "deleted";
        }

        using var file =
            new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        var position = random.NextInt64(Math.Max(1, UsedBytesOf(file)));
        var description = kind switch
        {
            1 => Truncate(file, position),
            2 => ZeroBlock(file, position / BlockBytes * BlockBytes),
            3 when path.EndsWith(".log", StringComparison.Ordinal) =>
                FlipBit(file, FindBatchStart(file, position) + random.Next(UncheckedBytes), random),
            _ => FlipBit(file, position, random),
        };
        // The damage must outlast a power cut.
        file.Flush(flushToDisk: true);
        return description;
    }

    /// <summary>The length without a segment's padding, or the zeros of a preallocated index.</summary>
    private static long UsedBytesOf(FileStream file)
    {
        var endOfBatches = file.Name.EndsWith(".log", StringComparison.Ordinal) ? FindBatchStart(file, file.Length) : 0;
        if (endOfBatches > 0)
        {
            return endOfBatches;
        }

        var bytes = new byte[file.Length];
        var read = file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
        return bytes.AsSpan(0, read).LastIndexOfAnyExcept((byte)0) + 1;
    }

    private static long FindBatchStart(FileStream file, long position)
    {
        var bytes = new byte[Model.RecordBatchHeader.Size];
        long start = 0;
        while (RandomAccess.Read(file.SafeFileHandle, bytes, start) == bytes.Length
            && Model.RecordBatchHeader.TryRead(bytes, out var header) == Model.ErrorCode.None
            && start + header.SizeInBytes <= position)
        {
            start += header.SizeInBytes;
        }

        return start;
    }

    private static string Truncate(FileStream file, long length)
    {
        var before = file.Length;
        file.SetLength(length);
        return $"truncated from {before} to {length} bytes";
    }

    private static string ZeroBlock(FileStream file, long position)
    {
        file.Position = position;
        file.Write(new byte[Math.Clamp(file.Length - position, 0, BlockBytes)]);
        return $"block at {position} zeroed";
    }

    private static string FlipBit(FileStream file, long position, Random random)
    {
        var bit = random.Next(8);
        file.Position = position;
        var value = file.ReadByte();
        file.Position = position;
        file.WriteByte((byte)(value ^ (1 << bit)));
        return $"bit {bit} of byte {position} flipped";
    }
}
