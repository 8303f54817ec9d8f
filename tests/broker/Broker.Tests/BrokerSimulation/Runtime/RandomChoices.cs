namespace Milena.Broker.Tests.BrokerSimulation;

internal static class RandomChoices
{
    public static bool Chance(this Random random, double share) => random.NextDouble() < share;

    public static TimeSpan NextDuration(this Random random, TimeSpan max) => max * random.NextDouble();

    public static T Pick<T>(this Random random, IReadOnlyList<T> items) => items[random.Next(items.Count)];

    public static T[] PickSeveral<T>(this Random random, IEnumerable<T> items, int count)
    {
        var shuffled = items.ToArray();
        random.Shuffle(shuffled);
        return shuffled[..count];
    }
}
