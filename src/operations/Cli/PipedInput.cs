namespace Milena.Cli;

/// <summary>A pipe whose last line is withheld if Ctrl+C may have cut it.</summary>
/// <remarks>
/// Ctrl+C also ends the program that writes to the pipe, often in the middle of a line. The end of the input can then
/// arrive before the runtime has passed on the signal.
/// </remarks>
/// <param name="stopped">Cancelled by the signal.</param>
internal sealed class PipedInput(Stream pipe, CancellationToken stopped) : Stream
{
    private static readonly TimeSpan MaxSignalDelay = TimeSpan.FromMilliseconds(250);

    private bool _isWithinLine;

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <exception cref="OperationCanceledException">The input ends within a line, and the signal has come.</exception>
    public override int Read(byte[] buffer, int offset, int count)
    {
        var read = pipe.Read(buffer, offset, count);
        if (read > 0)
        {
            _isWithinLine = buffer[offset + read - 1] != '\n';
        }
        else if (_isWithinLine && count > 0)
        {
            stopped.WaitHandle.WaitOne(MaxSignalDelay);
            stopped.ThrowIfCancellationRequested();
            _isWithinLine = false;
        }

        return read;
    }

    public override void Flush()
    {
    }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            pipe.Dispose();
        }

        base.Dispose(disposing);
    }
}
