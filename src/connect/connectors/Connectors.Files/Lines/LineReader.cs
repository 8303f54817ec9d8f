using System.Text;

namespace Milena.Connectors.Files;

/// <summary>
/// Reads a growing file line by line, and tracks the position after each line. A line is returned only when its line
/// break has been written.
/// </summary>
/// <param name="position">The stream's position in the file.</param>
internal sealed class LineReader(Stream stream, int maxLineBytes, long position = 0) : IDisposable
{
    private const int InitialBufferSize = 64 << 10;

    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false);

    private byte[] _buffer = new byte[InitialBufferSize];
    private int _start;
    private int _end;

    /// <summary>How many unread bytes are already known to contain no line break.</summary>
    private int _searchedLength;

    /// <summary>The position after the last line that was read.</summary>
    public long Position { get; private set; } = position;

    /// <summary>The position of the first line that was not valid UTF-8; null if all lines were valid.</summary>
    public long? FirstInvalidLinePosition { get; private set; }

    /// <returns>False if no complete line is available yet.</returns>
    /// <exception cref="InvalidDataException">A line is too long.</exception>
    public bool TryRead(out string line)
    {
        while (true)
        {
            var rest = _buffer.AsSpan(_start, _end - _start);
            var lineBreak = rest[_searchedLength..].IndexOf((byte)'\n');
            if (lineBreak >= 0)
            {
                var length = _searchedLength + lineBreak;
                var bytes = rest[..length];
                var content = bytes.EndsWith((byte)'\r') ? bytes[..^1] : bytes;
                line = Utf8.GetString(content);
                if (FirstInvalidLinePosition is null && !System.Text.Unicode.Utf8.IsValid(bytes))
                {
                    FirstInvalidLinePosition = Position;
                }

                Consume(length + 1);
                return true;
            }

            _searchedLength = rest.Length;
            if (!TryFillBuffer())
            {
                line = "";
                return false;
            }
        }
    }

    /// <summary>Reads the last line of a complete file, if that line has no line break.</summary>
    public bool TryReadUnterminatedLine(out string line)
    {
        var length = _end - _start;
        line = Utf8.GetString(_buffer.AsSpan(_start, length));
        Consume(length);
        return length > 0;
    }

    /// <summary>Skips a line that is too long.</summary>
    public void SkipLine()
    {
        do
        {
            var lineBreak = _buffer.AsSpan(_start, _end - _start).IndexOf((byte)'\n');
            if (lineBreak >= 0)
            {
                Consume(lineBreak + 1);
                return;
            }

            Consume(_end - _start);
        }
        while (TryFillBuffer());
    }

    public void Dispose() => stream.Dispose();

    private void Consume(int count)
    {
        Position += count;
        _start += count;
        _searchedLength = 0;
    }

    /// <returns>False at the end of the file.</returns>
    private bool TryFillBuffer()
    {
        if (_start > 0)
        {
            _buffer.AsSpan(_start, _end - _start).CopyTo(_buffer);
            _end -= _start;
            _start = 0;
        }

        if (_end == _buffer.Length)
        {
            if (_end >= maxLineBytes)
            {
                throw new InvalidDataException($"The line at byte {Position} is longer than {maxLineBytes} bytes.");
            }

            Array.Resize(ref _buffer, _buffer.Length * 2);
        }

        var read = stream.Read(_buffer.AsSpan(_end));
        _end += read;
        return read > 0;
    }
}
