using System.Buffers;
using System.Buffers.Binary;
using System.IO.Compression;
using System.IO.Hashing;
using Milena.Schemas;
using Snappier;

namespace Milena.Connectors.S3;

/// <summary>Writes the header and the blocks of an Avro object container file.</summary>
/// <param name="marker">The sync marker: <see cref="MarkerBytes"/> bytes that are unlikely in the data.</param>
internal sealed class AvroContainerWriter(Stream output, string codec, byte[] marker)
{
    public const int MarkerBytes = 16;

    public void WriteHeader(string schema, params (string Key, string Value)[] metadata)
    {
        metadata = [("avro.schema", schema), ("avro.codec", codec), .. metadata];
        var header = new ArrayBufferWriter<byte>();
        var encoder = new AvroEncoder(header);
        encoder.WriteFixed("Obj\u0001"u8);
        encoder.BeginItems(metadata.Length);
        foreach (var (key, value) in metadata)
        {
            encoder.WriteString(key);
            encoder.WriteString(value);
        }

        encoder.EndItems();
        encoder.WriteFixed(marker);
        encoder.Flush();
        output.Write(header.WrittenSpan);
    }

    /// <param name="values">The block's values, Avro-encoded but not yet compressed.</param>
    public void WriteBlock(int count, ReadOnlyMemory<byte> values)
    {
        var data = Compress(values);
        var head = new ArrayBufferWriter<byte>(20);
        var encoder = new AvroEncoder(head);
        encoder.WriteLong(count);
        encoder.WriteLong(data.Length);
        encoder.Flush();
        output.Write(head.WrittenSpan);
        output.Write(data.Span);
        output.Write(marker);
    }

    private ReadOnlyMemory<byte> Compress(ReadOnlyMemory<byte> data)
    {
        switch (codec)
        {
            case "deflate":
                using (var compressed = new MemoryStream())
                {
                    using (var deflate = new DeflateStream(compressed, CompressionLevel.Optimal, leaveOpen: true))
                    {
                        deflate.Write(data.Span);
                    }

                    return compressed.GetBuffer().AsMemory(0, (int)compressed.Length);
                }

            case "snappy":
                var bytes = new byte[Snappy.GetMaxCompressedLength(data.Length) + sizeof(uint)];
                var length = Snappy.Compress(data.Span, bytes);
                BinaryPrimitives.WriteUInt32BigEndian(bytes.AsSpan(length), Crc32.HashToUInt32(data.Span));
                return bytes.AsMemory(0, length + sizeof(uint));
            default:
                return data;
        }
    }
}
