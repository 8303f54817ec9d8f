using System.Diagnostics;

namespace Milena.Cli;

/// <summary>A progress bar that is redrawn on one line.</summary>
internal sealed class Progress(Terminal terminal, string label, long total) : IDisposable
{
    private const int Width = 30;

    private static readonly TimeSpan RedrawInterval = TimeSpan.FromMilliseconds(100);

    private readonly long _startedAt = Stopwatch.GetTimestamp();
    private long _lastDrawnAt;
    private int _lineLength;
    private bool _isFull;

    /// <summary>The amount of work. It may grow.</summary>
    public long Total { get; set; } = total;

    /// <param name="done">The work done, in the unit of the total.</param>
    public void Report(long done)
    {
        if (!terminal.HasScreen)
        {
            return;
        }

        var wasDrawnRecently = _lastDrawnAt != 0 && Stopwatch.GetElapsedTime(_lastDrawnAt) < RedrawInterval;
        var hasJustFilled = done >= Total && !_isFull;
        _isFull = done >= Total;
        if (wasDrawnRecently && !hasJustFilled)
        {
            return;
        }

        _lastDrawnAt = Stopwatch.GetTimestamp();
        var fractionDone = Total > 0 ? Math.Clamp((double)done / Total, 0, 1) : 1;
        var filled = (int)(fractionDone * Width);
        var bar = new string('#', filled) + new string('.', Width - filled);
        var timeLeft = EstimateTimeLeft(fractionDone);
        var estimate = timeLeft > TimeSpan.Zero ? $"  {timeLeft:g} left" : "";
        OverwriteLine($"{label}  [{bar}] {fractionDone:P0}{estimate}");
    }

    /// <summary>Erases the bar, so that results begin on a clean line.</summary>
    public void Dispose()
    {
        if (_lineLength > 0)
        {
            OverwriteLine("");
            terminal.Errors.Write('\r');
        }
    }

    private TimeSpan EstimateTimeLeft(double fractionDone)
    {
        if (fractionDone is <= 0 or >= 1)
        {
            return TimeSpan.Zero;
        }

        var elapsedSeconds = Stopwatch.GetElapsedTime(_startedAt).TotalSeconds;
        return TimeSpan.FromSeconds(Math.Ceiling(elapsedSeconds * (1 - fractionDone) / fractionDone));
    }

    private void OverwriteLine(string line)
    {
        terminal.Errors.Write($"\r{line.PadRight(_lineLength)}");
        _lineLength = line.Length;
    }
}
