using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Finds the records in files. One for each task.</summary>
internal abstract class FileFormat
{
    /// <summary>What the names of such files mostly end in; empty for anything.</summary>
    public abstract IReadOnlyList<string> Endings { get; }

    /// <summary>Whether records end with their lines, so that the last one may be half there.</summary>
    public virtual bool HasLines => false;

    /// <summary>Reads a file from its start. Where bad records are not tolerated, it looks for them before it hands out the first good one.</summary>
    /// <exception cref="DataException">The file cannot be read, or has a bad record.</exception>
    public abstract RecordReader Open(OpenedFile file, FileNotes notes, CancellationToken cancellation);
}

/// <summary>The records of one file.</summary>
internal abstract class RecordReader : IDisposable
{
    /// <summary>Passes over records that were read before.</summary>
    /// <param name="count">As <see cref="FileRecord.Number"/> counts them.</param>
    public abstract void Skip(long count);

    /// <returns>False at the end of the file.</returns>
    /// <exception cref="DataException">A record is bad, and that is not tolerated.</exception>
    public abstract bool TryRead(out FileRecord record);

    public abstract void Dispose();
}

/// <param name="Number">How many records the file has up to this one, bad ones too.</param>
/// <param name="Bytes">About how much memory it takes.</param>
/// <param name="Timestamp">Of the field that the user has named; null for none.</param>
internal readonly record struct FileRecord(long Number, int Bytes, Schema? ValueSchema, object? Value, Schema? KeySchema = null, object? Key = null, DateTimeOffset? Timestamp = null);
