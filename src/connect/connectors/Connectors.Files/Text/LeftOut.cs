using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>The bad records of a file: the first one ends it, or all are left out and counted, as the user wants it.</summary>
/// <param name="others">What else is told of the file.</param>
internal sealed class LeftOut(string file, FileNotes notes, bool isTolerant, IReadOnlyList<string> others)
{
    private long _count;
    private string? _first;

    /// <exception cref="DataException">The user does not want to lose any.</exception>
    public void Add(DataException cause)
    {
        if (!isTolerant)
        {
            throw cause;
        }

        _count++;
        _first ??= cause.Message;
    }

    /// <summary>At the end of the file.</summary>
    public void Tell()
    {
        if (_count > 0)
        {
            notes.Tell(file, string.Join(' ', [$"{_count} bad {(_count == 1 ? "record is" : "records are")} left out. The first: {_first}", .. others]));
        }
    }
}
