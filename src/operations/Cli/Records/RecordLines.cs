using System.CommandLine;
using System.Text;
using Milena.Platform.Text;

namespace Milena.Cli.Records;

/// <summary>The lines that <c>milena produce</c> reads: from a file, a pipe or the keyboard.</summary>
internal sealed class RecordLines : IDisposable
{
    /// <summary>The input file or pipe; null if lines are read from the keyboard.</summary>
    private readonly Stream? _stream;
    private readonly Encoding? _encoding;
    private readonly string _name;
    private readonly long _startPosition;

    /// <param name="file">Null for standard input.</param>
    /// <param name="charset">The value of <c>--charset</c>; null for UTF-8.</param>
    /// <param name="stopped">Cancelled by Ctrl+C.</param>
    /// <exception cref="CommandException">The file is missing, or the charset is unknown.</exception>
    public RecordLines(string? file, string? charset, Terminal terminal, CancellationToken stopped)
    {
        if (charset is not null)
        {
            _encoding = Encodings.Find(charset)
                ?? throw new CommandException($"--charset: There is no character set '{charset}'.");
        }

        _name = file ?? "The standard input";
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

    public static Option<string?> CreateCharsetOption() => new("--charset")
    {
        HelpName = "NAME",
        Description = "the character set of the lines, such as windows-1252  (default: UTF-8, or by a byte order mark)",
    };

    /// <exception cref="EncodingException">A line has invalid bytes.</exception>
    public IEnumerable<string?> Read()
    {
        if (CanReread)
        {
            _stream!.Position = _startPosition;
        }

        using var lines = _stream is null ? null : new TextLines(_stream, _encoding);
        while ((lines ?? Console.In).ReadLine() is { } line)
        {
            yield return line;
        }
    }

    /// <summary>Explains an error of <see cref="Read"/>, without its line.</summary>
    public string Explain(EncodingException error) =>
        $"{_name} is not in {error.Charset}. Name its character set with --charset. "
        + "Write bytes that are no text as hex or base64, and name that with --value-format.";

    public void Dispose() => _stream?.Dispose();
}
