using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Metadata.Snapshots;
using Milena.Protocol;

namespace Milena.Host.Child;

/// <summary>
/// Copies a broker's metadata into its child, so that both decide by the same users, ACLs and settings.
/// </summary>
/// <remarks>
/// The payload, little-endian: whether it is a snapshot, the image's offset i64 and epoch i32, and then each record
/// with its length i32, as in the metadata log.
/// </remarks>
internal static class MetadataMessages
{
    /// <summary>Encodes the whole image.</summary>
    public static ProcessMessage EncodeSnapshot(MetadataImage image) =>
        Encode(image, ImageRecords.Of(image), isSnapshot: true);

    /// <param name="image">The image after these records.</param>
    public static ProcessMessage EncodeChange(MetadataImage image, IEnumerable<IMessage> records) =>
        Encode(image, records, isSnapshot: false);

    /// <exception cref="InvalidDataException">A record cannot be read, or does not fit the store's image.</exception>
    public static void Apply(ProcessMessage message, MetadataStore store)
    {
        using var reader = new BinaryReader(new ReadOnlyMemoryStream(message.Payload));
        var isSnapshot = reader.ReadBoolean();
        var offset = reader.ReadInt64();
        var epoch = reader.ReadInt32();
        List<IMessage> records = [];
        while (reader.BaseStream.Position < message.Payload.Length)
        {
            if (!MetadataRecords.TryDecode(reader.ReadBytes(reader.ReadInt32()), out var record))
            {
                throw new InvalidDataException($"A metadata record up to offset {offset} cannot be read.");
            }

            records.Add(record);
        }

        store.Apply(records, offset, epoch, isSnapshot);
    }

    private static ProcessMessage Encode(MetadataImage image, IEnumerable<IMessage> records, bool isSnapshot)
    {
        var payload = new MemoryStream();
        using var writer = new BinaryWriter(payload);
        writer.Write(isSnapshot);
        writer.Write(image.Offset);
        writer.Write(image.Epoch);
        foreach (var record in records)
        {
            var bytes = MetadataRecords.Encode(record);
            writer.Write(bytes.Length);
            writer.Write(bytes);
        }

        return new ProcessMessage(MessageKind.Metadata, payload.GetBuffer().AsMemory(0, (int)payload.Length));
    }
}
