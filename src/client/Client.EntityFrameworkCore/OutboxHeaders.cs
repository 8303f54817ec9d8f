using Milena.Model;

namespace Milena.Client.EntityFrameworkCore;

/// <summary>
/// The headers of a record in the outbox: their stored form, and the header that identifies the record.
/// </summary>
internal static class OutboxHeaders
{
    /// <summary>Gives the record a new id, and packs its headers.</summary>
    /// <returns>
    /// For each header: the name as a <see cref="BinaryWriter"/> string, the value's length (Int32, -1 for null), and
    /// the value's bytes.
    /// </returns>
    public static byte[] Pack(string topic, IReadOnlyList<KeyValuePair<string, byte[]?>>? headers)
    {
        var part = new RecordPart(topic, isKey: false, headers);
        part.SetHeader(ForwardedHeaders.OutboxId, ForwardedHeaders.CreateOutboxId(topic));
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        foreach (var (name, value) in part.Headers)
        {
            writer.Write(name);
            writer.Write(value?.Length ?? -1);
            writer.Write(value ?? []);
        }

        return bytes.ToArray();
    }

    public static List<KeyValuePair<string, byte[]?>> Unpack(byte[] packed)
    {
        using var reader = new BinaryReader(new MemoryStream(packed));
        List<KeyValuePair<string, byte[]?>> headers = [];
        while (reader.BaseStream.Position < packed.Length)
        {
            var name = reader.ReadString();
            var length = reader.ReadInt32();
            headers.Add(new(name, length < 0 ? null : reader.ReadBytes(length)));
        }

        return headers;
    }
}
