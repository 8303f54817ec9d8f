using System.Text;
using Milena.Platform.Text;

namespace Milena.Connectors.Files;

/// <summary>The first place at which a file is not valid in an encoding.</summary>
/// <param name="Block">The bytes around that place.</param>
/// <param name="IsCutOff">Whether the file only ends within a character, as while it is being written.</param>
/// <param name="FollowsNonAsciiLines">Whether earlier lines show that the encoding is the right one.</param>
internal sealed record InvalidBytes(long Line, byte[] Block, bool IsCutOff, bool FollowsNonAsciiLines)
{
    private const int BlockBytes = 32 << 10;

    /// <summary>Whether the file is in the encoding after all, and only damaged or incomplete.</summary>
    public bool IsDamage => IsCutOff || FollowsNonAsciiLines;

    /// <returns>Null if all bytes are valid.</returns>
    public static InvalidBytes? Find(Stream content, Encoding encoding, CancellationToken cancellation)
    {
        var decoder = Encodings.WithFallback(encoding, DecoderFallback.ExceptionFallback).GetDecoder();
        var block = new byte[BlockBytes];
        var text = new char[encoding.GetMaxCharCount(BlockBytes)];
        var line = 1L;
        var hasNonAsciiLines = false;
        var count = BlockBytes;
        var isAtEnd = false;
        try
        {
            while (count == BlockBytes)
            {
                cancellation.ThrowIfCancellationRequested();
                count = content.ReadAtLeast(block, BlockBytes, throwOnEndOfStream: false);
                CountLines(text.AsSpan(0, decoder.GetChars(block.AsSpan(0, count), text, flush: false)));
            }

            isAtEnd = true;
            decoder.GetChars([], text, flush: true);
            return null;
        }
        catch (DecoderFallbackException e)
        {
            CountLines(isAtEnd ? "" : encoding.GetString(block, 0, Math.Clamp(e.Index, 0, count)));
            return new InvalidBytes(line, block[..count], isAtEnd, hasNonAsciiLines);
        }

        void CountLines(ReadOnlySpan<char> valid)
        {
            line += valid.Count('\n');
            hasNonAsciiLines = hasNonAsciiLines || !Ascii.IsValid(valid[..(valid.LastIndexOf('\n') + 1)]);
        }
    }
}
