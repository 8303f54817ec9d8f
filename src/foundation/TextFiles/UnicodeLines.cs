using System.Text;

namespace Milena.TextFiles;

/// <summary>
/// Reads lines one at a time from a stream that is too large or too slow to read at once. It never guesses a code page.
/// </summary>
/// <remarks>
/// Only lines can be read. A line with invalid bytes throws an <see cref="EncodingException"/>. The stream stays open.
/// </remarks>
public sealed class UnicodeLines : TextReader
{
    private readonly StreamReader _reader;
    private readonly Comments? _comments;

    /// <summary>Creates a reader for the lines of a stream.</summary>
    /// <param name="usual">The encoding to use if none is detected; null for UTF-8.</param>
    /// <param name="comments">
    /// The comment syntax. Invalid bytes are tolerated in a comment that starts on their line.
    /// </param>
    public UnicodeLines(Stream stream, Encoding? usual = null, Comments? comments = null)
    {
        _comments = comments;
        // A pipe cannot be rewound after sampling, so there UTF-16 is detected only by its byte order mark.
        if (stream.CanSeek)
        {
            Span<byte> head = stackalloc byte[Encodings.HeadBytes];
            var count = stream.ReadAtLeast(head, head.Length, throwOnEndOfStream: false);
            stream.Position -= count;
            usual = Encodings.FindWide(head[..count]) ?? usual;
        }

        _reader = new StreamReader(
            stream, Encodings.WithFallback(usual ?? Encoding.UTF8, TextFile.MarkingFallback), leaveOpen: true);
    }

    /// <summary>The number of the line that was read last, from 1.</summary>
    public long Line { get; private set; }

    /// <inheritdoc/>
    public override string? ReadLine() => CountAndValidateLine(_reader.ReadLine());

    /// <inheritdoc/>
    public override async Task<string?> ReadLineAsync() =>
        await ReadLineAsync(CancellationToken.None).ConfigureAwait(false);

    /// <inheritdoc/>
    public override async ValueTask<string?> ReadLineAsync(CancellationToken cancellationToken) =>
        CountAndValidateLine(await _reader.ReadLineAsync(cancellationToken).ConfigureAwait(false));

    /// <summary>Not supported, because only whole lines are checked.</summary>
    /// <exception cref="NotSupportedException">Always.</exception>
    public override int Read() => throw new NotSupportedException("Only whole lines are checked.");

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        _reader.Dispose();
        base.Dispose(disposing);
    }

    private string? CountAndValidateLine(string? line)
    {
        if (line is null)
        {
            return null;
        }

        Line++;
        if (!line.Contains(TextFile.InvalidBytesMarker))
        {
            return line;
        }

        var withoutComments = _comments?.Blank(line) ?? line;
        if (withoutComments.Contains(TextFile.InvalidBytesMarker))
        {
            throw new EncodingException($"Line {Line} is not in UTF-8. {TextFile.SaveAsUtf8Advice}");
        }

        return line.Replace(TextFile.InvalidBytesMarker, '\uFFFD');
    }
}
