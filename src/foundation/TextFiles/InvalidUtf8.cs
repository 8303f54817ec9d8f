using System.Buffers;
using System.Text.Unicode;

namespace Milena.TextFiles;

/// <summary>The first place at which a text is not valid UTF-8.</summary>
/// <param name="IsCutOff">
/// Whether the only error is an incomplete character at the end, as in a file that is still being written.
/// </param>
public sealed record InvalidUtf8(long Line, bool IsCutOff)
{
    private const int BlockBytes = 64 << 10;

    /// <summary>A sample of the text that starts at the invalid line.</summary>
    internal byte[] Sample { get; private init; } = [];

    /// <summary>Whether most lines end with a carriage return alone, as those of the classic Macintosh do.</summary>
    internal bool HasMacLines { get; private init; }

    /// <summary>Finds the first place in a text that is not UTF-8.</summary>
    /// <returns>Null if the whole text is valid.</returns>
    public static InvalidUtf8? Find(Func<Stream> open, CancellationToken cancellation = default)
    {
        using var text = open();
        var block = new byte[BlockBytes];
        var characters = new char[BlockBytes];
        var carriedBytes = 0;
        var lineFeeds = 0L;
        var carriageReturns = 0L;
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            var count = carriedBytes
                + text.ReadAtLeast(block.AsSpan(carriedBytes), block.Length - carriedBytes, throwOnEndOfStream: false);
            var isLast = count < block.Length;
            var status = Utf8.ToUtf16(
                block.AsSpan(0, count),
                characters,
                out var validBytes,
                out _,
                replaceInvalidSequences: false,
                isFinalBlock: false);
            lineFeeds += block.AsSpan(0, validBytes).Count((byte)'\n');
            carriageReturns += block.AsSpan(0, validBytes).Count((byte)'\r');
            var hasLeftoverBytes = isLast && validBytes < count;
            if (status == OperationStatus.InvalidData || hasLeftoverBytes)
            {
                var nextBlock = new byte[BlockBytes];
                var nextCount = text.ReadAtLeast(nextBlock, nextBlock.Length, throwOnEndOfStream: false);
                var lineStart = block.AsSpan(0, validBytes).LastIndexOfAny("\r\n"u8) + 1;
                byte[] sample = [.. block.AsSpan(lineStart..count), .. nextBlock.AsSpan(0, nextCount)];

                var allCarriageReturns = carriageReturns + sample.AsSpan().Count((byte)'\r');
                var allLineFeeds = lineFeeds + sample.AsSpan().Count((byte)'\n');
                var hasMacLines = allCarriageReturns > 2 * allLineFeeds;
                var linesBefore = hasMacLines ? carriageReturns : lineFeeds;
                return new InvalidUtf8(linesBefore + 1, IsCutOff: status == OperationStatus.NeedMoreData)
                {
                    Sample = sample,
                    HasMacLines = hasMacLines,
                };
            }

            if (isLast)
            {
                return null;
            }

            // A character may lie across the border of two blocks.
            block.AsSpan(validBytes..count).CopyTo(block);
            carriedBytes = count - validBytes;
        }
    }
}
