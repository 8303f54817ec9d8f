using Microsoft.Extensions.Logging;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>
/// Handles the bad records of a file. With errors.tolerance=all they are left out and counted; otherwise the first one
/// ends the reading.
/// </summary>
/// <param name="notes">
/// Puts notices into the task's status. Null for a trial pass over the file, which reports nothing.
/// </param>
/// <param name="others">
/// Further notices about the file, shown together with the count of bad records. <see cref="Report"/> enumerates this
/// sequence again each time, so it may grow while the file is read.
/// </param>
internal sealed partial class BadRecords(OpenedFile file, FileNotes? notes, bool isTolerant, IEnumerable<string> others)
{
    private long _count;
    private string? _firstMessage;
    private bool _isLogged;

    /// <summary>
    /// Whether the reader must also check the records that it skips because an earlier run has read them. After a
    /// restart, the count of bad records then still covers the whole file.
    /// </summary>
    public bool ValidatesSkippedRecords => isTolerant;

    /// <param name="cause">
    /// The error. If the reader knows the position, the message has the form "file name, position: reason".
    /// </param>
    /// <param name="number">
    /// The record's number. A record that an earlier run already handled is counted in the notice, but is not reported
    /// as dropped again.
    /// </param>
    /// <exception cref="DataException">Bad records are not tolerated.</exception>
    public void Add(DataException cause, long number)
    {
        if (!isTolerant)
        {
            throw cause;
        }

        if (number > file.LastHandledRecord && notes is not null)
        {
            file.LastHandledRecord = number;
            var colon = -1;
            if (cause.Message.StartsWith($"{file.Name}, ", StringComparison.Ordinal))
            {
                colon = cause.Message.IndexOf(": ", file.Name.Length, StringComparison.Ordinal);
            }

            var position = colon < 0 ? $"{file.Name}, record {number}" : cause.Message[..colon];
            var reason = cause.Message[(colon + 1)..].TrimStart();
            notes.ReportDropped(position, reason);
            if (!_isLogged)
            {
                _isLogged = true;
                Logged(notes.Logger, cause.Message);
            }
        }

        // Report the first bad record at once, because the task may stop before the end of the file.
        _count++;
        if (_count == 1)
        {
            _firstMessage = cause.Message;
            Report();
        }
    }

    /// <summary>
    /// Puts the count of bad records and the other notices into the task's status. The reader calls it again at the end
    /// of the file.
    /// </summary>
    /// <param name="extraNotice">One more notice; null for none.</param>
    public void Report(string? extraNotice = null)
    {
        var subject = _count == 1 ? "record is" : "records are";
        var summary = _count == 0 ? null : $"{_count} bad {subject} left out. The first: {_firstMessage}";
        var sentences = string.Join(' ', others.Prepend(summary).Append(extraNotice).OfType<string>());
        if (sentences.Length > 0)
        {
            notes?.Report(file.Name, sentences);
        }
    }

    [LoggerMessage(
        Level = LogLevel.Warning,
        Message = "A bad record is left out, and the task's status counts the others of its file: {Reason}")]
    private static partial void Logged(ILogger log, string reason);
}
