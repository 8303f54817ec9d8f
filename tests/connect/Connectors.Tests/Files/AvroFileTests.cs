using Avro.File;
using Avro.Generic;
using Milena.Connectors.Files;

namespace Milena.Connectors.Tests.Files;

public class AvroFileTests
{
    private static readonly Avro.RecordSchema User = (Avro.RecordSchema)Avro.Schema.Parse("""
        {"type": "record", "name": "User", "fields": [
          {"name": "id", "type": "long"}, {"name": "name", "type": ["null", "string"]},
          {"name": "at", "type": {"type": "long", "logicalType": "timestamp-millis"}}]}
        """);

    [Theory]
    [InlineData(Codec.Type.Null)]
    [InlineData(Codec.Type.Deflate)]
    public async Task Each_value_is_read_exactly_once_across_a_restart(Codec.Type codec)
    {
        await using var source = await FolderSource.Of<SpoolDirAvroSourceConnector>(("batch.size", "3")).StartAsync();
        source.Write("a.avro", CreateAvroFile(codec));

        var first = await source.PollAsync();
        await source.RestartAsync();
        var rest = await source.ReadAsync(6 - first.Count);

        Assert.InRange(first.Count, 1, 5);
        Assert.Equal(Expected(1, 2, 3, 4, 5, 6), Rows.Of(first.Concat(rest)));
        Assert.Equal("id:int64 name:string at:timestamp", Rows.TypesOf(rest[0]));
    }

    /// <summary>The files hold the strings "a" and "b", and were written by Apache's library for Python.</summary>
    [Theory]
    [InlineData(
        "T2JqAQQUYXZyby5jb2RlYwxzbmFwcHkWYXZyby5zY2hlbWEQInN0cmluZyIAUL4NF9LEDaxLd7Br7EdVXQQUBAwCYQJiU9LUdlC+DRfSxA2sS3ewa+xHVV0=")]
    [InlineData(
        "T2JqAQQUYXZyby5jb2RlYxJ6c3RhbmRhcmQWYXZyby5zY2hlbWEQInN0cmluZyIAzkqSc37796APx4ONLCR3VgQaKLUv/SAEIQAAAmECYs5KknN++/egD8eDjSwkd1Y=")]
    [InlineData(
        "T2JqAQQUYXZyby5jb2RlYwpiemlwMhZhdnJvLnNjaGVtYRAic3RyaW5nIgDItI+j1JL+6eVyzZuFLhO8BFJCWmg5MUFZJlNZzdJ0DAAAAEEAEAAwACAAMMwMeoJxdyRT"
            + "hQkM3SdAwMi0j6PUkv7p5XLNm4UuE7w=")]
    public async Task Blocks_in_snappy_zstandard_and_bzip2_are_read(string file)
    {
        await using var source = await FolderSource.Of<SpoolDirAvroSourceConnector>().StartAsync();
        source.Write("a.avro", Convert.FromBase64String(file));

        Assert.Equal(["a", "b"], Rows.Of(await source.ReadAsync(2)));
    }

    [Theory]
    [InlineData("none")]
    [InlineData("all")]
    public async Task A_truncated_file_produces_no_records(string tolerance)
    {
        await using var source = await FolderSource.Of<SpoolDirAvroSourceConnector>(
            ("errors.tolerance", tolerance), ("batch.size", "1"))
            .StartAsync();
        source.Write("a.avro", CreateAvroFile(Codec.Type.Null)[..^20]);
        source.Write("b.avro", CreateAvroFile(Codec.Type.Null));

        Assert.Equal(Expected(1, 2, 3, 4, 5, 6), Rows.Of(await source.ReadAsync(6)));
        Assert.Equal(["a.avro"], source.Files("error"));
        Assert.Contains("cut off", source.Reported["a.avro"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task With_error_tolerance_a_corrupt_value_drops_only_the_rest_of_its_block()
    {
        await using var source =
            await FolderSource.Of<SpoolDirAvroSourceConnector>(("errors.tolerance", "all")).StartAsync();
        var file = CreateAvroFile(Codec.Type.Null);
        file[file.AsSpan().IndexOf("user 3"u8)] = 0xFF;
        source.Write("a.avro", file);

        Assert.Equal(Expected(1, 2, 5, 6), Rows.Of(await source.ReadAsync(4)));
        Assert.StartsWith(
            "2 bad records are left out. The first: a.avro, record 3: ",
            source.Reported["a.avro"],
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_file_whose_block_count_is_corrupted_to_zero_is_rejected()
    {
        await using var source = await FolderSource.Of<SpoolDirAvroSourceConnector>().StartAsync();
        var file = CreateAvroFile(Codec.Type.Null);
        // The 16-byte sync marker at the end of the file also precedes the first block, which starts with its count.
        file[file.AsSpan().IndexOf(file.AsSpan(^16)) + 16] = 0;
        source.Write("a.avro", file);
        source.Write("b.avro", CreateAvroFile(Codec.Type.Null));

        Assert.Equal(Expected(1, 2, 3, 4, 5, 6), Rows.Of(await source.ReadAsync(6)));
        Assert.Equal(["a.avro"], source.Files("error"));
    }

    private static IEnumerable<string> Expected(params int[] ids) =>
        ids.Select(id => $"id={id} name=user {id} at=1970-01-01T00:00:0{id}Z");

    /// <summary>Six users in blocks of two, written by Apache's library.</summary>
    private static byte[] CreateAvroFile(Codec.Type codec)
    {
        var bytes = new MemoryStream();
        using (var writer = DataFileWriter<GenericRecord>.OpenWriter(
            new GenericDatumWriter<GenericRecord>(User), bytes, Codec.CreateCodec(codec)))
        {
            for (var id = 1L; id <= 6; id++)
            {
                var user = new GenericRecord(User);
                user.Add("id", id);
                user.Add("name", $"user {id}");
                user.Add("at", DateTime.UnixEpoch.AddSeconds(id));
                writer.Append(user);
                if (id % 2 == 0)
                {
                    writer.Sync();
                }
            }
        }

        return bytes.ToArray();
    }
}
