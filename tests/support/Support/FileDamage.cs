using Milena.Model;

namespace Milena.Support;

/// <summary>What failing disks do to files.</summary>
public static class FileDamage
{
    // The kinds of damage. Any other kind flips a bit anywhere in the file.
    private const int Delete = 0;
    private const int FlipHeaderBit = 1;
    private const int Truncate = 2;
    private const int ZeroBlock = 3;

    /// <summary>Flips a bit, zeroes a block, cuts the file or deletes it.</summary>
    /// <returns>What was done, for the message of a failure.</returns>
    public static string Apply(FaultyDisk disk, string path, Random random)
    {
        var bytes = RemovePadding(disk.Content(path));
        var kind = bytes.Length == 0 ? Delete : random.Next(6);
        if (kind == Delete)
        {
            disk.DeleteFile(path);
            return $"deleted {path}";
        }

        // The CRC does not cover the first bytes of a batch, so damage them more often.
        var at = kind == FlipHeaderBit ? random.Next(Math.Min(17, bytes.Length)) : random.Next(bytes.Length);
        using var file = disk.Open(path, Storage.FileOpenMode.Existing);
        string action;
        switch (kind)
        {
            case Truncate:
                at = random.Next(3) == 0 ? 0 : at;
                file.SetLength(at);
                action = "cut";
                break;
            case ZeroBlock:
                file.Write(at, new byte[Math.Min(512, bytes.Length - at)]);
                action = "zeroed";
                break;
            default:
                file.Write(at, [(byte)(bytes[at] ^ (1 << random.Next(8)))]);
                action = "flipped";
                break;
        }

        file.Sync();
        return $"{action} {path} at {at} of {bytes.Length}";
    }

    /// <summary>Padding can be most of a segment's file, and damage to it tests little.</summary>
    private static byte[] RemovePadding(byte[] content)
    {
        var paddingBytes = SegmentPadding.CountAtEnd(content, position: 0);
        return paddingBytes < SegmentPadding.Period ? content : content[..^paddingBytes];
    }
}
