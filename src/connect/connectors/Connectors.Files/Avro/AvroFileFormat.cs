using Milena.Connect.Api;
using Milena.Connect.Formats;

namespace Milena.Connectors.Files;

/// <summary>Avro object container files. Each value is one record, with the schema of its file.</summary>
internal sealed class AvroFileFormat(bool isTolerant) : FileFormat
{
    private ISourceTaskContext _context = null!;

    public override IReadOnlyList<string> Endings { get; } = [".avro"];

    public override void Start(ISourceTaskContext context) => _context = context;

    public override RecordReader Open(OpenedFile file, FileNotes notes, CancellationToken cancellation)
    {
        // Validate the whole file first. If part of a bad file were sent, the corrected file would create duplicates.
        using (var trial = new Reader(file, _context, new BadRecords(file, notes: null, isTolerant, [])))
        {
            while (trial.TryRead(out _))
            {
                cancellation.ThrowIfCancellationRequested();
            }
        }

        return new Reader(file, _context, new BadRecords(file, notes, isTolerant, []));
    }

    private sealed class Reader(OpenedFile file, ISourceTaskContext context, BadRecords badRecords) : RecordReader
    {
        private readonly BufferedStream _content = new(file.OpenContent());
        private AvroContainer? _container;
        private IAvroReader _values = null!;
        private ReadOnlyMemory<byte> _block;
        private long _recordNumber;
        private long _lastOfBlock;
        private long _recordsToSkip;

        public override void Skip(long count) => _recordsToSkip = count;

        public override bool TryRead(out FileRecord record)
        {
            while (_recordNumber < _lastOfBlock || TryReadNextBlock())
            {
                try
                {
                    var value = _values.Read(_block.Span, out var length);
                    _block = _block[length..];
                    if (_recordNumber + 1 == _lastOfBlock && !_block.IsEmpty)
                    {
                        throw new DataException($"{_block.Length} bytes follow the last value of its block.");
                    }

                    _recordNumber++;
                    if (_recordNumber > _recordsToSkip)
                    {
                        record = new FileRecord(_recordNumber, length, _values.Schema, value);
                        return true;
                    }
                }
                catch (DataException e)
                {
                    RejectRestOfBlock(e);
                }
            }

            badRecords.Report();
            record = default;
            return false;
        }

        public override void Dispose() => _content.Dispose();

        /// <summary>Moves to the next block that has values.</summary>
        private bool TryReadNextBlock()
        {
            if (file.Found.Length == 0)
            {
                return false;
            }

            _container ??= ReadHeader();
            while (_recordNumber == _lastOfBlock && _container.ReadBlock() is { } block)
            {
                var (count, packed) = block;
                _lastOfBlock += count;
                try
                {
                    _block = _container.Decompress(packed);
                    if (count == 0 && !_block.IsEmpty)
                    {
                        throw new DataException($"its block counts no values, but has {_block.Length} bytes.");
                    }
                }
                catch (DataException e)
                {
                    // The count itself may be damaged. Count at least one bad record, so that the block is reported.
                    if (count == 0)
                    {
                        _lastOfBlock++;
                    }

                    RejectRestOfBlock(e);
                }
            }

            return _recordNumber < _lastOfBlock;
        }

        private AvroContainer ReadHeader()
        {
            var container = new AvroContainer(file.Name, _content);
            try
            {
                _values = context.CreateAvroReader(container.Schema);
                return container;
            }
            catch (DataException e)
            {
                throw new DataException($"The schema of {file.Name} cannot be used: {e.Message}", e);
            }
        }

        /// <summary>
        /// Counts the rest of the block as bad records. Avro values have no length prefix, so the reader cannot find
        /// the start of the value that follows a bad one.
        /// </summary>
        private void RejectRestOfBlock(DataException cause)
        {
            var error = new DataException($"{file.Name}, record {_recordNumber + 1}: {cause.Message}", cause);
            while (_recordNumber < _lastOfBlock)
            {
                _recordNumber++;
                badRecords.Add(error, _recordNumber);
            }
        }
    }
}
