using System.Buffers;

namespace Milena.RestProxy.V3.Producing;

/// <summary>
/// Finds the end of a JSON object that arrives in pieces. It tracks only braces and strings; the parser validates the
/// object later.
/// </summary>
internal struct ObjectScanner
{
    private static readonly SearchValues<byte> BraceOrQuote = SearchValues.Create("{}\""u8);
    private static readonly SearchValues<byte> QuoteOrBackslash = SearchValues.Create("\"\\"u8);

    private int _depth;
    private bool _isInString;
    private bool _isEscaped;

    /// <summary>Whether an object has begun and not ended.</summary>
    public readonly bool IsInside => _depth > 0;

    /// <param name="bytes">The bytes that follow those of the previous call.</param>
    /// <returns>The number of these bytes up to the object's end; -1 if it does not end in them.</returns>
    public int FindEnd(ReadOnlySpan<byte> bytes)
    {
        for (var position = 0; position < bytes.Length; position++)
        {
            if (_isEscaped)
            {
                _isEscaped = false;
                continue;
            }

            var delimiters = _isInString ? QuoteOrBackslash : BraceOrQuote;
            var distance = bytes[position..].IndexOfAny(delimiters);
            if (distance < 0)
            {
                return -1;
            }

            position += distance;
            switch (bytes[position])
            {
                case (byte)'"':
                    _isInString = !_isInString;
                    break;
                case (byte)'\\':
                    _isEscaped = true;
                    break;
                case (byte)'{':
                    _depth++;
                    break;
                case (byte)'}':
                    _depth--;
                    if (_depth == 0)
                    {
                        return position + 1;
                    }

                    break;
            }
        }

        return -1;
    }
}
