using System.Diagnostics;

namespace Milena.Cli;

/// <summary>A progress bar that is redrawn on one line.</summary>
internal sealed class Progress(Terminal terminal, string what, long total) : IDisposable
{
    private const int Width = 30;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly long _startedAt = Stopwatch.GetTimestamp();
    private long _drawn;
    private int _length;

    /// <param name="done">The work done, in the unit of the total.</param>
    public void Report(long done)
    {
        if (!terminal.HasScreen)
        {
            return;
        }

        var wasDrawnRecently = _drawn != 0 && Stopwatch.GetElapsedTime(_drawn) < Pause;
        if (wasDrawnRecently && done < total)
        {
            return;
        }

        _drawn = Stopwatch.GetTimestamp();
        var share = total > 0 ? Math.Clamp((double)done / total, 0, 1) : 1;
        var filled = (int)(share * Width);
        var bar = new string('#', filled) + new string('.', Width - filled);
        var timeLeft = EstimateTimeLeft(share);
        var estimate = timeLeft > TimeSpan.Zero ? $"  {timeLeft:g} left" : "";
        Draw($"{what}  [{bar}] {share:P0}{estimate}");
    }

    /// <summary>Takes the bar away, so that results begin on a clean line.</summary>
    public void Dispose()
    {
        if (_length > 0)
        {
            Draw("");
            terminal.Errors.Write('\r');
        }
    }

    private TimeSpan EstimateTimeLeft(double shareDone)
    {
        if (shareDone is <= 0 or >= 1)
        {
            return TimeSpan.Zero;
        }

        var elapsedSeconds = Stopwatch.GetElapsedTime(_startedAt).TotalSeconds;
        return TimeSpan.FromSeconds(Math.Ceiling(elapsedSeconds * (1 - shareDone) / shareDone));
    }

    private void Draw(string line)
    {
        terminal.Errors.Write($"\r{line.PadRight(_length)}");
        _length = line.Length;
    }
}
