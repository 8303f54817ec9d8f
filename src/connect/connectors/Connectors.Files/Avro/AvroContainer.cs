using System.Buffers.Binary;
using System.IO.Compression;
using System.IO.Hashing;
using System.Text;
using ICSharpCode.SharpZipLib;
using ICSharpCode.SharpZipLib.BZip2;
using Milena.Connect.Api;
using Snappier;
using ZstdSharp;

namespace Milena.Connectors.Files;

/// <summary>Reads the header and the blocks of an Avro object container file.</summary>
/// <remarks>
/// The header is "Obj", the byte 1, a map of metadata and a marker of 16 bytes. Each block is a count of values, a length, the compressed values
/// and that marker. Counts and lengths are zigzag varints. Source: "Object Container Files" in Avro's specification.
/// </remarks>
internal sealed class AvroContainer
{
    /// <summary>The longest block, in bytes, both compressed and not.</summary>
    private const int MaxBlockLength = 64 << 20;

    private const int MarkerBytes = 16;

    private readonly string _file;
    private readonly Stream _content;
    private readonly string _codec = "null";
    private readonly byte[] _marker;

    /// <exception cref="DataException">The file is no such container, or its codec is not supported.</exception>
    public AvroContainer(string file, Stream content)
    {
        _file = file;
        _content = content;
        if (!ReadBytes(4).AsSpan().SequenceEqual("Obj\u0001"u8))
        {
            throw new DataException($"{file} is not an Avro container file: it does not begin with \"Obj\".");
        }

        string? schema = null;
        while (ReadLong() is var entries and not 0)
        {
            // A negative count is followed by the length of its entries.
            _ = entries < 0 ? ReadLong() : 0;
            for (; entries != 0; entries -= Math.Sign(entries))
            {
                var name = ReadText();
                var value = ReadText();
                schema = name == "avro.schema" ? value : schema;
                _codec = name == "avro.codec" ? value : _codec;
            }
        }

        _marker = ReadBytes(MarkerBytes);
        Schema = schema ?? throw Damaged("it has no schema");
        if (_codec is not ("null" or "deflate" or "snappy" or "zstandard" or "bzip2"))
        {
            throw new DataException($"{file} has the codec {_codec}, which is not supported. Use null, deflate, snappy, zstandard or bzip2.");
        }
    }

    /// <summary>The writer's schema, in Avro's JSON.</summary>
    public string Schema { get; }

    /// <returns>Null at the end of the file.</returns>
    /// <exception cref="DataException">The file is cut off, or its blocks cannot be distinguished.</exception>
    public (int Count, byte[] Packed)? ReadBlock()
    {
        var first = _content.ReadByte();
        if (first < 0)
        {
            return null;
        }

        var count = ReadLong(first);
        var packed = ReadBytes(ReadLong());
        return count is >= 0 and <= MaxBlockLength && ReadBytes(MarkerBytes).AsSpan().SequenceEqual(_marker)
            ? ((int)count, packed)
            : throw Damaged("a block has a wrong count or marker");
    }

    /// <exception cref="DataException">The block is damaged or too long.</exception>
    public ReadOnlyMemory<byte> Unpack(byte[] packed)
    {
        try
        {
            return _codec switch
            {
                "deflate" => ReadAll(new DeflateStream(new MemoryStream(packed), CompressionMode.Decompress)),
                "zstandard" => ReadAll(new DecompressionStream(new MemoryStream(packed))),
                "bzip2" => ReadAll(new BZip2InputStream(new MemoryStream(packed))),
                "snappy" => UnpackSnappy(packed),
                _ => packed,
            };
        }
        catch (Exception e) when (e is InvalidDataException or ZstdException or SharpZipBaseException or EndOfStreamException
            or InvalidOperationException or IndexOutOfRangeException)
        {
            // The libraries report damaged input with all of these.
            throw new DataException($"its block cannot be unpacked: {e.Message}", e);
        }
    }

    /// <summary>The compressed bytes are followed by the CRC-32 of the uncompressed ones.</summary>
    private static byte[] UnpackSnappy(ReadOnlySpan<byte> packed)
    {
        var compressed = packed[..Math.Max(0, packed.Length - sizeof(uint))];
        if ((uint)Snappy.GetUncompressedLength(compressed) > MaxBlockLength)
        {
            throw TooLong();
        }

        var data = Snappy.DecompressToArray(compressed);
        if (Crc32.HashToUInt32(data) != BinaryPrimitives.ReadUInt32BigEndian(packed[compressed.Length..]))
        {
            throw new InvalidDataException("The checksum is wrong.");
        }

        return data;
    }

    private static ReadOnlyMemory<byte> ReadAll(Stream unpacking)
    {
        using var source = unpacking;
        var data = new MemoryStream();
        Span<byte> piece = stackalloc byte[8 << 10];
        while (source.Read(piece) is var count and > 0)
        {
            data.Write(data.Length + count <= MaxBlockLength ? piece[..count] : throw TooLong());
        }

        return data.GetBuffer().AsMemory(0, (int)data.Length);
    }

    private static InvalidDataException TooLong() => new($"It is longer than {MaxBlockLength} bytes.");

    private string ReadText() => Encoding.UTF8.GetString(ReadBytes(ReadLong()));

    private byte[] ReadBytes(long length)
    {
        var bytes = length is >= 0 and <= MaxBlockLength
            ? new byte[length]
            : throw Damaged($"a block has the length {length}, and at most {MaxBlockLength} bytes are supported");
        if (_content.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false) != length)
        {
            throw CutOff();
        }

        return bytes;
    }

    private long ReadLong() => ReadLong(_content.ReadByte());

    /// <param name="next">The number's first byte.</param>
    private long ReadLong(int next)
    {
        var zigzag = 0UL;
        for (var shift = 0; shift < 64; shift += 7, next = _content.ReadByte())
        {
            zigzag |= next >= 0 ? (ulong)(next & 0x7F) << shift : throw CutOff();
            if (next < 0x80)
            {
                return (long)(zigzag >> 1) ^ -(long)(zigzag & 1);
            }
        }

        throw Damaged("a number has too many bytes");
    }

    private DataException CutOff() => Damaged("it is cut off");

    private DataException Damaged(string reason) => new($"{_file} cannot be read as an Avro container file: {reason}.");
}
