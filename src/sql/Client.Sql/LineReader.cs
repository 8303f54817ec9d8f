using System.Buffers;
using System.IO.Pipelines;

namespace Milena.Client.Sql;

/// <summary>Reads a response line by line, as it comes.</summary>
internal sealed class LineReader(Stream response) : IAsyncDisposable
{
    /// <summary>
    /// The maximum size of a row. It is far above the size of any record, and keeps a faulty response from filling the
    /// memory.
    /// </summary>
    private const int MaxBytes = 128 << 20;

    private readonly PipeReader _reader = PipeReader.Create(response);

    /// <summary>The position after the line that was returned last.</summary>
    private SequencePosition? _nextLineStart;

    /// <returns>The next line that is not blank, valid until the next call; null at the end.</returns>
    /// <exception cref="InvalidDataException">The line is longer than the limit.</exception>
    public async ValueTask<ReadOnlySequence<byte>?> ReadAsync(CancellationToken cancellation)
    {
        var searchedBytes = 0L;
        while (true)
        {
            if (_nextLineStart is { } next)
            {
                _reader.AdvanceTo(next);
                _nextLineStart = null;
                searchedBytes = 0;
            }

            var result = await _reader.ReadAsync(cancellation);
            var buffer = result.Buffer;
            if (buffer.Slice(searchedBytes).PositionOf((byte)'\n') is { } end)
            {
                _nextLineStart = buffer.GetPosition(1, end);
                var line = buffer.Slice(0, end);
                if (!IsBlank(line))
                {
                    return line;
                }
            }
            else if (result.IsCompleted)
            {
                // The last line may have no line break.
                _nextLineStart = buffer.End;
                return IsBlank(buffer) ? null : buffer;
            }
            else
            {
                if (buffer.Length > MaxBytes)
                {
                    throw new InvalidDataException($"The server sends a line of more than {MaxBytes >> 20} MiB.");
                }

                searchedBytes = buffer.Length;
                _reader.AdvanceTo(buffer.Start, buffer.End);
            }
        }
    }

    public ValueTask DisposeAsync() => _reader.CompleteAsync();

    private static bool IsBlank(ReadOnlySequence<byte> line)
    {
        foreach (var part in line)
        {
            if (part.Span.ContainsAnyExcept(" \r\t"u8))
            {
                return false;
            }
        }

        return true;
    }
}
