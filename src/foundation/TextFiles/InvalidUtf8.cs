using System.Buffers;
using System.Text.Unicode;

namespace Milena.TextFiles;

/// <summary>The first place at which a text is not valid UTF-8.</summary>
/// <param name="IsCutOff">Whether the only fault is that the text ends within a character, as a file may while a program writes it.</param>
public sealed record InvalidUtf8(long Line, bool IsCutOff)
{
    private const int BlockBytes = 64 << 10;

    /// <summary>The bytes from that line on.</summary>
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
        var kept = 0;
        var feeds = 0L;
        var returns = 0L;
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            var count = kept + text.ReadAtLeast(block.AsSpan(kept), block.Length - kept, throwOnEndOfStream: false);
            var isLast = count < block.Length;
            var status = Utf8.ToUtf16(block.AsSpan(0, count), characters, out var valid, out _, replaceInvalidSequences: false, isFinalBlock: false);
            feeds += block.AsSpan(0, valid).Count((byte)'\n');
            returns += block.AsSpan(0, valid).Count((byte)'\r');
            if (status == OperationStatus.InvalidData || (isLast && valid < count))
            {
                var more = new byte[BlockBytes];
                var moreCount = text.ReadAtLeast(more, more.Length, throwOnEndOfStream: false);
                byte[] sample = [.. block.AsSpan((block.AsSpan(0, valid).LastIndexOfAny("\r\n"u8) + 1)..count), .. more.AsSpan(0, moreCount)];
                var isMac = returns + sample.AsSpan().Count((byte)'\r') > 2 * (feeds + sample.AsSpan().Count((byte)'\n'));
                return new InvalidUtf8(1 + (isMac ? returns : feeds), status == OperationStatus.NeedMoreData)
                {
                    Sample = sample,
                    HasMacLines = isMac,
                };
            }

            if (isLast)
            {
                return null;
            }

            // A character may lie across the border of two blocks.
            block.AsSpan(valid..count).CopyTo(block);
            kept = count - valid;
        }
    }
}
