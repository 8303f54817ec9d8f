using System.Buffers.Binary;
using System.Numerics;
using System.Text;

namespace Milena.Sql.Functions;

/// <summary>
/// Counts distinct strings in 16 KB. Up to 2,047 strings, it keeps their hashes and counts exactly. Then it becomes a HyperLogLog, which keeps the
/// longest run of zeros seen in each of 16,384 groups of hashes.
/// </summary>
internal static class DistinctCounter
{
    private const int GroupBits = 14;
    private const int Groups = 1 << GroupBits;
    private const int HashSize = sizeof(ulong);

    /// <param name="state">Not modified.</param>
    public static byte[] Add(byte[] state, string text) => Add(state, HashOf(text));

    /// <summary>The state for the union of both sets.</summary>
    public static byte[] Merge(byte[] left, byte[] right)
    {
        if (left.Length == Groups && right.Length == Groups)
        {
            return [.. left.Zip(right, Math.Max)];
        }

        var (larger, smaller) = left.Length >= right.Length ? (left, right) : (right, left);
        for (var at = 0; at < smaller.Length; at += HashSize)
        {
            larger = Add(larger, BinaryPrimitives.ReadUInt64BigEndian(smaller.AsSpan(at)));
        }

        return larger;
    }

    public static long Count(byte[] state)
    {
        if (state.Length < Groups)
        {
            return state.Length / HashSize;
        }

        var estimate = 0.7213 / (1 + (1.079 / Groups)) * Groups * Groups / state.Sum(run => Math.Pow(2, -run));
        var empty = state.Count(run => run == 0);
        // For small counts, the number of empty groups gives a better estimate (linear counting).
        return (long)Math.Round(estimate <= 2.5 * Groups && empty > 0 ? Groups * Math.Log((double)Groups / empty) : estimate);
    }

    private static byte[] Add(byte[] state, ulong hash)
    {
        if (state.Length == Groups)
        {
            return WithHash(state, hash);
        }

        for (var at = 0; at < state.Length; at += HashSize)
        {
            if (BinaryPrimitives.ReadUInt64BigEndian(state.AsSpan(at)) == hash)
            {
                return state;
            }
        }

        var longer = new byte[state.Length + HashSize];
        state.CopyTo(longer, 0);
        BinaryPrimitives.WriteUInt64BigEndian(longer.AsSpan(state.Length), hash);
        if (longer.Length < Groups)
        {
            return longer;
        }

        var groups = new byte[Groups];
        for (var at = 0; at < longer.Length; at += HashSize)
        {
            Note(groups, BinaryPrimitives.ReadUInt64BigEndian(longer.AsSpan(at)));
        }

        return groups;
    }

    private static byte[] WithHash(byte[] groups, ulong hash)
    {
        var changed = (byte[])groups.Clone();
        return Note(changed, hash) ? changed : groups;
    }

    private static bool Note(byte[] groups, ulong hash)
    {
        var group = (int)(hash >> (64 - GroupBits));
        var run = (byte)(BitOperations.LeadingZeroCount((hash << GroupBits) | (1UL << (GroupBits - 1))) + 1);
        if (groups[group] >= run)
        {
            return false;
        }

        groups[group] = run;
        return true;
    }

    /// <summary>FNV-1a with an extra mixing step. The hash must be the same on every machine, because it is stored in the state.</summary>
    private static ulong HashOf(string text)
    {
        var hash = 14695981039346656037UL;
        foreach (var value in Encoding.UTF8.GetBytes(text))
        {
            hash = unchecked((hash ^ value) * 1099511628211UL);
        }

        hash = unchecked((hash ^ (hash >> 33)) * 0xff51afd7ed558ccdUL);
        hash = unchecked((hash ^ (hash >> 33)) * 0xc4ceb9fe1a85ec53UL);
        return hash ^ (hash >> 33);
    }
}
