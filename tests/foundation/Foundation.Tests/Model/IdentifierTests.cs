using Milena.Model;

namespace Milena.Foundation.Tests.Model;

public sealed class IdentifierTests
{
    [Theory]
    [InlineData("orders", true)]
    [InlineData("a.b_c-D9", true)]
    [InlineData("...", true)]
    [InlineData("", false)]
    [InlineData(null, false)]
    [InlineData(".", false)]
    [InlineData("..", false)]
    [InlineData("a/b", false)]
    [InlineData("a b", false)]
    [InlineData("ä", false)]
    public void A_topic_name_allows_ascii_letters_digits_dots_underscores_and_hyphens(string? name, bool valid)
    {
        Assert.Equal(valid, TopicNames.IsValid(name));
        Assert.Equal(valid, TopicNames.TryValidate(name, out var reason));
        Assert.Equal(valid, reason.Length == 0);
    }

    [Fact]
    public void New_ids_are_unique_and_never_start_with_a_hyphen()
    {
        var random = new Random(1);
        var texts = Enumerable.Range(0, 5000).Select(_ => Uuid.ToText(Uuid.New(random))).ToList();
        Assert.DoesNotContain(texts, text => text.StartsWith('-'));
        Assert.Equal(texts.Count, texts.Distinct().Count());
    }

    [Fact]
    public void A_topic_name_has_at_most_249_characters()
    {
        Assert.True(TopicNames.IsValid(new string('a', 249)));
        Assert.False(TopicNames.IsValid(new string('a', 250)));
    }

    [Theory]
    [InlineData(ErrorText.MaxLength, ErrorText.MaxLength)]
    [InlineData(ErrorText.MaxLength + 1, ErrorText.MaxLength)]
    [InlineData(100_000, ErrorText.MaxLength)]
    public void An_error_text_is_cut_where_it_would_be_too_long(int length, int kept)
    {
        var clipped = ErrorText.Clip(new string('x', length));
        Assert.Equal(kept, clipped.Length);
        Assert.Equal(length > kept, clipped.EndsWith('…'));
    }

    [Fact]
    public void An_error_text_is_not_cut_within_a_character()
    {
        var clipped = ErrorText.Clip("x" + string.Concat(Enumerable.Repeat("🙂", ErrorText.MaxLength)));
        Assert.EndsWith("🙂…", clipped);
    }

    [Fact]
    public void Dots_and_underscores_collide() =>
        Assert.Equal(TopicNames.CollisionKey("a.b_c"), TopicNames.CollisionKey("a_b.c"));

    [Theory]
    [InlineData("orders-0", "orders", 0)]
    [InlineData("a-b-12", "a-b", 12)]
    public void A_partition_reads_back_from_its_folder_name(string text, string topic, int partition)
    {
        Assert.True(TopicPartition.TryParse(text, out var read));
        Assert.Equal(new TopicPartition(topic, partition), read);
        Assert.Equal(text, read.ToString());
    }

    [Theory]
    [InlineData("orders")]
    [InlineData("orders-")]
    [InlineData("-1")]
    [InlineData("orders-x")]
    [InlineData("orders-+1")]
    [InlineData("orders-99999999999")]
    [InlineData("or ders-1")]
    public void Malformed_partition_folder_names_are_rejected(string text) =>
        Assert.False(TopicPartition.TryParse(text, out _));

    [Theory]
    [InlineData(0)]
    [InlineData(-1)]
    [InlineData(63)]
    [InlineData(-64)]
    [InlineData(64)]
    [InlineData(int.MaxValue)]
    [InlineData(int.MinValue)]
    [InlineData(long.MaxValue)]
    [InlineData(long.MinValue)]
    public void Varints_round_trip_and_have_the_predicted_size(long value)
    {
        var bytes = new byte[Varint.MaxBytes64];
        var written = Varint.WriteInt64(bytes, value);
        Assert.Equal(Varint.SizeOfInt64(value), written);
        var position = 0;
        Assert.True(Varint.TryReadInt64(bytes, ref position, out var read));
        Assert.Equal((value, written), (read, position));
        if (value is < int.MinValue or > int.MaxValue)
        {
            return;
        }

        Assert.Equal(written, Varint.WriteInt32(bytes, (int)value));
        position = 0;
        Assert.True(Varint.TryReadInt32(bytes, ref position, out var read32));
        Assert.Equal((value, written), (read32, position));
        position = 0;
        Assert.False(Varint.TryReadInt32(bytes.AsSpan(0, written - 1), ref position, out _));
        Assert.Equal(0, position);
    }

    [Fact]
    public void Overlong_varints_are_refused()
    {
        var position = 0;
        Assert.False(Varint.TryReadUnsigned([0xFF, 0xFF, 0xFF, 0xFF, 0x1F], ref position, out _));
        Assert.False(Varint.TryReadUnsigned([0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0x01], ref position, out _));
        Assert.False(Varint.TryReadUnsigned64([.. Enumerable.Repeat((byte)0xFF, 9), 0x02], ref position, out _));
        Assert.Equal(0, position);
    }

    [Fact]
    public void Sequences_wrap_to_zero()
    {
        Assert.Equal(0, RecordBatchHeader.AddSequence(int.MaxValue, 1));
        Assert.Equal(4, RecordBatchHeader.AddSequence(int.MaxValue - 1, 6));
        Assert.Equal(7, RecordBatchHeader.AddSequence(3, 4));
    }
}
