using Milena.Protocol;
using Milena.Support;

namespace Milena.Foundation.Tests.Fuzz;

/// <summary>
/// Every decoder of every request, response and record in every version, against valid and hostile bytes.
/// </summary>
[Trait("Set", "Full")]
public sealed class CodecTests(Xunit.Abstractions.ITestOutputHelper output)
{
    // The allocation limit has a fixed part, for an empty message object and its lists, and a part per input byte. The
    // latter is set by the densest messages: arrays of tiny structs that each hold several empty lists.
    private const int BaseAllocationLimit = 2048;
    private const int AllocatedPerByte = 40;
    private const int DenseCases = 8;

    public static TheoryData<string> Names => [.. Codec.All.Keys.Order(StringComparer.Ordinal)];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_valid_message_round_trips_byte_for_byte(string name) =>
        FuzzEachVersion(name, "valid", (codec, version, random) =>
        {
            var sample = Sample.Of(codec.Spec, version, random);
            var written = Codec.Write(Read(codec, version, sample.Bytes), version);
            if (!sample.HasUnknownTags)
            {
                AssertSameBytes(sample.Bytes, written);
            }

            AssertRoundTrips(codec, version, written);
        });

    [Theory]
    [MemberData(nameof(Names))]
    public void Corrupt_input_never_throws_and_stays_within_the_allocation_limit(string name)
    {
        var worst = 0.0;
        FuzzEachVersion(name, "hostile", (codec, version, random) =>
        {
            var sample = Sample.Of(codec.Spec, version, random);
            var bytes = Damage.Apply(sample.Bytes, sample.Lengths, random);
            var isRead = false;
            IMessage? message = null;
            var bound = BaseAllocationLimit + ((long)AllocatedPerByte * bytes.Length);
            var allocated = Allocation.Of(() => isRead = codec.TryRead(bytes, version, out message), bound);
            worst = Math.Max(worst, (double)(allocated - BaseAllocationLimit) / Math.Max(bytes.Length, 1));
            Assert.True(
                allocated <= bound,
                $"{allocated} bytes allocated for {bytes.Length}: {Convert.ToHexString(bytes.AsSpan(0, Math.Min(bytes.Length, 200)))}");
            if (isRead)
            {
                AssertRoundTrips(codec, version, Codec.Write(message!, version));
            }
        });
        output.WriteLine($"at worst {worst:F1} bytes allocated a byte, beyond the first {BaseAllocationLimit}");
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void The_densest_messages_stay_within_the_allocation_limit(string name)
    {
        var worst = 0.0;
        FuzzEachVersion(name, "dense", cases: DenseCases, attempt: (codec, version, random) =>
        {
            if (Sample.Dense(codec.Spec, version, random) is { } sample)
            {
                var bytes = sample.Bytes;
                var isRead = false;
                var bound = BaseAllocationLimit + ((long)AllocatedPerByte * bytes.Length);
                var allocated = Allocation.Of(() => isRead = codec.TryRead(bytes, version, out _), bound);
                worst = Math.Max(worst, (double)(allocated - BaseAllocationLimit) / bytes.Length);
                Assert.True(isRead, "refused");
                Assert.True(allocated <= bound, $"{allocated} bytes allocated for {bytes.Length}");
            }
        });
        output.WriteLine($"at worst {worst:F1} bytes allocated a byte, beyond the first {BaseAllocationLimit}");
    }

    private void FuzzEachVersion(string name, string kind, Action<Codec, short, Random> attempt, int? cases = null)
    {
        output.WriteLine($"FUZZ_SEED={Fuzzing.Seed} FUZZ_COUNT={Fuzzing.Count}");
        var codec = Codec.All[name];
        foreach (var version in codec.Versions)
        {
            Fuzzing.RunCases(
                $"{kind} {name} v{version}", cases ?? Fuzzing.Count, random => attempt(codec, version, random));
        }
    }

    private static void AssertRoundTrips(Codec codec, short version, byte[] written) =>
        AssertSameBytes(written, Codec.Write(Read(codec, version, written), version));

    private static IMessage Read(Codec codec, short version, byte[] bytes)
    {
        if (!codec.TryRead(bytes, version, out var message))
        {
            throw new InvalidDataException($"refused {Convert.ToHexString(bytes)}");
        }

        return message!;
    }

    /// <summary>Formats the bytes only if they differ: this runs for every case.</summary>
    private static void AssertSameBytes(byte[] expected, byte[] actual)
    {
        if (!expected.AsSpan().SequenceEqual(actual))
        {
            Assert.Equal(Convert.ToHexString(expected), Convert.ToHexString(actual));
        }
    }
}
