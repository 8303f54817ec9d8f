using System.Text;

namespace Milena.Platform.Text;

/// <summary>Reads the lines of a pipe or a long file. A byte order mark decides the encoding.</summary>
/// <remarks>
/// A line with invalid bytes throws an <see cref="EncodingException"/>. The stream stays open.
/// </remarks>
/// <param name="charset">The encoding without a byte order mark; null for UTF-8.</param>
internal sealed class TextLines(Stream stream, Encoding? charset = null) : TextReader
{
    /// <summary>
    /// A noncharacter that stands for invalid bytes. A decoder that throws would lose the valid lines in its buffer.
    /// </summary>
    private const char InvalidBytes = '\uFDEF';

    private static readonly DecoderReplacementFallback Marking = new($"{InvalidBytes}");

    private readonly StreamReader _reader =
        new(stream, Encodings.WithFallback(charset ?? Encoding.UTF8, Marking), leaveOpen: true);

    private long _lineNumber;

    public override string? ReadLine() => CheckLine(_reader.ReadLine());

    public override Task<string?> ReadLineAsync() => ReadLineAsync(CancellationToken.None).AsTask();

    public override async ValueTask<string?> ReadLineAsync(CancellationToken cancellationToken) =>
        CheckLine(await _reader.ReadLineAsync(cancellationToken).ConfigureAwait(false));

    public override int Read() => throw new NotSupportedException("Only whole lines are checked.");

    protected override void Dispose(bool disposing)
    {
        _reader.Dispose();
        base.Dispose(disposing);
    }

    private string? CheckLine(string? line)
    {
        if (line is null)
        {
            return null;
        }

        _lineNumber++;

        // After a byte order mark, the reader takes a standard encoding, which has its own replacement.
        var encoding = _reader.CurrentEncoding;
        var replacement = Marking.Equals(encoding.DecoderFallback) ? InvalidBytes : '\uFFFD';

        // UTF-16 without a byte order mark is often valid UTF-8, but with zeros.
        if (line.Contains(replacement) || (_lineNumber == 1 && line.Contains('\0')))
        {
            throw new EncodingException(_lineNumber, Encodings.NameOf(encoding));
        }

        // Files that were joined have a byte order mark at the start of each.
        return line.TrimStart('\uFEFF');
    }
}
