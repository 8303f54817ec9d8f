namespace Milena.Cli.Sql;

/// <summary>
/// Writes the SQL shell's output, and optionally copies it to a spool file (a transcript of the session).
/// </summary>
/// <param name="width">Returns the terminal's width in columns; null if the output is not a terminal.</param>
internal sealed class Screen(Terminal terminal, Func<int>? width) : IDisposable
{
    private const int MinWidth = 20;

    private StreamWriter? _spool;

    public bool IsTerminal => width is not null;

    /// <summary>How wide a table may be.</summary>
    public int Width => width is null ? int.MaxValue : Math.Max(width(), MinWidth);

    /// <summary>The name of the file into which the session is spooled.</summary>
    public string? Spool { get; private set; }

    /// <summary>Writes any text, with control characters escaped.</summary>
    public void WriteLine(string text = "") => WriteAndSpool(SafeText.Lines(text), terminal.Output);

    /// <summary>Writes data for another program. Control characters are escaped only on a terminal.</summary>
    public void WriteData(string text) => WriteAndSpool(IsTerminal ? SafeText.Lines(text) : text, terminal.Output);

    public void WriteError(string text) => WriteAndSpool(SafeText.Lines(text), terminal.Errors);

    /// <summary>Records the user's input in the spool file.</summary>
    public void SpoolInput(string statement) => WriteToSpool($"sql> {statement}");

    /// <exception cref="IOException">The file cannot be written.</exception>
    public void StartSpool(string file)
    {
        var spool = new StreamWriter(file) { AutoFlush = true };
        StopSpool();
        Spool = Path.GetFullPath(file);
        _spool = spool;
    }

    public void StopSpool()
    {
        _spool?.Dispose();
        _spool = null;
        Spool = null;
    }

    public void Clear()
    {
        if (IsTerminal)
        {
            Console.Clear();
        }
    }

    public void Dispose() => StopSpool();

    private void WriteAndSpool(string text, TextWriter writer)
    {
        try
        {
            writer.WriteLine(text);
        }
        catch (IOException e)
        {
            throw new OutputClosedException(e);
        }

        WriteToSpool(text);
    }

    private void WriteToSpool(string text)
    {
        try
        {
            _spool?.WriteLine(text);
        }
        catch (IOException e)
        {
            StopSpool();
            throw new ShellException($"The session is no longer spooled: {e.Message}");
        }
    }
}

/// <summary>The program that read the output has ended.</summary>
internal sealed class OutputClosedException(Exception inner) : Exception("The output is closed.", inner);
