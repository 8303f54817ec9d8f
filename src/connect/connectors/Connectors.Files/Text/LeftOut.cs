using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>
/// Handles the bad records of a file. With errors.tolerance=all they are left out and counted; otherwise the first one ends the reading.
/// </summary>
/// <param name="others">The other notices about the file. They are enumerated at its end, so the reading may add some.</param>
internal sealed class LeftOut(string file, FileNotes notes, bool isTolerant, IEnumerable<string> others)
{
    private long _count;
    private string? _first;

    /// <exception cref="DataException">Bad records are not tolerated.</exception>
    public void Add(DataException cause)
    {
        if (!isTolerant)
        {
            throw cause;
        }

        _count++;
        _first ??= cause.Message;
    }

    /// <summary>Reports all notices in the status, at the end of the file.</summary>
    /// <param name="last">One more notice; null for none.</param>
    public void Tell(string? last = null)
    {
        var bad = _count == 0 ? null : $"{_count} bad {(_count == 1 ? "record is" : "records are")} left out. The first: {_first}";
        if (string.Join(' ', others.Prepend(bad).Append(last).OfType<string>()) is { Length: > 0 } sentences)
        {
            notes.Tell(file, sentences);
        }
    }
}
