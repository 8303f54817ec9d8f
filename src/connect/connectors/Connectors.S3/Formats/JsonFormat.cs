using System.Buffers;
using System.Text.Json;
using Milena.Connect.Api;

namespace Milena.Connectors.S3;

/// <summary>A line of JSON for each record.</summary>
internal sealed class JsonFormat(StreamCompression compression, bool hasNumericDecimals) : RecordFormat
{
    public override string Extension => $".json{compression.Extension}";

    public override ObjectContent Begin() => new Lines(compression, hasNumericDecimals);

    private sealed class Lines(StreamCompression compression, bool hasNumericDecimals) : StreamContent(compression)
    {
        private Utf8JsonWriter? _json;

        public override void Add(Schema? schema, object? value, IBufferWriter<byte> to)
        {
            if (_json is null)
            {
                _json = new Utf8JsonWriter(to, JsonValues.Options);
            }
            else
            {
                _json.Reset(to);
            }

            new JsonValues(_json, hasNumericDecimals).Write(value);
            _json.Flush();
            to.Write("\n"u8);
        }
    }
}
