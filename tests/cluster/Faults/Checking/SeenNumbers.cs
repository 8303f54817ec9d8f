namespace Milena.Faults.Checking;

/// <summary>
/// Tracks which values were seen in each partition. Uses one bit per value, because numbers ascend from 0 with few
/// gaps.
/// </summary>
/// <remarks>For one thread at a time.</remarks>
public sealed class SeenNumbers
{
    private const int BitsPerWord = 64;

    private readonly Dictionary<(int Partition, int Writer), List<ulong>> _seen = [];

    public void Add(int partition, Value value)
    {
        if (!_seen.TryGetValue((partition, value.Writer), out var words))
        {
            words = [];
            _seen.Add((partition, value.Writer), words);
        }

        var word = checked((int)(value.Number / BitsPerWord));
        while (words.Count <= word)
        {
            words.Add(0);
        }

        words[word] |= 1UL << (int)(value.Number % BitsPerWord);
    }

    public bool Has(int partition, Value value)
    {
        var word = value.Number / BitsPerWord;
        if (!_seen.TryGetValue((partition, value.Writer), out var words) || word >= words.Count)
        {
            return false;
        }

        var mask = 1UL << (int)(value.Number % BitsPerWord);
        return (words[(int)word] & mask) != 0;
    }
}
