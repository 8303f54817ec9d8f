using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Splits files into records. Each task has its own instance.</summary>
internal abstract class FileFormat
{
    /// <summary>The usual extensions of such files; empty if any file is read.</summary>
    public abstract IReadOnlyList<string> Endings { get; }

    /// <summary>Whether a line break ends a record. The last record of a growing file may then be incomplete.</summary>
    public virtual bool HasLines => false;

    /// <summary>Called once by the task, before it opens a file.</summary>
    public virtual void Start(ISourceTaskContext context)
    {
    }

    /// <summary>
    /// Opens a file at its start. Unless bad records are tolerated, a file with fields is checked whole before the
    /// first record is returned.
    /// </summary>
    /// <exception cref="DataException">The file cannot be read, or has a bad record.</exception>
    public abstract RecordReader Open(OpenedFile file, FileNotes notes, CancellationToken cancellation);
}

/// <summary>The records of one file.</summary>
internal abstract class RecordReader : IDisposable
{
    /// <summary>Skips the records that were read before.</summary>
    /// <param name="count">As <see cref="FileRecord.Number"/> counts them.</param>
    public abstract void Skip(long count);

    /// <returns>False at the end of the file.</returns>
    /// <exception cref="DataException">A record is bad, and that is not tolerated.</exception>
    public abstract bool TryRead(out FileRecord record);

    public abstract void Dispose();
}

/// <param name="Number">The number of the record in its file, from 1. Bad records count too.</param>
/// <param name="Bytes">Roughly how much memory the record takes.</param>
/// <param name="Timestamp">The value of the user's timestamp field; null if there is no such field.</param>
internal readonly record struct FileRecord(
    long Number,
    int Bytes,
    Schema? ValueSchema,
    object? Value,
    Schema? KeySchema = null,
    object? Key = null,
    DateTimeOffset? Timestamp = null);
