using System.Buffers;
using System.Security.Cryptography;
using System.Text;
using Milena.Schemas;

namespace Milena.Connectors.S3.Iceberg;

/// <summary>A data file in a manifest.</summary>
/// <param name="Snapshot">The snapshot that has added it.</param>
/// <param name="Sequence">That snapshot's sequence number.</param>
internal sealed record ManifestEntry(long Snapshot, long Sequence, string Path, long Rows, long Bytes);

/// <summary>A manifest in the list of a snapshot.</summary>
/// <param name="Added">The counts of files and rows added by the snapshot that wrote the manifest.</param>
/// <param name="Existing">The counts of files and rows carried over from earlier manifests.</param>
internal sealed record Manifest(
    string Path,
    long Bytes,
    long Sequence,
    long LeastSequence,
    long Snapshot,
    (long Files, long Rows) Added,
    (long Files, long Rows) Existing)
{
    public long Files => Added.Files + Existing.Files;
}

/// <summary>
/// Writes and reads the Avro files of an unpartitioned table in Iceberg's format version 2, with the fields that it
/// requires.
/// </summary>
/// <remarks>
/// The reader supports only files that this class wrote: a fixed schema, one block and no compression.
/// </remarks>
internal static class Manifests
{
    private const string EntrySchema =
        """
        {"type":"record","name":"manifest_entry","fields":[
        {"name":"status","type":"int","field-id":0},
        {"name":"snapshot_id","type":["null","long"],"default":null,"field-id":1},
        {"name":"sequence_number","type":["null","long"],"default":null,"field-id":3},
        {"name":"file_sequence_number","type":["null","long"],"default":null,"field-id":4},
        {"name":"data_file","field-id":2,"type":{"type":"record","name":"r2","fields":[
        {"name":"content","type":"int","field-id":134},
        {"name":"file_path","type":"string","field-id":100},
        {"name":"file_format","type":"string","field-id":101},
        {"name":"partition","type":{"type":"record","name":"r102","fields":[]},"field-id":102},
        {"name":"record_count","type":"long","field-id":103},
        {"name":"file_size_in_bytes","type":"long","field-id":104}]}}]}
        """;

    private const string ListSchema =
        """
        {"type":"record","name":"manifest_file","fields":[
        {"name":"manifest_path","type":"string","field-id":500},
        {"name":"manifest_length","type":"long","field-id":501},
        {"name":"partition_spec_id","type":"int","field-id":502},
        {"name":"content","type":"int","field-id":517},
        {"name":"sequence_number","type":"long","field-id":515},
        {"name":"min_sequence_number","type":"long","field-id":516},
        {"name":"added_snapshot_id","type":"long","field-id":503},
        {"name":"added_files_count","type":"int","field-id":504},
        {"name":"existing_files_count","type":"int","field-id":505},
        {"name":"deleted_files_count","type":"int","field-id":506},
        {"name":"added_rows_count","type":"long","field-id":512},
        {"name":"existing_rows_count","type":"long","field-id":513},
        {"name":"deleted_rows_count","type":"long","field-id":514}]}
        """;

    /// <param name="snapshot">The snapshot that writes the manifest.</param>
    public static byte[] WriteEntries(
        IReadOnlyList<ManifestEntry> entries, long snapshot, TableSchema schema, int schemaId)
    {
        (string, string)[] metadata =
        [
            ("schema", schema.ToJson(schemaId).ToJsonString()),
            ("schema-id", $"{schemaId}"),
            ("partition-spec", "[]"),
            ("partition-spec-id", "0"),
            ("content", "data"),
        ];
        return WriteAvroFile(EntrySchema, metadata, [.. entries.Select(entry => EncodeEntry(entry, snapshot))]);
    }

    public static IEnumerable<ManifestEntry> ReadEntries(byte[] file) =>
        ReadAvroFile(file, kinds: "nnnnnnnnttnn").Select(DecodeEntry);

    public static byte[] WriteList(IEnumerable<Manifest> manifests, long snapshot, long sequence)
    {
        (string, string)[] metadata = [("snapshot-id", $"{snapshot}"), ("sequence-number", $"{sequence}")];
        return WriteAvroFile(ListSchema, metadata, [.. manifests.Select(EncodeManifest)]);
    }

    public static IEnumerable<Manifest> ReadList(byte[] file) =>
        ReadAvroFile(file, kinds: "tnnnnnnnnnnnn").Select(DecodeManifest);

    private static object[] EncodeEntry(ManifestEntry entry, long snapshot)
    {
        const long Existing = 0, Added = 1, NotNull = 1, Data = 0;
        var status = entry.Snapshot == snapshot ? Added : Existing;
        return
        [
            status,
            NotNull, entry.Snapshot,
            NotNull, entry.Sequence,
            NotNull, entry.Sequence,
            Data, entry.Path, "PARQUET", entry.Rows, entry.Bytes,
        ];
    }

    private static ManifestEntry DecodeEntry(object[] row) => new(
        Snapshot: (long)row[2],
        Sequence: (long)row[4],
        Path: (string)row[8],
        Rows: (long)row[10],
        Bytes: (long)row[11]);

    private static object[] EncodeManifest(Manifest manifest)
    {
        const long PartitionSpecId = 0, Data = 0, NoneDeleted = 0;
        return
        [
            manifest.Path, manifest.Bytes, PartitionSpecId, Data,
            manifest.Sequence, manifest.LeastSequence, manifest.Snapshot,
            manifest.Added.Files, manifest.Existing.Files, NoneDeleted,
            manifest.Added.Rows, manifest.Existing.Rows, NoneDeleted,
        ];
    }

    private static Manifest DecodeManifest(object[] row) => new(
        Path: (string)row[0],
        Bytes: (long)row[1],
        Sequence: (long)row[4],
        LeastSequence: (long)row[5],
        Snapshot: (long)row[6],
        Added: (Files: (long)row[7], Rows: (long)row[10]),
        Existing: (Files: (long)row[8], Rows: (long)row[11]));

    /// <param name="rows">
    /// Rows of strings and longs. Longs also serve for ints and union indexes, which Avro encodes identically.
    /// </param>
    private static byte[] WriteAvroFile(string schema, (string Key, string Value)[] metadata, List<object[]> rows)
    {
        var block = new ArrayBufferWriter<byte>();
        var encoder = new AvroEncoder(block);
        foreach (var value in rows.SelectMany(row => row))
        {
            if (value is string text)
            {
                encoder.WriteString(text);
            }
            else
            {
                encoder.WriteLong((long)value);
            }
        }

        encoder.Flush();
        using var bytes = new MemoryStream();
        var file =
            new AvroContainerWriter(bytes, "null", RandomNumberGenerator.GetBytes(AvroContainerWriter.MarkerBytes));
        file.WriteHeader(schema, [("format-version", "2"), .. metadata]);
        file.WriteBlock(rows.Count, block.WrittenMemory);
        return bytes.ToArray();
    }

    /// <param name="kinds">A letter for each value of a row: t for a text, n for a number.</param>
    private static List<object[]> ReadAvroFile(byte[] file, string kinds)
    {
        using var reader = new BinaryReader(new MemoryStream(file));
        SkipHeader();
        var rowCount = ReadLong();
        ReadLong(); // The size of the block.
        return [.. Enumerable.Range(0, (int)rowCount).Select(_ => kinds.Select(ReadValue).ToArray())];

        void SkipHeader()
        {
            reader.ReadInt32(); // The magic number.
            for (var keysAndValues = 2 * ReadLong(); keysAndValues > 0; keysAndValues--)
            {
                ReadString();
            }

            ReadLong(); // The end of the metadata.
            reader.ReadBytes(AvroContainerWriter.MarkerBytes);
        }

        object ReadValue(char kind) => kind == 't' ? ReadString() : ReadLong();

        long ReadLong()
        {
            var zigzag = reader.Read7BitEncodedInt64();
            return (zigzag >>> 1) ^ -(zigzag & 1);
        }

        string ReadString() => Encoding.UTF8.GetString(reader.ReadBytes((int)ReadLong()));
    }
}
