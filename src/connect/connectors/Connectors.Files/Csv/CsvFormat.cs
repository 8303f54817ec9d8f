using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Tables in text files, as spreadsheets, databases and people write them.</summary>
internal sealed class CsvFormat(CsvSettings settings, SchemaSettings schemas, bool isTolerant) : FileFormat
{
    public override IReadOnlyList<string> Endings { get; } = [".csv", ".tsv", ".tab"];

    public override bool HasLines => true;

    public override RecordReader Open(OpenedFile file, FileNotes notes, CancellationToken cancellation)
    {
        var table = new CsvExaminer(file, settings, schemas).Examine(cancellation);
        notes.Tell(file.Name, table.Doubts.Count > 0 ? string.Join(' ', table.Doubts) : null);
        if (!isTolerant && table.Problem is { } problem)
        {
            throw new DataException(problem);
        }

        var layout = CsvLayout.Of(file, table, settings, schemas);
        if (!isTolerant && (schemas.Value is not null || layout.TimestampField is not null))
        {
            // Nothing is sent of a file that has a bad row: it can be mended, and read once.
            using var trial = new CsvRecordReader(file, layout, settings, notes, isTolerant);
            for (var count = 0L; trial.TryRead(out _); count++)
            {
                if (count % 4096 == 0)
                {
                    cancellation.ThrowIfCancellationRequested();
                }
            }
        }

        return new CsvRecordReader(file, layout, settings, notes, isTolerant);
    }
}
