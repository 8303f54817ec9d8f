using System.Buffers.Binary;
using System.Text;
using Milena.Protocol;

namespace Milena.Support;

/// <summary>Sends a peer's first request to the Akka or quorum port, and tells whether the node serves it.</summary>
public static class ClusterPortProbe
{
    /// <summary>More than a TLS alert or a node's greeting, and less than a response to either request.</summary>
    private const int MinResponseBytes = 16;

    /// <summary>A request that the quorum's port serves, as a Kafka listener does.</summary>
    public static byte[] CreateKafkaRequest() => WireClient.Frame(ApiKey.ApiVersions, 0, 1, new ApiVersionsRequest());

    /// <summary>Akka's command ASSOCIATE: a little-endian i32 length and an <c>AkkaProtocolMessage</c>.</summary>
    public static byte[] CreateAkkaHandshake()
    {
        using var origin = new MemoryStream();
        using var writer = new BinaryWriter(origin, Encoding.UTF8);
        writer.Write(EncodeField(1, "milena"u8));
        writer.Write(EncodeField(2, "127.0.0.1"u8));
        writer.Write(EncodeField(4, "akka.tcp"u8));
        writer.Write((byte)(3 << 3));
        writer.Write7BitEncodedInt(FreePorts.One());

        byte[] uid = [(2 << 3) | 1, 7, 0, 0, 0, 0, 0, 0, 0];
        byte[] associate = [1 << 3, 1];
        var handshake = EncodeField(2, [.. EncodeField(1, origin.ToArray()), .. uid]);
        byte[] frame = [.. new byte[sizeof(int)], .. EncodeField(2, [.. associate, .. handshake])];
        BinaryPrimitives.WriteInt32LittleEndian(frame, frame.Length - sizeof(int));
        return frame;
    }

    /// <returns>False if the node closes the connection instead.</returns>
    public static async Task<bool> IsServedAsync(Stream connection, byte[] request)
    {
        try
        {
            await connection.WriteAsync(request, Wait.Token());
            await connection.ReadExactlyAsync(new byte[MinResponseBytes], Wait.Token());
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>A length-delimited Protobuf field of less than 128 bytes.</summary>
    private static byte[] EncodeField(int number, ReadOnlySpan<byte> content) =>
        [(byte)((number << 3) | 2), (byte)content.Length, .. content];
}
