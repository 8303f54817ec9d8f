using Milena.Model;
using Milena.Support;

namespace Milena.Foundation.Tests.Fuzz;

/// <summary>
/// Fuzzes the batch validation of the produce path with random batches, corrupt batches, and corrupt batches whose CRC
/// is correct.
/// </summary>
[Trait("Set", "Full")]
public sealed class BatchTests(Xunit.Abstractions.ITestOutputHelper output)
{
    private const long NowMs = 1_700_000_000_000;
    private const int CasesPerRun = 100;

    // The allocation limit allows for one error message per rejected record. A record can be as small as seven bytes.
    private const int BaseAllocationLimit = 16 * 1024;
    private const int AllocatedPerByte = 64;

    [Fact]
    public void A_random_intact_batch_is_valid() => RunCases("valid batch", random =>
    {
        var batch = RandomBatch(random);
        Assert.Equal(ErrorCode.None, ProducedRecords.FindBatch(batch, out var length, out _));
        Assert.Equal(batch.Length, length);
        var result = BatchValidator.Validate(batch, new BatchRules { NowMs = NowMs });
        using var replacement = result.Replacement;
        Assert.True(result.IsValid, result.Message);
    });

    [Fact]
    public void A_damaged_batch_never_throws_nor_allocates_without_bound() => RunCases("damaged batch", random =>
    {
        var damaged = DamageBatch(RandomBatch(random), random);
        var batch = damaged;
        var rules = RandomRules(random);
        var isUncompressed = RecordBatchHeader.TryRead(batch, out var header) != ErrorCode.None
            || header.Codec == CompressionCodec.None;
        var bound = Allocation.Buffer + BaseAllocationLimit + ((long)AllocatedPerByte * batch.Length)
            + (isUncompressed && rules.TargetCodec is null ? 0 : 3L * Compression.DecompressedBound(batch.Length));
        var result = default(BatchValidation);
        // Validation modifies the batch in place, so each measurement gets a fresh copy.
        var allocated = Allocation.Of(
            () => batch = (byte[])damaged.Clone(), copy => result = BatchValidator.Validate(copy, rules), bound);
        using var replacement = result.Replacement;
        Assert.True(
            allocated <= bound, $"{allocated} bytes allocated for {batch.Length}: {Convert.ToHexString(batch)}");
        if (result.IsValid)
        {
            AssertReadable(replacement is null ? batch : replacement.Span.ToArray(), result.RecordCount);
        }
        else
        {
            Assert.NotNull(result.Message);
        }
    });

    [Fact]
    public void FindBatch_returns_either_a_length_or_an_error_for_corrupt_input() => RunCases("records field", random =>
    {
        byte[] records = [.. RandomBatch(random), .. random.Next(2) == 0 ? RandomBatch(random) : []];
        records = Damage.Apply(records, [], random);
        var error = ProducedRecords.FindBatch(records, out var length, out var message);
        Assert.InRange(length, 0, records.Length);
        Assert.True(
            error == ErrorCode.None ? length > 0 && message.Length == 0 : length == 0 && message.Length > 0,
            $"{error}, {length} bytes, '{message}'");
    });

    [Fact]
    public void Reading_random_bytes_as_records_neither_throws_nor_allocates() =>
        RunCases("random records", random =>
        {
            var bytes = new byte[random.Next(200)];
            random.NextBytes(bytes);
            if (bytes.Length > 0 && random.Next(2) == 0)
            {
                // Start with a valid record length (zigzag-encoded), so that the reader gets to the record's fields.
                bytes[0] = (byte)(2 * Math.Min(63, bytes.Length - 1));
            }

            var position = 0;
            var allocated = Allocation.Of(() => position = ReadAllRecords(bytes));
            Assert.InRange(position, 0, bytes.Length);
            Assert.Equal(0, allocated);
            byte[] batch = [.. new byte[RecordBatchHeader.Size], .. bytes];
            EndTransactionMarker.TryRead(batch, out _);
        });

    private static int ReadAllRecords(ReadOnlySpan<byte> bytes)
    {
        var reader = new RecordReader(bytes);
        while (reader.TryRead(out var record))
        {
            var headers = record.Headers;
            var count = 0;
            while (headers.TryRead(out _, out _, out _))
            {
                count++;
            }

            if (count != record.HeaderCount)
            {
                throw new InvalidDataException($"{record.HeaderCount} headers were accepted and {count} read");
            }
        }

        return reader.Position;
    }

    /// <summary>
    /// Asserts that a batch that passed validation has a correct CRC, a correct header and readable records.
    /// </summary>
    private static void AssertReadable(byte[] batch, int records)
    {
        Assert.Equal(ErrorCode.None, RecordBatchHeader.TryRead(batch, out var header));
        Assert.Equal(RecordBatchHeader.ComputeCrc(batch), header.Crc);
        Assert.Equal(records, header.RecordCount);
        Assert.True(Compression.TryDecompress(
            header.Codec,
            batch.AsSpan(RecordBatchHeader.Size),
            Compression.DecompressedBound(batch.Length),
            out var plain,
            out var reason), reason);
        using (plain)
        {
            Assert.Equal(plain!.Length, ReadAllRecords(plain.Span));
        }
    }

    private static byte[] RandomBatch(Random random)
    {
        var hasProducer = random.Next(2) == 0;
        var codec = (CompressionCodec)random.Next(5);
        var producerId = hasProducer ? random.Next(1000) : -1;
        var producerEpoch = hasProducer ? (short)random.Next(10) : (short)-1;
        var baseSequence = hasProducer ? random.Next(1000) : -1;
        using var builder = new RecordBatchBuilder
        {
            Codec = codec,
            ProducerId = producerId,
            ProducerEpoch = producerEpoch,
            BaseSequence = baseSequence,
            IsTransactional = hasProducer && random.Next(2) == 0,
        };
        for (var record = random.Next(1, 8); record > 0; record--)
        {
            builder.Add(NowMs - random.Next(1000), RandomBytes(random), RandomBytes(random), RandomHeaders(random));
        }

        return builder.Build();
    }

    private static byte[]? RandomBytes(Random random)
    {
        if (random.Next(4) == 0)
        {
            return null;
        }

        // Half of the values stay all zeros, so that both compressible and incompressible data occur.
        var bytes = new byte[random.Next(50)];
        if (random.Next(2) == 0)
        {
            random.NextBytes(bytes);
        }

        return bytes;
    }

    private static List<KeyValuePair<string, byte[]?>> RandomHeaders(Random random) =>
        [
            .. Enumerable.Range(0, Math.Max(0, random.Next(-3, 4)))
                .Select(number => new KeyValuePair<string, byte[]?>($"h{number}", RandomBytes(random)))
        ];

    /// <summary>Usually repairs the CRC, so that the damage reaches the later checks.</summary>
    private static byte[] DamageBatch(byte[] batch, Random random)
    {
        var damaged = random.Next(3) == 0 ? Damage.Apply(batch, [], random) : DamageBytesAfterCrc(batch, random);
        if (damaged.Length >= RecordBatchHeader.Size && random.Next(10) > 0)
        {
            damaged[RecordBatchHeader.MagicAt] = RecordBatchHeader.CurrentMagic;
            System.Buffers.Binary.BinaryPrimitives.WriteInt32BigEndian(
                damaged.AsSpan(RecordBatchHeader.BatchLengthAt), damaged.Length - RecordBatchHeader.LogOverhead);
            RecordBatchHeader.SetBaseOffset(damaged, 0);
            RecordBatchHeader.SetCrc(damaged);
        }

        return damaged;
    }

    private static byte[] DamageBytesAfterCrc(byte[] batch, Random random)
    {
        var from = random.Next(4) == 0 ? RecordBatchHeader.AttributesAt : RecordBatchHeader.Size;
        return [.. batch[..from], .. Damage.Apply(batch[from..], [], random)];
    }

    private static BatchRules RandomRules(Random random)
    {
        var isCompacted = random.Next(4) == 0;
        var timestampType = (TimestampType)random.Next(2);
        CompressionCodec? targetCodec = random.Next(3) == 0 ? (CompressionCodec)random.Next(5) : null;
        var isFromCoordinator = random.Next(4) == 0;
        var timestampBeforeMaxMs = random.Next(2) == 0 ? long.MaxValue : random.Next(1000);
        var maxMessageBytes = random.Next(4) == 0 ? random.Next(500) : int.MaxValue;
        return new()
        {
            NowMs = NowMs,
            Compacted = isCompacted,
            TimestampType = timestampType,
            TargetCodec = targetCodec,
            FromCoordinator = isFromCoordinator,
            TimestampBeforeMaxMs = timestampBeforeMaxMs,
            MaxMessageBytes = maxMessageBytes,
        };
    }

    private void RunCases(string subject, Action<Random> attempt)
    {
        output.WriteLine($"FUZZ_SEED={Fuzzing.Seed} FUZZ_COUNT={Fuzzing.Count}");
        Fuzzing.RunCases(subject, CasesPerRun * Fuzzing.Count, attempt);
    }
}
