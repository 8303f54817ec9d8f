using System.Text;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>
/// Logs in the W3C Extended Log File Format: directives that begin with <c>#</c>, and an entry on each other line.
/// </summary>
internal sealed class ElfFormat(Encoding? charset, bool isTolerant) : FileFormat
{
    private const int MaxLineLength = 16 << 20;
    private const string FieldsDirective = "#Fields:";

    public override IReadOnlyList<string> Endings { get; } = [".log", ".elf"];

    public override bool HasLines => true;

    public override RecordReader Open(OpenedFile file, FileNotes notes, CancellationToken cancellation)
    {
        var encoding = FileCharset.ResolveAndReport(file, charset, notes, out var notices, cancellation);
        // Validate the whole file first. If part of a bad file were sent, the corrected file would create duplicates.
        using (var trial =
            new Reader(file.Name, Charsets.OpenText(file, encoding), new BadRecords(file, null, isTolerant, [])))
        {
            while (trial.TryRead(out _))
            {
                cancellation.ThrowIfCancellationRequested();
            }
        }

        return new Reader(
            file.Name, Charsets.OpenText(file, encoding), new BadRecords(file, notes, isTolerant, notices));
    }

    private sealed class Reader(string file, Stream text, BadRecords badRecords) : RecordReader
    {
        private readonly LineReader _lines = new(text, MaxLineLength);
        private ElfFields? _fields;
        private long _line;
        private long _recordNumber;
        private long _recordsToSkip;

        public override void Skip(long count) => _recordsToSkip = count;

        public override bool TryRead(out FileRecord record)
        {
            while (_lines.TryRead(out var line) || _lines.TryReadUnterminatedLine(out line))
            {
                _line++;
                // A server writes the directive again when it restarts, possibly with other fields.
                if (line.StartsWith(FieldsDirective, StringComparison.OrdinalIgnoreCase))
                {
                    _fields = ParseFieldsDirective(line);
                }

                if (line.StartsWith('#') || string.IsNullOrWhiteSpace(line))
                {
                    continue;
                }

                var fields = _fields
                    ?? throw CreateLineError(
                        $"an entry comes before any {FieldsDirective} line. The file is not in the Extended Log Format.");
                _recordNumber++;
                var isSkipped = _recordNumber <= _recordsToSkip;
                if (isSkipped && !badRecords.ValidatesSkippedRecords)
                {
                    continue;
                }

                try
                {
                    record = new FileRecord(_recordNumber, line.Length, fields.Schema, fields.Read(line));
                    if (!isSkipped)
                    {
                        return true;
                    }
                }
                catch (DataException e)
                {
                    badRecords.Add(CreateLineError(e.Message), _recordNumber);
                }
            }

            badRecords.Report();
            record = default;
            return false;
        }

        public override void Dispose() => _lines.Dispose();

        private ElfFields ParseFieldsDirective(string directive)
        {
            try
            {
                return new ElfFields(directive[FieldsDirective.Length..]);
            }
            catch (DataException e)
            {
                throw CreateLineError(e.Message);
            }
        }

        private DataException CreateLineError(string sentence) => new($"{file}, line {_line}: {sentence}");
    }
}
