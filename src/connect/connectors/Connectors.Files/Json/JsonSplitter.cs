using System.Text.Json;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>
/// Splits a text into JSON values: the elements of an array, or consecutive values with or without line breaks. Only
/// one value is in memory at a time.
/// </summary>
/// <param name="text">The text, in UTF-8.</param>
internal sealed class JsonSplitter(Stream text) : IDisposable
{
    private const int InitialBufferSize = 64 << 10;
    private const int MaxValueLength = 64 << 20;
    private const byte RecordSeparator = 0x1E;

    private static readonly JsonReaderOptions Lenient = new()
    {
        CommentHandling = JsonCommentHandling.Allow,
        AllowTrailingCommas = true,
    };

    private byte[] _buffer = new byte[InitialBufferSize];
    private int _start;
    private int _end;
    private bool _isAtEnd;
    private bool _isInArray;
    private bool _isAtLineStart = true;

    /// <summary>The current line number, starting at 1.</summary>
    public long Line { get; private set; } = 1;

    /// <summary>The line of the first comment so far; null if there was none.</summary>
    public long? FirstCommentLine { get; private set; }

    /// <param name="value">Valid until the next call.</param>
    /// <returns>False at the end of the input.</returns>
    /// <exception cref="DataException">
    /// The JSON is malformed. The next call continues with the next line if that is safe, and otherwise returns false.
    /// </exception>
    public bool TryRead(out ReadOnlyMemory<byte> value)
    {
        value = default;
        while (true)
        {
            if (!TrySkipToNextValue())
            {
                if (_isInArray)
                {
                    throw SkipMalformedValue("The array does not end");
                }

                return false;
            }

            // Skip a comment like white space, so that the outer array's bracket is still recognized after it.
            var isComment = _buffer[_start] == '/';
            var length = BufferNextValue(isComment);
            value = _buffer.AsMemory(_start, length);
            Consume(length);
            if (!isComment)
            {
                return true;
            }
        }
    }

    public void Dispose() => text.Dispose();

    /// <summary>Reads until the next value or comment is whole in the buffer.</summary>
    /// <returns>Its length in bytes.</returns>
    private int BufferNextValue(bool isComment)
    {
        while (true)
        {
            int length;
            try
            {
                length = MeasureBufferedValue(isComment);
            }
            catch (JsonException e)
            {
                throw SkipMalformedValue(GetMessageWithoutPosition(e));
            }

            if (length > 0)
            {
                return length;
            }

            if (_isAtEnd)
            {
                throw SkipMalformedValue("The value does not end");
            }

            if (_end - _start >= MaxValueLength)
            {
                throw SkipMalformedValue($"The value is longer than {MaxValueLength} bytes");
            }

            TryFillBuffer();
        }
    }

    /// <summary>
    /// Removes the position from .NET's message: it counts from the start of the value, not of the file.
    /// </summary>
    private static string GetMessageWithoutPosition(JsonException e) =>
        e.Message.Split(" LineNumber:")[0].TrimEnd('.', ' ');

    /// <returns>0 if the buffer does not hold the whole value or comment.</returns>
    private int MeasureBufferedValue(bool isComment)
    {
        var reader = new Utf8JsonReader(_buffer.AsSpan(_start, _end - _start), _isAtEnd, new JsonReaderState(Lenient));
        while (reader.Read())
        {
            var token = reader.TokenType;
            if (token == JsonTokenType.Comment)
            {
                FirstCommentLine ??= Line + _buffer.AsSpan(_start, (int)reader.TokenStartIndex).Count((byte)'\n');
            }

            var endsValue = reader.CurrentDepth == 0
                && token is not (JsonTokenType.Comment or JsonTokenType.StartObject or JsonTokenType.StartArray);
            if (isComment || endsValue)
            {
                return (int)reader.BytesConsumed;
            }
        }

        return 0;
    }

    /// <returns>False at the end of the input.</returns>
    private bool TrySkipToNextValue()
    {
        while (true)
        {
            if (_start == _end && !TryFillBuffer())
            {
                return false;
            }

            switch (_buffer[_start])
            {
                case (byte)'[' when !_isInArray:
                    _isInArray = true;
                    break;
                case (byte)']' when _isInArray:
                    _isInArray = false;
                    break;
                case (byte)'\n' or (byte)'\r' or (byte)' ' or (byte)'\t' or (byte)',' or RecordSeparator:
                    break;
                default:
                    return true;
            }

            Consume(1);
        }
    }

    private void Consume(int length)
    {
        var consumed = _buffer.AsSpan(_start, length);
        var lines = consumed.Count((byte)'\n');
        Line += lines;
        _isAtLineStart = consumed[^1] switch
        {
            (byte)'\n' => true,
            (byte)'\r' or (byte)' ' => _isAtLineStart,
            _ => false,
        };
        _start += length;
    }

    /// <summary>
    /// Skips a malformed value. If each line has its own value, reading continues with the next line. Otherwise it
    /// ends, because parts of a value could be mistaken for whole values.
    /// </summary>
    private DataException SkipMalformedValue(string reason)
    {
        var problem = new DataException($"line {Line}: {reason}.");
        var canContinue = !_isInArray && _isAtLineStart;
        if (!canContinue || !TrySkipLine())
        {
            _start = 0;
            _end = 0;
            _isAtEnd = true;
            _isInArray = false;
        }

        return problem;
    }

    /// <returns>False at the end of the input.</returns>
    private bool TrySkipLine()
    {
        do
        {
            var lineBreak = _buffer.AsSpan(_start, _end - _start).IndexOf((byte)'\n');
            if (lineBreak >= 0)
            {
                Consume(lineBreak + 1);
                return true;
            }

            _start = _end;
        }
        while (TryFillBuffer());

        return false;
    }

    /// <returns>False at the end of the input.</returns>
    private bool TryFillBuffer()
    {
        if (_isAtEnd)
        {
            return false;
        }

        _buffer.AsSpan(_start, _end - _start).CopyTo(_buffer);
        _end -= _start;
        _start = 0;
        if (_end == _buffer.Length)
        {
            Array.Resize(ref _buffer, _buffer.Length * 2);
        }

        var read = text.Read(_buffer.AsSpan(_end));
        _end += read;
        _isAtEnd = read == 0;
        return read > 0;
    }
}
