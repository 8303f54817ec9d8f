using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Each file is one record.</summary>
internal sealed class BinaryFormat : FileFormat
{
    private const int MaxFileLength = 256 << 20;

    public override IReadOnlyList<string> Endings { get; } = [];

    public override RecordReader Open(OpenedFile file, FileNotes notes, CancellationToken cancellation) =>
        new Reader(file);

    private sealed class Reader(OpenedFile file) : RecordReader
    {
        private bool _isRead;

        public override void Skip(long count) => _isRead = count > 0;

        public override bool TryRead(out FileRecord record)
        {
            record = default;
            if (_isRead || file.Found.Length == 0)
            {
                return false;
            }

            using var content = file.OpenContent();
            using var bytes = new MemoryStream();
            var block = new byte[64 << 10];
            for (var count = content.Read(block); count > 0; count = content.Read(block))
            {
                if (bytes.Length + count > MaxFileLength)
                {
                    throw new DataException(
                        $"{file.Name} is longer than {MaxFileLength} bytes, and cannot be one record.");
                }

                bytes.Write(block, 0, count);
            }

            _isRead = true;
            record = new FileRecord(1, (int)bytes.Length, Schema.Bytes, bytes.ToArray());
            return true;
        }

        public override void Dispose()
        {
        }
    }
}
