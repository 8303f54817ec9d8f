using System.Buffers.Binary;
using System.Numerics;
using System.Text;

namespace Milena.Sql.Functions;

/// <summary>
/// Counts distinct strings in 16 KB. Up to 2,047 strings, it keeps their hashes and counts exactly. Then it becomes a
/// HyperLogLog, which keeps the longest run of zeros seen in each of 16,384 registers. The length of the state tells
/// the two forms apart.
/// </summary>
internal static class DistinctCounter
{
    private const int RegisterBits = 14;
    private const int RegisterCount = 1 << RegisterBits;
    private const int HashSize = sizeof(ulong);
    private const ulong FnvOffsetBasis = 14695981039346656037UL;
    private const ulong FnvPrime = 1099511628211UL;

    /// <summary>HyperLogLog's constant alpha for this number of registers.</summary>
    private const double BiasCorrection = 0.7213 / (1 + (1.079 / RegisterCount));

    private const double LinearCountingLimit = 2.5 * RegisterCount;

    /// <param name="state">Not modified.</param>
    public static byte[] Add(byte[] state, string text) => AddHash(state, ComputeHash(text));

    /// <summary>The state for the union of both sets.</summary>
    public static byte[] Merge(byte[] left, byte[] right)
    {
        if (left.Length == RegisterCount && right.Length == RegisterCount)
        {
            return [.. left.Zip(right, Math.Max)];
        }

        var (larger, smaller) = left.Length >= right.Length ? (left, right) : (right, left);
        for (var position = 0; position < smaller.Length; position += HashSize)
        {
            larger = AddHash(larger, BinaryPrimitives.ReadUInt64BigEndian(smaller.AsSpan(position)));
        }

        return larger;
    }

    public static long Count(byte[] state)
    {
        if (state.Length < RegisterCount)
        {
            return state.Length / HashSize;
        }

        var estimate = BiasCorrection * RegisterCount * RegisterCount / state.Sum(run => Math.Pow(2, -run));
        var emptyRegisters = state.Count(run => run == 0);
        // For small counts, the number of empty registers gives a better estimate (linear counting).
        if (estimate <= LinearCountingLimit && emptyRegisters > 0)
        {
            estimate = RegisterCount * Math.Log((double)RegisterCount / emptyRegisters);
        }

        return (long)Math.Round(estimate);
    }

    private static byte[] AddHash(byte[] state, ulong hash)
    {
        if (state.Length == RegisterCount)
        {
            return AddToRegisters(state, hash);
        }

        for (var position = 0; position < state.Length; position += HashSize)
        {
            if (BinaryPrimitives.ReadUInt64BigEndian(state.AsSpan(position)) == hash)
            {
                return state;
            }
        }

        var hashes = new byte[state.Length + HashSize];
        state.CopyTo(hashes, 0);
        BinaryPrimitives.WriteUInt64BigEndian(hashes.AsSpan(state.Length), hash);
        if (hashes.Length < RegisterCount)
        {
            return hashes;
        }

        var registers = new byte[RegisterCount];
        for (var position = 0; position < hashes.Length; position += HashSize)
        {
            TryRaiseRegister(registers, BinaryPrimitives.ReadUInt64BigEndian(hashes.AsSpan(position)));
        }

        return registers;
    }

    private static byte[] AddToRegisters(byte[] registers, ulong hash)
    {
        var changed = (byte[])registers.Clone();
        return TryRaiseRegister(changed, hash) ? changed : registers;
    }

    private static bool TryRaiseRegister(byte[] registers, ulong hash)
    {
        var index = (int)(hash >> (64 - RegisterBits));
        // The added bit ends the run when all remaining bits of the hash are zero.
        var remainingBits = (hash << RegisterBits) | (1UL << (RegisterBits - 1));
        var run = (byte)(BitOperations.LeadingZeroCount(remainingBits) + 1);
        if (registers[index] >= run)
        {
            return false;
        }

        registers[index] = run;
        return true;
    }

    /// <summary>
    /// FNV-1a with an extra mixing step. The hash must be the same on every machine, because it is stored in the state.
    /// </summary>
    private static ulong ComputeHash(string text)
    {
        var hash = FnvOffsetBasis;
        foreach (var value in Encoding.UTF8.GetBytes(text))
        {
            hash = unchecked((hash ^ value) * FnvPrime);
        }

        // The 64-bit finalizer of MurmurHash3.
        hash = unchecked((hash ^ (hash >> 33)) * 0xff51afd7ed558ccdUL);
        hash = unchecked((hash ^ (hash >> 33)) * 0xc4ceb9fe1a85ec53UL);
        return hash ^ (hash >> 33);
    }
}
