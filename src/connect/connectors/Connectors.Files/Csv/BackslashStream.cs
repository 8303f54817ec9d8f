namespace Milena.Connectors.Files;

/// <summary>
/// Translates backslash escapes in quoted cells to RFC 4180: an escaped quote becomes two quotes, and two backslashes
/// become one.
/// </summary>
internal sealed class BackslashStream(Stream inner, byte escape, byte quote) : FilterStream(inner)
{
    private readonly byte[] _input = new byte[32 << 10];
    private int _start;
    private int _end;
    private bool _isQuoted;

    /// <summary>The second quote of a pair, until it is written; 0 for none.</summary>
    private byte _pending;

    public override int Read(Span<byte> buffer)
    {
        var written = 0;
        while (written < buffer.Length)
        {
            if (_pending != 0)
            {
                buffer[written++] = _pending;
                _pending = 0;
                continue;
            }

            // An escape has two bytes, so both must be in the buffer.
            if (_end - _start < 2)
            {
                RefillBuffer();
            }

            if (_start == _end)
            {
                break;
            }

            var character = _input[_start++];
            if (character == escape && _isQuoted && IsNextByteEscapable())
            {
                character = _input[_start++];
                _pending = character == quote ? quote : (byte)0;
            }
            else if (character == quote)
            {
                _isQuoted = !_isQuoted;
            }

            buffer[written++] = character;
        }

        return written;
    }

    private bool IsNextByteEscapable() => _start < _end && (_input[_start] == quote || _input[_start] == escape);

    private void RefillBuffer()
    {
        _input.AsSpan(_start, _end - _start).CopyTo(_input);
        _end -= _start;
        _start = 0;
        _end += Inner.Read(_input.AsSpan(_end));
    }
}
