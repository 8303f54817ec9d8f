using Milena.Model;

namespace Milena.Support;

/// <summary>Reads the segment files of a node that runs or was killed.</summary>
public static class SegmentFile
{
    /// <summary>Returns the bytes before the padding. If the batches end at other bytes, it returns all.</summary>
    public static byte[] ReadWithoutPadding(string path)
    {
        var bytes = File.ReadAllBytes(path);
        var end = 0;
        while (RecordBatchHeader.TryRead(bytes.AsSpan(end), out var header) == ErrorCode.None
            && header.SizeInBytes <= bytes.Length - end)
        {
            end += header.SizeInBytes;
        }

        var following = bytes.AsSpan(end, Math.Min(SegmentPadding.Period, bytes.Length - end));
        return SegmentPadding.Matches(following, end) ? bytes[..end] : bytes;
    }
}
