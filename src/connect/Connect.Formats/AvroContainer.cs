using System.Buffers.Binary;
using System.IO.Compression;
using System.IO.Hashing;
using System.Text;
using ICSharpCode.SharpZipLib;
using ICSharpCode.SharpZipLib.BZip2;
using Milena.Connect.Api;
using Snappier;

namespace Milena.Connect.Formats;

/// <summary>Reads the header and the blocks of an Avro object container file.</summary>
/// <remarks>
/// <code>
/// header   "Obj" | the byte 1 | map of metadata | sync marker of 16 bytes
/// block    count of values | length | compressed values | the same sync marker
/// </code>
/// Counts and lengths are zigzag varints. Source: "Object Container Files" in Avro's specification.
/// </remarks>
internal sealed class AvroContainer
{
    /// <summary>The maximum size of a block in bytes. It applies before and after decompression.</summary>
    private const int MaxBlockLength = 64 << 20;

    private const int MarkerBytes = 16;

    private readonly string _file;
    private readonly Stream _content;
    private readonly string _codec;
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

        var (schema, codec) = ReadMetadata();
        _codec = codec;
        _marker = ReadBytes(MarkerBytes);
        Schema = schema ?? throw CreateDamagedError("it has no schema");
        if (_codec is not ("null" or "deflate" or "snappy" or "zstandard" or "bzip2"))
        {
            throw new DataException(
                $"{file} has the codec {_codec}, which is not supported. Use null, deflate, snappy, zstandard or bzip2.");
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
        if (count is < 0 or > MaxBlockLength || !TryReadSyncMarker())
        {
            throw CreateDamagedError("a block has a wrong count or marker");
        }

        return ((int)count, packed);
    }

    /// <exception cref="DataException">The block is damaged or too long.</exception>
    public ReadOnlyMemory<byte> Decompress(byte[] packed)
    {
        try
        {
            return _codec switch
            {
                "deflate" => ReadAll(new DeflateStream(new MemoryStream(packed), CompressionMode.Decompress)),
                "zstandard" => ReadAll(new ZstandardStream(new MemoryStream(packed), CompressionMode.Decompress)),
                "bzip2" => ReadAll(new BZip2InputStream(new MemoryStream(packed))),
                "snappy" => DecompressSnappy(packed),
                _ => packed,
            };
        }
        catch (Exception e)
            when (e is InvalidDataException or SharpZipBaseException or IOException
                or InvalidOperationException or IndexOutOfRangeException)
        {
            // The libraries report damaged input with all of these.
            throw new DataException($"its block cannot be unpacked: {e.Message}", e);
        }
    }

    /// <summary>The compressed bytes are followed by the CRC-32 of the uncompressed ones.</summary>
    private static byte[] DecompressSnappy(ReadOnlySpan<byte> packed)
    {
        var compressed = packed[..Math.Max(0, packed.Length - sizeof(uint))];
        if ((uint)Snappy.GetUncompressedLength(compressed) > MaxBlockLength)
        {
            throw CreateTooLongError();
        }

        var data = Snappy.DecompressToArray(compressed);
        if (Crc32.HashToUInt32(data) != BinaryPrimitives.ReadUInt32BigEndian(packed[compressed.Length..]))
        {
            throw new InvalidDataException("The checksum is wrong.");
        }

        return data;
    }

    private static ReadOnlyMemory<byte> ReadAll(Stream decompressor)
    {
        using var source = decompressor;
        var data = new MemoryStream();
        Span<byte> piece = stackalloc byte[8 << 10];
        while (true)
        {
            var count = source.Read(piece);
            if (count <= 0)
            {
                return data.GetBuffer().AsMemory(0, (int)data.Length);
            }

            if (data.Length + count > MaxBlockLength)
            {
                throw CreateTooLongError();
            }

            data.Write(piece[..count]);
        }
    }

    private static InvalidDataException CreateTooLongError() => new($"It is longer than {MaxBlockLength} bytes.");

    private (string? Schema, string Codec) ReadMetadata()
    {
        string? schema = null;
        var codec = "null";
        for (var entries = ReadLong(); entries != 0; entries = ReadLong())
        {
            if (entries < 0)
            {
                // A negative count is followed by the length of its entries.
                _ = ReadLong();
            }

            for (var remaining = entries; remaining != 0; remaining -= Math.Sign(entries))
            {
                var name = ReadText();
                var value = ReadText();
                if (name == "avro.schema")
                {
                    schema = value;
                }
                else if (name == "avro.codec")
                {
                    codec = value;
                }
            }
        }

        return (schema, codec);
    }

    private bool TryReadSyncMarker() => ReadBytes(MarkerBytes).AsSpan().SequenceEqual(_marker);

    private string ReadText() => Encoding.UTF8.GetString(ReadBytes(ReadLong()));

    private byte[] ReadBytes(long length)
    {
        if (length is < 0 or > MaxBlockLength)
        {
            throw CreateDamagedError(
                $"a block has the length {length}, and at most {MaxBlockLength} bytes are supported");
        }

        var bytes = new byte[length];
        if (_content.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false) != length)
        {
            throw CreateTruncatedError();
        }

        return bytes;
    }

    private long ReadLong() => ReadLong(_content.ReadByte());

    /// <summary>Reads a zigzag varint: 7 bits per byte, with the high bit set if another byte follows.</summary>
    /// <param name="next">The number's first byte.</param>
    private long ReadLong(int next)
    {
        var zigzag = 0UL;
        for (var shift = 0; shift < 64; shift += 7, next = _content.ReadByte())
        {
            if (next < 0)
            {
                throw CreateTruncatedError();
            }

            zigzag |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80)
            {
                return (long)(zigzag >> 1) ^ -(long)(zigzag & 1);
            }
        }

        throw CreateDamagedError("a number has too many bytes");
    }

    private DataException CreateTruncatedError() => CreateDamagedError("it is cut off");

    private DataException CreateDamagedError(string reason) =>
        new($"{_file} cannot be read as an Avro container file: {reason}.");
}
