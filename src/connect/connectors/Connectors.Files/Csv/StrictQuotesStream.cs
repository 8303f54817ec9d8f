namespace Milena.Connectors.Files;

/// <summary>
/// Discards all text outside quotes, except separators and line breaks. The quoted parts of a cell are joined.
/// </summary>
/// <param name="hasLineBreaks">Whether a quoted cell may continue on the next line.</param>
internal sealed class StrictQuotesStream(Stream inner, byte separator, byte quote, bool hasLineBreaks)
    : FilterStream(new BufferedStream(inner))
{
    private Place _state;

    /// <summary>The second of two bytes, until it is written; -1 for none.</summary>
    private int _pending = -1;

    private enum Place
    {
        BeforeQuotes,
        InQuotes,

        /// <summary>
        /// Right after a quote that either closes the text or is the first of a pair. It is not written yet.
        /// </summary>
        AtQuote,

        /// <summary>After the closing quote, which is not written yet: another quoted part may follow.</summary>
        AfterQuotes,
    }

    public override int Read(Span<byte> buffer)
    {
        var written = 0;
        while (written < buffer.Length)
        {
            var character = ReadFilteredByte();
            if (character < 0)
            {
                break;
            }

            buffer[written++] = (byte)character;
        }

        return written;
    }

    /// <returns>-1 at the end.</returns>
    private int ReadFilteredByte()
    {
        if (_pending >= 0)
        {
            var second = _pending;
            _pending = -1;
            return second;
        }

        while (true)
        {
            var character = Inner.ReadByte();
            var endsLine = character is < 0 or '\n' or '\r';
            switch (_state)
            {
                case Place.BeforeQuotes when character == quote:
                    _state = Place.InQuotes;
                    return character;
                case Place.BeforeQuotes when endsLine || character == separator:
                    return character;
                case Place.InQuotes when character == quote:
                    _state = Place.AtQuote;
                    break;
                case Place.InQuotes:
                    _state = endsLine && !hasLineBreaks ? Place.BeforeQuotes : Place.InQuotes;
                    return character;
                case Place.AtQuote when character == quote:
                    _state = Place.InQuotes;
                    _pending = character;
                    return quote;
                case Place.AtQuote or Place.AfterQuotes when endsLine || character == separator:
                    _state = Place.BeforeQuotes;
                    _pending = character;
                    return quote;
                case Place.AtQuote or Place.AfterQuotes:
                    _state = character == quote ? Place.InQuotes : Place.AfterQuotes;
                    break;
            }
        }
    }
}
