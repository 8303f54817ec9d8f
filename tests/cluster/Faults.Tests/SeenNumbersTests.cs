using Milena.Faults.Checking;

namespace Milena.Faults.Tests;

public sealed class SeenNumbersTests
{
    [Fact]
    public void Only_what_was_added_is_seen()
    {
        var seen = new SeenNumbers();
        long[] numbers = [0, 1, 63, 64, 65, 1000, 200_000];
        foreach (var number in numbers.Concat(numbers).Reverse())
        {
            seen.Add(2, new Value(7, number));
        }

        Assert.All(
            Enumerable.Range(0, 200_200),
            number => Assert.Equal(numbers.Contains(number), seen.Has(2, new Value(7, number))));
        Assert.False(seen.Has(1, new Value(7, 0)));
        Assert.False(seen.Has(2, new Value(8, 0)));
    }
}
