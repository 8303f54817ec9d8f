using System.Text;
using CsvHelper;

namespace Milena.Connectors.Files;

/// <summary>How a file is split into rows and cells.</summary>
/// <param name="Escape">
/// The character that escapes a quote in a quoted cell; 0 if quotes are only escaped by doubling them.
/// </param>
/// <param name="HasLineBreaks">
/// Whether quoted cells may contain line breaks. False for a file with an unclosed quote, which would swallow the rest
/// of the file.
/// </param>
/// <param name="SkippedLines">How many lines stand before the first row.</param>
/// <param name="LineEnd">The character that ends those lines.</param>
internal sealed record CsvDialect(
    Encoding Encoding,
    char Separator,
    char Quote,
    char Escape,
    bool HasQuotes,
    bool HasLineBreaks,
    bool TrimsSpaces,
    int SkippedLines,
    char LineEnd)
{
    /// <summary>The longest row, in bytes.</summary>
    public const int MaxRowLength = 16 << 20;

    /// <summary>Whether text outside quotes is discarded.</summary>
    public bool HasStrictQuotes { get; init; }

    private string WhitespaceCharacters => Separator == '\t' ? " " : " \t";

    /// <param name="malformed">Called before the reader returns a row whose quotes are wrong.</param>
    public CsvReader Open(OpenedFile file, Action<CsvMalformedRecord>? malformed = null)
    {
        var text = Charsets.OpenText(file, Encoding);
        try
        {
            if (SkippedLines > 0)
            {
                text = new BufferedStream(text);
                SkipLines(text);
            }

            return CsvReader.Create(Translate(text), CreateReaderOptions(malformed));
        }
        catch
        {
            text.Dispose();
            throw;
        }
    }

    /// <summary>The text in the form of RFC 4180, which the parser reads.</summary>
    public Stream Translate(Stream text)
    {
        if (Escape != '\0')
        {
            text = new BackslashStream(text, (byte)Escape, (byte)Quote);
        }

        return HasStrictQuotes ? new StrictQuotesStream(text, (byte)Separator, (byte)Quote, HasLineBreaks) : text;
    }

    public CsvReaderOptions CreateReaderOptions(Action<CsvMalformedRecord>? malformed = null) => new()
    {
        HasHeader = false,
        Separator = Separator,
        Quote = Quote,
        Mode = HasQuotes ? CsvMode.Rfc4180 : CsvMode.NoEscape,
        AllowLineBreaksInQuotes = HasLineBreaks,
        TrimWhitespace = TrimsSpaces && Separator != ' ',
        WhitespaceCharacters = WhitespaceCharacters,
        MaxRecordSize = MaxRowLength,
        TrackLineNumbers = true,
        Encoding = Encoding.UTF8,
        OnMalformedRecord = malformed,
    };

    private void SkipLines(Stream text)
    {
        var remaining = SkippedLines;
        while (remaining > 0)
        {
            var character = text.ReadByte();
            if (character < 0)
            {
                return;
            }

            if (character == LineEnd)
            {
                remaining--;
            }
        }
    }
}
