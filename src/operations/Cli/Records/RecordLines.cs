using System.Text;
using Milena.TextFiles;

namespace Milena.Cli.Records;

/// <summary>The lines that <c>milena produce</c> reads: from a file, a pipe or the keyboard.</summary>
internal sealed class RecordLines : IDisposable
{
    /// <summary>The input file or pipe; null if lines are read from the keyboard.</summary>
    private readonly Stream? _stream;
    private readonly Encoding? _encoding;
    private readonly long _startPosition;

    /// <param name="file">Null for standard input.</param>
    /// <param name="stopped">Cancelled by Ctrl+C.</param>
    /// <exception cref="CommandException">The file is missing.</exception>
    public RecordLines(string? file, Terminal terminal, CancellationToken stopped)
    {
        if (file is not null)
        {
            if (!File.Exists(file))
            {
                throw new CommandException($"There is no file {file}.");
            }

            var opened = File.OpenRead(file);
            _stream = opened.CanSeek ? opened : new PipedInput(opened, stopped);
        }
        else if (Console.IsInputRedirected)
        {
            _stream = UserFiles.OpenInput(stopped);
            // On Windows, assume UTF-8: the console's code page applies only to keyboard input, not to files and pipes.
            _encoding = OperatingSystem.IsWindows()
                ? Encoding.UTF8
                : Encoding.GetEncoding(Console.InputEncoding.CodePage);
        }
        else if (terminal.ReadLine is not null)
        {
            var endKeys = OperatingSystem.IsWindows() ? "Ctrl+Z and Enter" : "Ctrl+D";
            terminal.Errors.WriteLine($"Type a value and Enter for each record, and {endKeys} at the end.");
        }

        _startPosition = CanReread ? _stream!.Position : 0;
    }

    /// <summary>Whether <see cref="Read"/> may be called again.</summary>
    public bool CanReread => _stream is { CanSeek: true };

    /// <exception cref="EncodingException">
    /// A line has invalid bytes. No code page is guessed, because the bytes may be binary data.
    /// </exception>
    public IEnumerable<string?> Read()
    {
        if (CanReread)
        {
            _stream!.Position = _startPosition;
        }

        using var lines = _stream is null ? null : new UnicodeLines(_stream, _encoding);
        while ((lines ?? Console.In).ReadLine() is { } line)
        {
            yield return line;
        }
    }

    public void Dispose() => _stream?.Dispose();
}
