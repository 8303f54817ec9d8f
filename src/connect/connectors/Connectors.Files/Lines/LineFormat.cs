using System.Text;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Reads each line of a text file as one record.</summary>
internal sealed class LineFormat(Encoding? charset, bool isTolerant) : FileFormat
{
    private const int MaxLineLength = 64 << 20;

    public override IReadOnlyList<string> Endings { get; } = [];

    public override bool HasLines => true;

    public override RecordReader Open(OpenedFile file, FileNotes notes, CancellationToken cancellation)
    {
        var encoding = FileCharset.ResolveAndReport(file, charset, notes, out var notices, cancellation);
        return new Reader(
            file.Name, Charsets.OpenText(file, encoding), new BadRecords(file, notes, isTolerant, notices));
    }

    private sealed class Reader(string file, Stream text, BadRecords badRecords) : RecordReader
    {
        private readonly LineReader _lines = new(text, MaxLineLength);
        private long _lineNumber;
        private long _linesToSkip;

        public override void Skip(long count) => _linesToSkip = count;

        public override bool TryRead(out FileRecord record)
        {
            while (true)
            {
                _lineNumber++;
                try
                {
                    if (!_lines.TryRead(out var line) && !_lines.TryReadUnterminatedLine(out line))
                    {
                        badRecords.Report();
                        record = default;
                        return false;
                    }

                    if (_lineNumber > _linesToSkip)
                    {
                        record = new FileRecord(_lineNumber, line.Length, Schema.String, line);
                        return true;
                    }
                }
                catch (InvalidDataException)
                {
                    badRecords.Add(
                        new DataException($"{file}, line {_lineNumber}: it is longer than {MaxLineLength} bytes."),
                        _lineNumber);
                    _lines.SkipLine();
                }
            }
        }

        public override void Dispose() => _lines.Dispose();
    }
}
