using System.Buffers;
using System.Security.Cryptography;
using System.Text;
using Milena.ObjectStorage;

namespace Milena.Connectors.S3;

/// <summary>Avro's object container files.</summary>
internal sealed class AvroFormat(string codec, bool hasMetaData) : RecordFormat
{
    public override string Extension => ".avro";

    public override ObjectContent Begin() => new Container(codec, hasMetaData);

    private sealed class Container(string codec, bool hasMetaData) : TableContent
    {
        private const int BlockBytes = 64 * 1024;

        public override int? MaxDigits(Schema? schema) => FileAvroSchemaWriter.DecimalDigits;

        protected override void Check(Schema schema) => new FileAvroSchemaWriter(hasMetaData).Write(schema);

        protected override async Task WriteAsync(
            Schema schema, Rows rows, ObjectUpload to, CancellationToken cancellation)
        {
            var schemaJson = new FileAvroSchemaWriter(hasMetaData).Write(schema);

            // Derive the sync marker from the schema instead of choosing it randomly, so that a replay writes an
            // identical object.
            var marker = SHA256.HashData(Encoding.UTF8.GetBytes(schemaJson))[..AvroContainerWriter.MarkerBytes];
            var file = new AvroContainerWriter(to, codec, marker);
            file.WriteHeader(schemaJson);
            var block = new ArrayBufferWriter<byte>(2 * BlockBytes);
            var count = 0;
            foreach (var row in rows.Values)
            {
                AvroRows.Write(block, schema, row);
                count++;
                if (block.WrittenCount >= BlockBytes)
                {
                    file.WriteBlock(count, block.WrittenMemory);
                    block.ResetWrittenCount();
                    count = 0;
                    await to.SendPartsAsync(cancellation);
                }
            }

            if (count > 0)
            {
                file.WriteBlock(count, block.WrittenMemory);
            }
        }
    }
}
