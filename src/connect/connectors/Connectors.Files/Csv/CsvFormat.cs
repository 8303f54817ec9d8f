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
        var layout = CsvLayout.Create(file, table, settings, schemas);
        var warnings = layout.Warnings.Count > 0 ? string.Join(' ', layout.Warnings) : null;
        notes.Report(file.Name, warnings);
        var mayHaveBadRows = table.Problem is not null || schemas.Value is not null || layout.Clock is not null;
        if (!isTolerant && mayHaveBadRows)
        {
            // Validate the whole file first. If part of a bad file were sent, the corrected file would create
            // duplicates.
            try
            {
                if (table.Problem is { } problem)
                {
                    throw new DataException(problem);
                }

                using var trial = new CsvRecordReader(file, layout, settings, notes, isTolerant);
                while (trial.TryRead(out _))
                {
                    cancellation.ThrowIfCancellationRequested();
                }
            }
            catch (DataException e) when (warnings is not null)
            {
                // This error replaces the file's notices in the status. Add them to its message, because a wrong guess
                // may have caused it.
                throw new DataException($"{e.Message} {warnings}", e);
            }
        }

        return new CsvRecordReader(file, layout, settings, notes, isTolerant);
    }
}
