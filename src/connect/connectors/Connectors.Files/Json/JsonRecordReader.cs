using System.Text;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Reads the values of a JSON file one by one.</summary>
/// <param name="make">Makes the record with that number.</param>
internal sealed class JsonRecordReader(OpenedFile file, Encoding encoding, LeftOut leftOut, Func<long, ReadOnlyMemory<byte>, FileRecord> make) : RecordReader
{
    private readonly JsonSplitter _values = new(Charsets.OpenText(file, encoding));
    private long _number;
    private long _readBefore;

    public override void Skip(long count) => _readBefore = count;

    public override bool TryRead(out FileRecord record)
    {
        while (true)
        {
            _number++;
            try
            {
                if (!_values.TryRead(out var json))
                {
                    leftOut.Tell();
                    record = default;
                    return false;
                }

                if (_number > _readBefore)
                {
                    record = Make(json);
                    return true;
                }
            }
            catch (DataException e)
            {
                leftOut.Add(new DataException($"{file.Name}, {e.Message}", e));
            }
        }
    }

    public override void Dispose() => _values.Dispose();

    private FileRecord Make(ReadOnlyMemory<byte> json)
    {
        try
        {
            return make(_number, json);
        }
        catch (DataException e)
        {
            throw new DataException($"line {_values.Line}: {e.Message}", e);
        }
    }
}
