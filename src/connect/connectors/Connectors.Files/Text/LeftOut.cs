using Microsoft.Extensions.Logging;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>
/// Handles the bad records of a file. With errors.tolerance=all they are left out and counted; otherwise the first one ends the reading.
/// </summary>
/// <param name="notes">Null for a first pass over the file, whose findings the second pass reports.</param>
/// <param name="others">The other notices about the file. They are enumerated for each report, so the reading may add some.</param>
internal sealed partial class LeftOut(string file, FileNotes? notes, bool isTolerant, IEnumerable<string> others)
{
    private long _count;
    private string? _first;
    private bool _isLogged;

    /// <summary>Whether records before the offset must be checked too. Bad ones among them belong in the notice after a restart.</summary>
    public bool ChecksSkipped => isTolerant;

    /// <param name="isSkipped">Whether the record stands before the offset. It has been logged then.</param>
    /// <exception cref="DataException">Bad records are not tolerated.</exception>
    public void Add(DataException cause, bool isSkipped)
    {
        if (!isTolerant)
        {
            throw cause;
        }

        if (!isSkipped && !_isLogged && notes is not null)
        {
            _isLogged = true;
            Logged(notes.Logger, cause.Message);
        }

        // The first one is told at once: the task may stop before the end of the file.
        if (++_count == 1)
        {
            _first = cause.Message;
            Tell();
        }
    }

    /// <summary>Reports all notices in the status. At the end of the file they are complete.</summary>
    /// <param name="last">One more notice; null for none.</param>
    public void Tell(string? last = null)
    {
        var bad = _count == 0 ? null : $"{_count} bad {(_count == 1 ? "record is" : "records are")} left out. The first: {_first}";
        if (string.Join(' ', others.Prepend(bad).Append(last).OfType<string>()) is { Length: > 0 } sentences)
        {
            notes?.Tell(file, sentences);
        }
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "A bad record is left out, and the task's status counts the others of its file: {Reason}")]
    private static partial void Logged(ILogger log, string reason);
}
