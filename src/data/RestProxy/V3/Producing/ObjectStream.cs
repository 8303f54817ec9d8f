using Milena.Platform;

namespace Milena.RestProxy.V3.Producing;

/// <summary>Splits a request body into consecutive JSON objects, which may be separated by white space.</summary>
/// <remarks>
/// The bytes are copied once, into one buffer. So each object is contiguous, and little more than the current object is
/// kept in memory.
/// </remarks>
internal sealed class ObjectStream(Stream body, RequestMemory memory) : IDisposable
{
    /// <summary>
    /// A larger object is skipped. Brokers accept records up to 1 MiB by default, and base64 adds a third for binary
    /// ones.
    /// </summary>
    public const int MaxObjectBytes = 4 << 20;

    private const int FirstBufferBytes = 64 << 10;

    private static ReadOnlySpan<byte> ByteOrderMark => [0xEF, 0xBB, 0xBF];

    private byte[] _buffer = BytePool.Rent(FirstBufferBytes);
    private ObjectScanner _scanner;

    // Positions in the buffer: the current object's first byte, the first unscanned byte, and the end of the data.
    private int _start;
    private int _scanned;
    private int _end;
    private bool _isEnded;
    private bool _isPastByteOrderMark;

    /// <summary>Why the current object is skipped; null if it is kept.</summary>
    private RejectedException? _rejection;

    /// <summary>How many bytes of the body have arrived.</summary>
    public long BytesRead { get; private set; }

    /// <summary>Gets the next object, if it has been received completely.</summary>
    /// <param name="json">Valid until the next <see cref="FillAsync"/>.</param>
    /// <exception cref="RejectedException">
    /// An object is too large and was skipped, or something other than an object follows, which ends the stream.
    /// </exception>
    public bool TryNext(out ReadOnlyMemory<byte> json)
    {
        json = default;
        if (!_scanner.IsInside && !TrySkipToNextObject())
        {
            return false;
        }

        var length = _scanner.FindEnd(_buffer.AsSpan(_scanned.._end));
        if (length < 0)
        {
            _rejection ??= ReserveForPartialObject(_end - _start);
            _scanned = _end;
            return false;
        }

        json = _buffer.AsMemory(_start, _scanned + length - _start);
        _scanned += length;
        _start = _scanned;
        if (_rejection is { } rejection)
        {
            _rejection = null;
            throw rejection;
        }

        memory.ReserveForItem(json.Length);
        return true;
    }

    /// <summary>Waits for more of the body.</summary>
    /// <returns>False at the end of the body.</returns>
    /// <exception cref="RejectedException">The body ends in the middle of an object.</exception>
    public async ValueTask<bool> FillAsync(CancellationToken cancellation)
    {
        if (_isEnded)
        {
            return false;
        }

        EnsureCapacity();
        var read = await body.ReadAsync(_buffer.AsMemory(_end), cancellation);
        _end += read;
        BytesRead += read;
        _isEnded = read == 0;
        if (_isEnded && _scanner.IsInside)
        {
            throw V3Errors.BadRequest("Bad Request: the body ends within a record.");
        }

        return !_isEnded;
    }

    public void Dispose()
    {
        BytePool.Return(_buffer);
        _buffer = [];
    }

    /// <returns>The reason to skip an incomplete object of this size; null if its memory was reserved.</returns>
    private RejectedException? ReserveForPartialObject(int bytes)
    {
        if (bytes >= MaxObjectBytes)
        {
            return new RejectedException(413, $"The record has more than {MaxObjectBytes} bytes.");
        }

        try
        {
            memory.ReserveForItem(bytes);
            return null;
        }
        catch (RejectedException e)
        {
            return e;
        }
    }

    private bool TrySkipToNextObject()
    {
        if (!_isPastByteOrderMark)
        {
            // Editors and PowerShell begin files with a byte-order mark.
            var received = _buffer.AsSpan(_start.._end);
            var mayBePartialMark = received.Length < ByteOrderMark.Length && ByteOrderMark.StartsWith(received);
            if (mayBePartialMark && !_isEnded)
            {
                return false;
            }

            _isPastByteOrderMark = true;
            if (received.StartsWith(ByteOrderMark))
            {
                _start += ByteOrderMark.Length;
            }
        }

        while (_start < _end && _buffer[_start] is (byte)' ' or (byte)'\t' or (byte)'\r' or (byte)'\n')
        {
            _start++;
        }

        _scanned = _start;
        if (_start < _end && _buffer[_start] != '{')
        {
            var found = (char)_buffer[_start];
            if (!char.IsAscii(found) || char.IsControl(found))
            {
                found = '?';
            }

            // The stream has to end here, because the start of the next record cannot be found.
            _isEnded = true;
            _start = _end;
            _scanned = _end;
            throw V3Errors.BadRequest(
                $"Bad Request: records are JSON objects without commas in between, and here stands '{found}'. The rest of the body was not read.");
        }

        return _start < _end;
    }

    private void EnsureCapacity()
    {
        if (_rejection is not null || _start == _end)
        {
            _start = 0;
            _scanned = 0;
            _end = 0;
        }
        else if (_end == _buffer.Length)
        {
            // Grow the buffer if the partial object fills more than half of it. Otherwise move the object to the front.
            var mustGrow = _end - _start > _buffer.Length / 2;
            var target = mustGrow ? BytePool.Rent(_buffer.Length * 2) : _buffer;
            _buffer.AsSpan(_start.._end).CopyTo(target);
            if (target != _buffer)
            {
                BytePool.Return(_buffer);
                _buffer = target;
            }

            _scanned -= _start;
            _end -= _start;
            _start = 0;
        }
    }
}
